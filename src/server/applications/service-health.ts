/** Determines a service's health, and whether its deployment step has succeeded. */

import { spanOf } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Step } from '../../model/application-record.ts';
import { pullOn, stepOn } from '../../model/cell.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import { type DesiredLrp, wantedIndexes, wantedInstances } from '../../model/desired-lrp.ts';
import { imagesToRun } from '../../model/image-name.ts';
import {
  type IndexRecords,
  instanceProblemOf,
  instanceProblems,
  isTurn,
  serves,
} from '../../model/instance-problem.ts';
import { isHeldBack } from '../../model/refusal-cause.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import { haltOf, phaseOf } from '../../model/rollout.ts';
import { volumesToRestore } from '../../store/core/changed-data.ts';
import { activeRollout, takesPart } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { pausedUpdateText } from '../../wording/updates/rollout-text.ts';
import { type LrpSituation, lrpHealth, type RowHealth } from '../../wording/workloads/row-health.ts';
import { type Applying, guidOf, ownLrp } from '../records/applications.ts';
import { valuesOf } from '../views/source.ts';
import { judgeUpgrade, upgradeEndedAt } from './postgres-upgrades.ts';
import { timeoutOf } from './service-change.ts';

export interface ServiceHealth extends Pick<RowHealth, 'health' | 'why'> {
  readonly wanted: number;
  readonly ready: number;
  readonly completed: number;
}

export function serviceHealth(state: ClusterState, desired: DesiredLrp, now: number): ServiceHealth {
  let [serving, completed, records] = [0, 0, 0];
  let worst: LrpSituation['worst'];
  for (const [index, slots] of state.actual.get(desired.guid) ?? []) {
    const own = valuesOf(slots);
    const trouble = instanceProblemOf(own);
    records += 1;
    serving += Number(serves(own));
    completed += Number(own.ordinary?.state === 'COMPLETED');
    if (trouble === undefined) continue;
    if (trouble === worst?.trouble) worst = { ...worst, count: worst.count + 1 };
    else if (
      worst === undefined ||
      instanceProblems.indexOf(trouble) < instanceProblems.indexOf(worst.trouble)
    )
      worst = { trouble, index, count: 1, records: own };
  }
  const wanted = wantedInstances(desired);
  const { health, why } = lrpHealth(
    { desired, wanted, serving, completed, records, worst },
    {
      now,
      lostWith: () => [],
      memoryOf: () => null,
      stepOn: (cellId, guid) => stepOn(state.cells, cellId, guid),
      pullOn: (cellId, image) => pullOn(state.cells, cellId, image),
    },
  );
  return { health, why, wanted, ready: serving - completed, completed };
}

/** An instance may crash until its dependencies have started, so allow one more attempt after the first backoff. */
export const crashesMax = defaults.crashImmediateRestarts + 1;
/** Time for other instances to stop and free up capacity. */
export const placelessMs = 15_000;
/** A cell only reports a start once the checks pass. After this long, assume the container has started. */
const startedMs = 10_000;

export interface Judged {
  readonly state: ClusterState;
  readonly desired: DesiredLrp;
  readonly service: ApplicationService;
  /** It is a one-shot service, or another service waits for it to complete. */
  readonly mustComplete: boolean;
  /** Another service waits for it to be healthy, so an exited instance does not qualify. */
  readonly mustBeHealthy?: boolean;
  readonly now: number;
}

type Verdict = Pick<Step, 'state' | 'text'>;
const going: Verdict = { state: 'going' };
const failed = (text: string): Verdict => ({ state: 'failed', text });

/** The instances that can run now. An instance tied to a cell that is down does not block the step. */
export const instancesOf = (state: ClusterState, desired: DesiredLrp): IndexRecords[] =>
  [...wantedIndexes(desired)]
    .filter((index) => takesPart(state, desired, index))
    .map((index) => valuesOf(state.actual.get(desired.guid)?.get(index)));

const isPulling = (state: ClusterState, desired: DesiredLrp, lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'CLAIMED' &&
  imagesToRun(desired).some((image) => pullOn(state.cells, lrp.cellId, image) !== undefined);

/** Whether all its containers have been started, healthy or not. */
export function hasStarted(state: ClusterState, desired: DesiredLrp, now: number): boolean {
  return instancesOf(state, desired).every(({ ordinary }) =>
    ordinary?.state === 'CLAIMED'
      ? now - ordinary.since >= startedMs && !isPulling(state, desired, ordinary)
      : ordinary?.state === 'RUNNING' || ordinary?.state === 'COMPLETED',
  );
}

/**
 * The rollout engine evaluates updates. This evaluates the rest: new instances, and those that are not being replaced.
 */
export function judge(judged: Judged, step: Step): Verdict {
  const { state, desired } = judged;
  const { action, since = 0, definition } = step;
  const ofUpgrade = judgeUpgrade(judged, step);
  if (ofUpgrade !== undefined) return ofUpgrade;
  const { at = 0, change, kind, ended } = state.rollouts.get(desired.guid)?.value ?? {};
  // A later update only uses this definition as its rollback target if it was healthy at the time.
  if (action === 'update' && change && at > since && change.from === definition && change.to !== definition)
    return { state: 'done' };
  const rollout = activeRollout(state, desired.guid);
  if (rollout !== undefined) {
    const problem = phaseOf(rollout) === 'paused' ? rollout.change?.pause?.problem : undefined;
    if (problem === undefined || volumesToRestore(state, rollout) !== undefined) return going;
    if (haltOf(rollout) !== undefined) return failed(pausedUpdateText + problem.text);
    return failed(`${rollout.change?.back?.problem.text ?? 'its update is paused'}; then ${problem.text}`);
  }
  if (kind === 'restart' && at >= since && ended?.problem)
    return failed(`its restart failed: ${ended.problem.text}`);
  if (desired.generation !== definition) {
    const text = state.definitions.get(desired.guid)?.get(definition ?? 0)?.value.failed?.text;
    return failed(
      text === undefined
        ? `the service is running version ${desired.generation} instead of ${definition}, because someone else changed it`
        : `${text}; ${instancesOf(state, desired).some(serves) ? 'it was rolled back to the previous version' : 'the previous version is not running either'}`,
    );
  }
  if (desired.everyCell === true && desired.cells === undefined) return going;
  const begunAt = Math.max(
    since,
    state.rollouts.get(desired.guid)?.value.ended?.at ?? 0,
    upgradeEndedAt(state, desired),
    state.leader?.value.since ?? 0,
  );
  return judgeInstances(judged, begunAt);
}

function judgeInstances(judged: Judged, begunAt: number): Verdict {
  const { state, desired, service, mustComplete, now } = judged;
  const instances = instancesOf(state, desired);
  if (
    judged.mustBeHealthy &&
    !mustComplete &&
    instances.some(({ ordinary }) => ordinary?.state === 'COMPLETED')
  )
    return failed('it exited with status 0, but another service requires it to be healthy (service_healthy)');

  const open = instances.filter((records) => !isGood(judged, records));
  if (open.length === 0) return { state: 'done' };
  const isLate =
    desired.healthcheck && open.some(({ ordinary }) => ordinary?.crashCause?.code === 'start-timeout');
  const slow = isLate ? '. If the service is just slow to start, increase start_period' : '';
  const isJob = open.some(
    ({ ordinary }) => ordinary?.crashCause?.code === 'exited' && ordinary.crashCause.status === 0,
  );
  const job =
    isJob && desired.completes === undefined ? '. If it is meant to exit, set restart: on-failure' : '';
  const why = (): string => serviceHealth(state, desired, now).why + slow + job;
  if (open.some((records) => isHopeless(judged, records, begunAt))) return failed(why());
  if (open.some(({ ordinary }) => isPulling(state, desired, ordinary))) return going;
  const timeoutMs = timeoutOf(service);
  const isWorking = mustComplete && open.every(({ ordinary }) => ordinary?.state === 'RUNNING');
  const limitMs = isWorking ? Math.max(timeoutMs, defaults.updateBeforeMs) : timeoutMs;
  if (now - begunAt < limitMs) return going;
  const late = `it ${mustComplete ? 'did not complete' : 'did not become healthy'} within ${spanOf(limitMs)}`;
  return failed(why() === '' ? late : `${late}: ${why()}`);
}

/** Whether a service has stopped working since its step finished. Skep then waits for it again. */
export function hasRelapsed({ state, application }: Applying, step: Step): boolean {
  const guid = step.kind === 'service' && step.state === 'done' && guidOf(application, step.name);
  const desired = guid && ownLrp(state, application.name, guid);
  if (!desired || desired.generation !== step.definition || activeRollout(state, desired.guid)) return false;
  return instancesOf(state, desired).some(
    (records) => !serves(records) && ['crashed', 'unready'].includes(instanceProblemOf(records) ?? ''),
  );
}

/** After an update has replaced every instance: whether the new ones are healthy and no old one receives traffic. */
export const isAllNew = (judged: Omit<Judged, 'service'>): boolean =>
  instancesOf(judged.state, judged.desired).every(
    (records) => isGood(judged, records) && isOutOfRotation(records.evacuating, judged.now),
  );

/** Whether the hosts have had time to stop routing to an old instance, if there is one. */
export function isOutOfRotation(old: ActualLrp | undefined, now: number): boolean {
  if (old === undefined || old.retire !== undefined) return true;
  return !old.routable && Math.abs(now - (old.turnedAwayAt ?? 0)) >= defaults.routingMs;
}

function isGood(
  { desired, mustComplete, mustBeHealthy, now }: Omit<Judged, 'service'>,
  records: IndexRecords,
): boolean {
  const { state, since = 0, crashCount = 0, rollout } = records.ordinary ?? {};
  if (state === 'COMPLETED') return mustComplete || mustBeHealthy !== true;
  if (mustComplete || !serves(records)) return false;
  // The instance has passed its health check, and the update has already waited for the configured time.
  const isProven = rollout !== undefined && crashCount === 0 && desired.healthcheck?.test !== undefined;
  if (isProven && records.evacuating?.routable !== true) return true;
  // Wait a little, because even a program that exits immediately is briefly running.
  return (
    state !== 'RUNNING' ||
    now - since >= (crashCount > 0 ? defaults.updateSteadyMs : defaults.rolloutSteadyMs)
  );
}

function isHopeless({ desired, now }: Judged, { ordinary, suspect }: IndexRecords, begunAt: number): boolean {
  if (ordinary === undefined) return suspect !== undefined && desired.completes === 'must';
  const { state, crashCount, crashCause, placementError, since } = ordinary;
  if (state === 'CRASHED') {
    if (nextStartOf(ordinary) === undefined || neverRan(crashCause)) return true;
    // A restart policy with short delays must not get less time than the default backoff allows.
    const hadTime = ordinary.pauseMs === undefined || now - begunAt >= defaults.crashBackoffMs;
    return crashCount >= crashesMax && hadTime;
  }
  const isHeld = isHeldBack(placementError?.cause) || placementError?.cause?.code === 'volume-in-use';
  return (
    placementError !== undefined &&
    !isTurn(placementError) &&
    !isHeld &&
    now - Math.max(since, begunAt) >= placelessMs
  );
}
