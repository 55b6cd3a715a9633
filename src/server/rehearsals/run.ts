/** Starts a copy's services in dependency order and evaluates them as `skep up` would. */

import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import { type DesiredLrp, updateLrp } from '../../model/desired-lrp.ts';
import { type Rehearsal, type RehearsedService, rehearsalLimits } from '../../model/rehearsal.ts';
import { clipReason } from '../../model/workload.ts';
import { desiredKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import { crashText } from '../../wording/workloads/crash-text.ts';
import { serviceHealth } from '../applications/service-health.ts';
import { nextSteps } from '../applications/steps.ts';
import type { ApiContext, Call } from '../context.ts';
import { lastLinesOf } from '../incidents/last-lines.ts';
import { createLrp } from '../workloads/lrps.ts';
import { decodeRecord, put } from '../write.ts';
import { drillPassedText } from './failover-drill.ts';
import { downtimeTexts } from './postgres-upgrade.ts';
import { changeRehearsal, conclude } from './records.ts';

export const logLimits = { lines: 50, bytes: 8_000 };
const logsMax = 3;

/** Returns undefined if the LRP is missing or does not belong to this rehearsal. */
export const ownCopy = (lrp: DesiredLrp | undefined, { id }: Rehearsal): DesiredLrp | undefined =>
  lrp?.rehearsal?.id === id ? lrp : undefined;

const removed = (name: string) => new SkepError('ResourceNotFound', `the test copy of ${name} was removed`);

/** Creates all LRPs with zero instances first, so the brain knows which volumes must share a host. */
async function createAll(context: ApiContext, call: Call, record: Versioned<Rehearsal>, revision: Revision) {
  const { value: rehearsal, key } = record;
  const guarded = { ...call, guards: [{ key, revision: record.revision }] };
  for (const { lrp } of revision.services) {
    const { of, state } = rehearsal.services.find(({ guid }) => guid === lrp.guid) ?? {};
    if (of === undefined || state !== 'waiting') continue;
    if (ownCopy(context.replica.state.desired.get(lrp.guid)?.value, rehearsal)) continue;
    const marked = { ...lrp, instances: 0, rehearsal: { id: rehearsal.id, of } };
    await createLrp(context, marked, async () => revision.digests[lrp.guid], guarded);
  }
}

/** Builds an in-memory application, which the deployment steps require. It is never stored. */
function asApplication({ id, name, at, by, services }: Rehearsal): Application {
  const steps = services.map(
    ({ name: own, state, since }): Step => ({
      kind: 'service',
      name: own,
      action: 'create',
      state,
      since,
      definition: 1,
    }),
  );
  return {
    v: 1,
    name,
    history: [{ number: 1, at, by, message: '', changes: [] }],
    services: services.map((one) => ({ name: one.name, guid: one.guid, needs: [] })),
    routes: [],
    secrets: [],
    filled: {},
    middlewares: [],
    apply: { id, kind: 'up', at, by, steps },
  };
}

const instancesOf = ({ actual }: ClusterState, { guid }: RehearsedService) =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => ordinary?.value ?? []);

/** Takes the duration from the instances, because a step ends slightly after they reach their goal. */
function ended(state: ClusterState, service: RehearsedService, step: Step, now: number): RehearsedService {
  const instances = instancesOf(state, service);
  const isDone = step.state === 'done' && instances.length > 0;
  const at = isDone ? Math.max(...instances.map(({ since }) => since)) : now;
  // Prefer the crash reason, because the step's text would suggest redeploying.
  const end = instances.find(({ isFinal }) => isFinal === true);
  const hasCompleted = isDone && instances.every((one) => one.state === 'COMPLETED');
  return {
    ...service,
    state: step.state,
    text: step.text && clipReason(end?.crashReason || step.text),
    ...(service.since !== undefined && { tookMs: Math.max(0, at - service.since) }),
    ...(hasCompleted && { goal: 'completed' }),
  };
}

export async function startServices(
  context: ApiContext,
  call: Call,
  record: Versioned<Rehearsal>,
  revision: Revision,
): Promise<void> {
  const { value: rehearsal } = record;
  await createAll(context, call, record, revision);
  const [{ state }, now] = [context.replica, context.clock.now()];
  const { steps, due } = nextSteps({ state, application: asApplication(rehearsal), revision, now });
  const judged = rehearsal.services.map((one, place) => {
    const step = steps[place];
    return step === undefined || step.state === one.state ? one : ended(state, one, step, now);
  });
  if (judged.some((one) => one.state === 'failed')) return await fail(context, call, rehearsal, judged);
  const starting = revision.services.filter(({ name }) => due.some((step) => step.name === name));
  const services = judged.map(
    (one): RehearsedService =>
      starting.some(({ name }) => name === one.name) ? { ...one, state: 'going', since: now } : one,
  );
  const isUp = services.every((one) => one.state === 'done');
  if (!isUp && services.every((one, place) => one === rehearsal.services[place])) return;
  await changeRehearsal(
    context,
    call,
    rehearsal,
    (stored, records) => ({
      next: { ...stored, services, ...(isUp && { phase: 'watching', since: now }) },
      puts: starting.map(({ name, lrp: { instances } }, place) => {
        const own = ownCopy(decodeRecord('desired', records[place]), stored);
        if (own === undefined || own.removedAt !== undefined) throw removed(name);
        return put(desiredKey(own.guid), updateLrp(own, { instances }, now));
      }),
    }),
    starting.map(({ lrp }) => desiredKey(lrp.guid)),
  );
}

/** Keeps watching after startup, since a service may pass its first check and then crash. */
export async function watchServices(context: ApiContext, call: Call, rehearsal: Rehearsal): Promise<void> {
  const [{ state }, now] = [context.replica, context.clock.now()];
  const isEnd = now - rehearsal.since >= rehearsalLimits.steadyMs || rehearsal.services.length === 0;
  const services = rehearsal.services.map((one): RehearsedService => {
    const lrp = ownCopy(state.desired.get(one.guid)?.value, rehearsal);
    if (lrp === undefined || lrp.removedAt !== undefined) throw removed(one.name);
    const { ready, completed, wanted, why } = serviceHealth(state, lrp, now);
    const upAt = (one.since ?? 0) + (one.tookMs ?? 0);
    const crashed = instancesOf(state, one).find(
      ({ crashes, state: own }) =>
        own === 'CRASHED' ||
        (own !== 'COMPLETED' && (crashes?.at(-1)?.at ?? 0) > Math.max(upAt, rehearsal.since)),
    );
    if (crashed === undefined && (!isEnd || ready + completed >= wanted))
      return wanted > 0 && completed === wanted ? { ...one, goal: 'completed' } : one;
    const text = crashed
      ? `it crashed after starting: ${crashed.crashReason}`
      : `it did not stay healthy: ${why}`;
    return { ...one, state: 'failed', text: clipReason(text) };
  });
  if (services.some((one) => one.state === 'failed')) return await fail(context, call, rehearsal, services);
  if (isEnd)
    await conclude(
      context,
      call,
      rehearsal,
      { outcome: 'passed', text: passedText(rehearsal, services) },
      { services },
    );
}

function passedText(rehearsal: Rehearsal, services: RehearsedService[]): string {
  const { volumes, purpose, key } = rehearsal;
  if (purpose === 'failover') return drillPassedText(rehearsal, services);

  const { backup } = volumes.find(({ from }) => purpose === 'drill' && from?.id === key)?.from ?? {};
  const named = (goal: RehearsedService['goal'], words: string): string[] => {
    const names = services.flatMap((one) => (one.goal === goal ? one.name : []));
    return names.length === 0 ? [] : [`${names.join(', ')} ${words}`];
  };
  return [
    ...(backup ? [`the restored files match backup ${backup.id}`] : []),
    ...downtimeTexts(rehearsal, services),
    ...named('completed', 'completed'),
    ...named('healthy', 'became healthy'),
    ...named('running', `kept running for ${spanOf(rehearsalLimits.steadyMs)}`),
  ].join('; ');
}

/** Strips the quoted output from a crash reason, since the attached log already has it. */
function withoutOutput(state: ClusterState, service: RehearsedService): string | undefined {
  const { crashCause, crashReason } = instancesOf(state, service).find((one) => one.crashCause) ?? {};
  if (crashCause?.code !== 'exited' || !crashReason) return service.text;
  return service.text?.replace(clipReason(crashReason), () => crashText({ ...crashCause, line: '' }));
}

/** Saves the logs in the report, because the containers are about to be removed. */
async function fail(
  context: ApiContext,
  call: Call,
  rehearsal: Rehearsal,
  judged: readonly RehearsedService[],
) {
  const failed = judged.filter(({ state }) => state === 'failed');
  const services = await Promise.all(
    judged.map(async (one) => {
      if (!failed.slice(0, logsMax).includes(one)) return one;
      const log = await lastLinesOf(context, { logOf: { lrp: one.guid } }, call.signal, logLimits);
      return { ...one, log, ...(log.length > 0 && { text: withoutOutput(context.replica.state, one) }) };
    }),
  );
  const text = failed.map((one) => `${one.name}: ${one.text}`).join('; ');
  await conclude(context, call, rehearsal, { outcome: 'failed', text }, { services });
}
