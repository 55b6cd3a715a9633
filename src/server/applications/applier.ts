/**
 * Runs the deployments in progress. It runs on the leader and keeps all progress in the store, so a new leader resumes
 * where the previous one stopped.
 */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Application, Revision, Step } from '../../model/application-record.ts';
import { defaults } from '../../model/defaults.ts';
import { applicationKey, revisionKey } from '../../store/core/keys.ts';
import { secretOf } from '../../store/core/secrets.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { directoriesWithData } from '../mounts/image-data.ts';
import { type Applying, guidOf, isApplying, ownLrp, readRevision } from '../records/applications.ts';
import { removeSecret } from '../secrets/handlers.ts';
import { recallUpdate } from '../updates/steer-update.ts';
import { put, putEvent, write } from '../write.ts';
import { afterReturns, afterSteps, failureOf } from './after-steps.ts';
import { announceVolumes, beginStep } from './begin-step.ts';
import { changeRoutes, guardEarly } from './route-steps.ts';
import { applySchedules } from './schedules.ts';
import { nextSteps } from './steps.ts';
import { failIfUnhealthy } from './unhealthy.ts';
import { settleCovers } from './volumes.ts';
import { hasReturned } from './watched.ts';

/** Some steps finish after a delay, without any change that would wake the loop. */
const tickMs = 500;
/** How often to ask hosts about health checks that have not passed yet. */
const healthPollMs = 2_000;
/** Limits the message stored for each step, which keeps the application record small. */
const textMax = 400;

/** A cache, keyed by deployment ID. */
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
    let polledAt = -Infinity;
    return async () => {
      const pollsHealth = context.clock.monotonic() - polledAt >= healthPollMs;
      if (pollsHealth) polledAt = context.clock.monotonic();
      await advanceAll(context, revisions, call, pollsHealth);
      return revisions.size === 0 ? undefined : context.clock.now() + tickMs;
    };
  },
});

/** A failing application does not block the others. Its error is rethrown so that the loop retries. */
async function advanceAll(
  context: ApiContext,
  revisions: Revisions,
  call: Call,
  pollsHealth: boolean,
): Promise<void> {
  const active = [...context.replica.state.applications.values()].filter(({ value }) => isApplying(value));
  for (const id of revisions.keys())
    if (!active.some(({ value }) => value.apply.id === id)) revisions.delete(id);

  const outcomes = await Promise.allSettled(
    active.map(async (record) => {
      const { apply, history } = record.value;
      const revision =
        revisions.get(apply.id) ??
        (await readRevision(context, record.value, history[0].number, call.signal));
      revisions.set(apply.id, revision);
      // Reject our writes if another deployment has superseded this one.
      const guards = [{ key: record.key, revision: record.revision }];
      const requestId = context.replica.state.requests.of(
        'application',
        record.value.name,
        context.clock.now(),
      );
      await advance(context, record, revision, { ...call, actor: apply.by, requestId, guards }, pollsHealth);
    }),
  );
  for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
}

/** One pass over one deployment: starts the steps that are due, and records the progress. */
async function advance(
  context: ApiContext,
  { value: application }: Versioned<Application>,
  revision: Revision,
  call: Call,
  pollsHealth: boolean,
): Promise<void> {
  const { replica, clock } = context;
  const deployment = (): Applying => ({ state: replica.state, application, revision, now: clock.now() });
  const { steps, due, recalls } = nextSteps(deployment());

  // React to the steps that failed or finished since the last pass.
  for (const { rollout, cause } of recalls)
    await recallUpdate(context, rollout, `it depends on ${cause}, which failed to update`, call);
  for (const [index, step] of steps.entries()) {
    const justFinished = step.state === 'done' && application.apply.steps[index]?.state === 'going';
    if (justFinished && step.action === 'create')
      steps[index] = await withDataWarning(context, application, step, call);
  }

  const started = await startDueSteps(context, deployment, steps, due, call);
  const checked = pollsHealth
    ? await Promise.all(started.map((step) => failIfUnhealthy(context, deployment(), step, call)))
    : started;
  const progress = (await applySchedules(context, application, revision, checked, call)).map(truncateText);

  const rolledBack = progress.filter((step) => hasReturned(deployment(), step));
  const next = afterSteps(afterReturns(application, rolledBack), progress, clock.now());

  if (!isApplying(next)) {
    await configureVolumeBackups(context, next, revision, call);
    await finishDeployment(context, next, call);
  } else if (JSON.stringify(next) !== JSON.stringify(application)) {
    await write(context, call, [], () => ({
      puts: [put(applicationKey(next.name), next)],
      result: undefined,
    }));
  }
}

/** Returns all `steps`, with the new state of those that were `due`. */
async function startDueSteps(
  context: ApiContext,
  deployment: () => Applying,
  steps: readonly Step[],
  due: readonly Step[],
  call: Call,
): Promise<Step[]> {
  // Access rules and volumes of later steps must be in place before the first service starts.
  if (due.length > 0) {
    const later = steps.filter((step) => step.state === 'waiting' && !due.includes(step));
    await guardEarly(context, deployment(), later, call);
    await announceVolumes(context, deployment(), later, call);
  }

  const { route: routes = [], service: services = [] } = Object.groupBy(due, ({ kind }) => kind);
  const started = new Map<Step, Step>();
  const errors = new Map<Step, unknown>();
  for (const step of services) {
    try {
      started.set(step, await beginStep(context, deployment(), step, call));
    } catch (error) {
      call.signal.throwIfAborted();
      errors.set(step, error);
    }
  }

  const routeErrors = await changeRoutes(context, deployment(), routes, call);
  const now = context.clock.now();
  for (const step of routes) {
    const { text: _previousError, ...rest } = step;
    if (routeErrors.has(step)) errors.set(step, routeErrors.get(step));
    else started.set(step, { ...rest, state: 'done', since: now });
  }

  const updated = steps.map((step) => started.get(step) ?? step);
  const mayFree = updated.some(({ state }) => state === 'going');
  return updated.map((step) =>
    errors.has(step) ? afterRefusal(step, errors.get(step), mayFree, now) : step,
  );
}

const truncateText = (step: Step): Step =>
  step.text && step.text.length > textMax ? { ...step, text: `${step.text.slice(0, textMax - 1)}…` } : step;

/** Runs last, once the scheduler has created the volumes. A rejected setting shows up in the next plan. */
async function configureVolumeBackups(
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

/** The plan cannot add a volume for an image's `VOLUME` if no cell had pulled the image yet, so warn now. */
async function withDataWarning(
  context: ApiContext,
  application: Application,
  step: Step,
  { signal }: Call,
): Promise<Step> {
  const guid = guidOf(application, step.name);
  const lrp = guid && ownLrp(context.replica.state, application.name, guid);
  // If no cell responds now, the plan for the first update checks again.
  const folders = lrp ? await directoriesWithData(context, lrp, signal).catch(() => []) : [];
  if (folders.length === 0) return step;
  return {
    ...step,
    text: `its data in ${folders.join(', ')} is in an anonymous volume, which is not carried over by an update: mount a named volume or a tmpfs there`,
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

/** Records the outcome and deletes secrets that no retained revision uses. With `forget`, deletes the application. */
async function finishDeployment(context: ApiContext, application: Application, call: Call): Promise<void> {
  const { name, apply, history } = application;
  const failure = failureOf(apply.steps);
  const forgets = apply.forget === true && failure === undefined;

  const oldest = forgets ? Infinity : Math.min(...history.map(({ number }) => number));
  const secrets: Application['secrets'] = [];
  for (const secret of application.secrets) {
    if (secret.revision >= oldest || !(await removeUnusedSecret(context, secret, call))) secrets.push(secret);
  }

  const what = apply.kind === 'down' ? 'shutdown' : `revision ${history[0].number}`;
  const success =
    apply.kind !== 'down'
      ? `deployed ${what}`
      : forgets
        ? 'taken down and history deleted; volumes kept'
        : 'taken down';
  const message = failure === undefined ? success : `${what} failed: ${failure}`;

  const key = applicationKey(name);
  // These apply only to the deployment that has just ended.
  const {
    noSnapshot: _used,
    upgradePostgres: _allowed,
    completed: _restored,
    preferredHost: _host,
    ...ended
  } = apply;
  await write(context, call, [], () => ({
    puts: [
      ...(forgets ? [] : [put(key, { ...application, secrets, apply: ended })]),
      putEvent(context, call, { type: 'application.ended', subject: name, message }),
    ],
    deletes: forgets ? [key, ...history.map(({ number }) => revisionKey(name, number))] : [],
    result: undefined,
  }));
}

/** Returns false if another LRP still uses the secret. */
async function removeUnusedSecret(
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
