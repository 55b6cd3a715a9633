/** Pure helpers that determine why a run cannot start, and which instance a job runs inside. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import { wantedInstances } from '../../model/desired-lrp.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { phaseOf } from '../../model/rollout.ts';
import { type Job, type Run, type Schedule, scheduleLimits } from '../../model/schedule.ts';
import { isOpenTask } from '../../model/task.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { taskOf } from './runs.ts';

/** Returns why the job cannot run without intervention. A `like` job still runs when its service is stopped. */
export function serviceFault(state: ClusterState, job: Job): string | undefined {
  if (job.kind === 'image') return undefined;
  const lrp = state.desired.get(job.service)?.value;
  if (lrp === undefined || lrp.removedAt !== undefined) return `its service ${job.service} does not exist`;
  if (
    job.kind === 'in' &&
    job.sidecar !== undefined &&
    !lrp.sidecars?.some(({ name }) => name === job.sidecar)
  )
    return `its service ${job.service} has no sidecar ${job.sidecar}`;
  if (job.kind === 'like' || wantedInstances(lrp) > 0) return undefined;
  return `its service ${job.service} ${lrp.autoscale === undefined ? 'is stopped' : 'is scaled to zero'}`;
}

/** Picks the ready instance with the lowest index, preferring those that are not being replaced. */
export function instanceFor(state: ClusterState, service: ProcessGuid): ActualLrp | undefined {
  const all = [...(state.actual.get(service) ?? [])].sort(([a], [b]) => a - b);
  return (['ordinary', 'evacuating'] as const)
    .flatMap((slot) => all.flatMap(([, slots]) => slots[slot]?.value ?? []))
    .find(({ state: stage, routable, retire, cellId }) => {
      const cell = cellId && state.cells.get(cellId)?.value;
      const isUsable = cell?.engine.ok === true;
      return stage === 'RUNNING' && routable && retire === undefined && isUsable;
    });
}

/** A task that Skep cancels is marked finished immediately, but its process gets time to stop. */
const stoppingMs = defaults.stopGraceMs + 5_000;

function mayStillRun(state: ClusterState, schedule: Schedule, run: Run, now: Millis): boolean {
  const task = taskOf(state, schedule, run);
  if (task === undefined) return false;
  const isStopped = task.cause !== undefined && task.attempt !== undefined;
  return isOpenTask(task) || (isStopped && Math.abs(now - (task.firstCompletedAt ?? 0)) < stoppingMs);
}

type Obstacle = { readonly reason: string } & Pick<Run, 'blockedBy'>;

export const noInstanceText = (service: ProcessGuid): string => `${service} has no ready instance`;

/** Returns the temporary obstacle that a run must wait for, if any. */
export function obstacleOf(state: ClusterState, schedule: Schedule, now: Millis): Obstacle | undefined {
  const { job, overlap, runs } = schedule;
  const open = runs.filter((run) => mayStillRun(state, schedule, run, now));
  if (open[0] !== undefined && overlap !== true)
    return { reason: `the previous run ${open[0].task} has not finished`, blockedBy: { task: open[0].task } };
  if (open.length >= scheduleLimits.openRuns)
    return { reason: `${open.length} previous runs have not finished` };
  if (job.kind !== 'in' || serviceFault(state, job) !== undefined) return undefined;
  const instance = instanceFor(state, job.service);
  if (instance === undefined)
    return { reason: noInstanceText(job.service), blockedBy: { service: job.service } };
  return isNextInUpdate(state, instance) ? { reason: `${job.service} is being updated` } : undefined;
}

/**
 * Whether an update will soon replace the instance. Updates awaiting an operator are ignored, since they may take days.
 */
function isNextInUpdate(state: ClusterState, { guid, definition = 1 }: ActualLrp): boolean {
  const rollout = activeRollout(state, guid);
  if (rollout === undefined || ['paused', 'canary'].includes(phaseOf(rollout))) return false;
  return definition !== state.desired.get(guid)?.value.generation;
}

const clockSlackMs = 5 * 60_000;

/** The clock was set back, or was ahead before. Slots up to `doneUntil` do not run again. */
export const isAheadOfClock = ({ doneUntil }: Schedule, now: Millis): boolean =>
  doneUntil - now > clockSlackMs;
