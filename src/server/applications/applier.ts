/**
 * Carries out every apply in progress. It runs on the leader and decides from records alone, so the next leader continues
 * where this one died.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { applicationKey, revisionKey } from '../../store/core/keys.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { removeSecret } from '../secrets/handlers.ts';
import { recallUpdate } from '../updates/steer-update.ts';
import { directoriesWithData } from '../volumes/image-data.ts';
import { put, putEvent, write } from '../write.ts';
import { afterReturns, afterSteps, failureOf } from './after-steps.ts';
import { announceVolumes, beginStep } from './begin-step.ts';
import { type Applying, guidOf, isApplying, ownLrp, readRevision } from './records.ts';
import { changeRoutes, guardEarly } from './route-steps.ts';
import { applySchedules } from './schedules.ts';
import { nextSteps } from './steps.ts';
import { settleCovers } from './volumes.ts';
import { hasReturned } from './watched.ts';

/** Time alone ends some steps. */
const tickMs = 500;
/** The record has a text for each step, and must stay small. */
const textMax = 400;

/** By the id of the apply. */
type Revisions = Map<string, Revision>;

export const applier = leaderLoop({
  name: 'applications',
  everyMs: 30_000,
  debounceMs: 20,
  maxDelayMs: 200,
  isNeeded: ({ applications }) => applications.size > 0,
  wakesOn: ({ applications, definitions }, state) =>
    applications || (definitions && [...state.applications.values()].some(({ value }) => isApplying(value))),
  begin(context, { call }) {
    const revisions: Revisions = new Map();
    return async () => {
      await advanceAll(context, revisions, call);
      return revisions.size === 0 ? undefined : context.clock.now() + tickMs;
    };
  },
});

/** One application that fails holds up no other. The error makes the loop try again. */
async function advanceAll(context: ApiContext, revisions: Revisions, call: Call): Promise<void> {
  const going = [...context.replica.state.applications.values()].filter(({ value }) => isApplying(value));
  for (const id of revisions.keys())
    if (!going.some(({ value }) => value.apply.id === id)) revisions.delete(id);
  const outcomes = await Promise.allSettled(
    going.map(async (record) => {
      const { apply, history } = record.value;
      const revision =
        revisions.get(apply.id) ??
        (await readRevision(context, record.value, history[0].number, call.signal));
      revisions.set(apply.id, revision);
      // Nothing is written when another command has taken over.
      const guards = [{ key: record.key, revision: record.revision }];
      const requestId = context.replica.state.requests.of(
        'application',
        record.value.name,
        context.clock.now(),
      );
      await advance(context, record, revision, { ...call, actor: apply.by, requestId, guards });
    }),
  );
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

async function advance(
  context: ApiContext,
  { value: application }: Versioned<Application>,
  revision: Revision,
  call: Call,
): Promise<void> {
  const { replica, clock } = context;
  const applying = (): Applying => ({ state: replica.state, application, revision, now: clock.now() });
  const { steps, due, recalls } = nextSteps(applying());
  for (const { rollout, cause } of recalls)
    await recallUpdate(context, rollout, `it depends on ${cause}, whose update has failed`, call);
  for (const [place, step] of steps.entries()) {
    const hasEnded = step.state === 'done' && application.apply.steps[place]?.state === 'going';
    if (hasEnded && step.action === 'create')
      steps[place] = await withDataWarning(context, application, step, call);
  }
  const refused = new Map<number, unknown>();
  const later = steps.filter((step) => step.state === 'waiting' && !due.includes(step));
  if (due.length > 0) {
    await guardEarly(context, applying(), later, call);
    await announceVolumes(context, applying(), later, call);
  }
  const { route: routes = [], service: services = [] } = Object.groupBy(due, ({ kind }) => kind);
  for (const step of services) {
    const place = steps.indexOf(step);
    try {
      steps[place] = await beginStep(context, applying(), step, call);
    } catch (error) {
      call.signal.throwIfAborted();
      refused.set(place, error);
    }
  }
  const failures = await changeRoutes(context, applying(), routes, call);
  for (const step of routes) {
    const { text: _refusal, ...rest } = step;
    if (failures.has(step)) refused.set(steps.indexOf(step), failures.get(step));
    else steps[steps.indexOf(step)] = { ...rest, state: 'done', since: clock.now() };
  }
  const mayFree = steps.some(({ state }) => state === 'going');
  for (const [place, error] of refused)
    steps[place] = afterRefusal(steps[place] as Step, error, mayFree, clock.now());
  const short = (await applySchedules(context, application, revision, steps, call)).map((step) =>
    step.text && step.text.length > textMax ? { ...step, text: `${step.text.slice(0, textMax - 1)}…` } : step,
  );
  const returned = short.filter((step) => hasReturned(applying(), step));
  const next = afterSteps(afterReturns(application, returned), short, clock.now());
  if (!isApplying(next)) {
    await coverNewVolumes(context, next, revision, call);
    await end(context, next, call);
  } else if (JSON.stringify(next) !== JSON.stringify(application))
    await write(context, call, [], () => ({
      puts: [put(applicationKey(next.name), next)],
      result: undefined,
    }));
}

/** The brain has created them meanwhile. One that refuses must not keep the apply open: the next plan names it. */
async function coverNewVolumes(
  context: ApiContext,
  { apply }: Application,
  revision: Revision,
  call: Call,
): Promise<void> {
  await settleCovers(context, call, revision, apply.at).catch((error: unknown) => {
    if (!(error instanceof SkepError) || error.code !== 'InvalidStateTransition') throw error;
    context.log.warn('application.backup_not_set', { name: revision.name, reason: error.message });
  });
}

/** A `VOLUME` of the image has got no volume if no cell had the image when the plan was made. */
async function withDataWarning(
  context: ApiContext,
  application: Application,
  step: Step,
  { signal }: Call,
): Promise<Step> {
  const guid = guidOf(application, step.name);
  const lrp = guid && ownLrp(context.replica.state, application.name, guid);
  // If no cell answers now, the plan of the first update still asks.
  const folders = lrp ? await directoriesWithData(context, lrp, signal).catch(() => []) : [];
  if (folders.length === 0) return step;
  return {
    ...step,
    text: `its data in ${folders.join(', ')} is in no volume, and an update leaves it behind: mount a volume or a tmpfs there`,
  };
}

/** @param mayFree another step is in progress, and may give up the name or the port that this one needs */
function afterRefusal(step: Step, error: unknown, mayFree: boolean, now: number): Step {
  const { since = now } = step;
  const mayPass =
    error instanceof SkepError && (error.retryable || (error.code === 'ResourceExists' && mayFree));
  const state = mayPass && now - since < defaults.updateTimeoutMs ? 'waiting' : 'failed';
  return { ...step, state, since, text: messageOf(error) };
}

/** Deletes the secrets that no kept revision names, and with `forget` everything. */
async function end(context: ApiContext, application: Application, call: Call): Promise<void> {
  const { name, apply, history } = application;
  const failure = failureOf(apply.steps);
  const forgets = apply.forget === true && failure === undefined;
  const oldest = forgets ? Infinity : Math.min(...history.map(({ number }) => number));
  const secrets: Application['secrets'] = [];
  for (const secret of application.secrets) {
    if (secret.revision >= oldest || !(await isRemoved(context, secret, call))) secrets.push(secret);
  }
  const what = apply.kind === 'down' ? 'taking it down' : `revision ${history[0].number}`;
  const well =
    apply.kind !== 'down'
      ? `${what} runs`
      : forgets
        ? 'it is down and forgotten; its volumes stay'
        : 'it is down';
  const message = failure === undefined ? well : `${what} failed: ${failure}`;
  const key = applicationKey(name);
  // Older releases can read the record again without the waiver.
  const { noSnapshot: _used, ...ended } = apply;
  await write(context, call, [], () => ({
    puts: [
      ...(forgets ? [] : [put(key, { ...application, secrets, apply: ended })]),
      putEvent(context, call, { type: 'application.ended', subject: name, message }),
    ],
    deletes: forgets ? [key, ...history.map(({ number }) => revisionKey(name, number))] : [],
    result: undefined,
  }));
}

/** False: another LRP still uses it. */
async function isRemoved(
  context: ApiContext,
  { kind, name }: Application['secrets'][number],
  call: Call,
): Promise<boolean> {
  if (secretOf(context.replica.state, { kind, name }) === undefined) return true;
  try {
    await removeSecret(context, { params: { name }, query: { kind } }, call);
    return true;
  } catch (error) {
    if (error instanceof SkepError && error.code === 'ResourceConflict') return false;
    throw error;
  }
}
