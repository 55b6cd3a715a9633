/**
 * Gives a move, restore, import, undo or switch exclusive access to its volumes. Instances keep running until all tasks
 * and file copies have finished and their next cell is prepared. Only then does the hold stop them.
 */
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { stopTimeMs } from '../../model/sidecar-use.ts';
import type { Volume } from '../../model/volume.ts';
import { startsAfterJob } from '../../store/core/next-starts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Mounter, mountersOf } from '../../store/core/volumes.ts';
import { askCells, toEach } from '../ask-cell.ts';
import { jobInside } from '../schedules/inside.ts';
import { prepareCell } from '../updates/prepare-cell.ts';
import { latestState } from '../write.ts';
import type { RunningJob } from './running-job.ts';

type Job = Pick<RunningJob, 'context' | 'signal' | 'volumes' | 'save' | 'progress'>;

export const workWaitMs = 3_600_000;
/** Cells abort a transfer that is idle for too long. */
const catchUpEveryMs = 300_000;
const copyLookMs = 1_000;
const askDeadlineMs = 10_000;
/** Added to the instances' stop grace period. */
const stopWaitMs = 60_000;

interface Lease {
  /** Why the volumes are held. */
  readonly text: string;
  /** The job fails if any of these cells is lost. */
  readonly cells?: readonly CellId[];
  /** Runs before each attempt, to minimize the work left during downtime. */
  catchUp?(): Promise<void>;
  /** Describes any other operation that must finish first. */
  waitsFor?(state: ClusterState): string | undefined;
  /** Runs just before the hold, and may throw to prevent it. */
  check?(): void;
}

/**
 * Holds the volumes, and waits until nothing mounts them. Returns the time at which the hold began. Tasks are never
 * killed: it waits for them first.
 */
export async function takeLease(job: Job, lease: Lease): Promise<number> {
  const { context } = job;
  const { replica, clock } = context;
  for (const giveUpAt = clock.monotonic() + workWaitMs; ; ) {
    await lease.catchUp?.();
    await prepareNextStarts(job);

    const work = await workBefore(job, lease);
    if (work !== undefined) {
      if (clock.monotonic() >= giveUpAt)
        throw new SkepError('Timeout', `timed out after ${spanOf(workWaitMs)} waiting for ${work}`, {
          hint: 'nothing was stopped; try again later',
        });
      job.progress(`waiting for ${work}`);
      await awaitEnd(job, lease, work);
      continue;
    }

    lease.check?.();
    const hold = { text: lease.text, since: clock.now() };
    const before = job.volumes;
    await job.save((volume) => ({
      ...volume,
      hold: volume.hold ?? hold,
      job: volume.job && {
        ...volume.job,
        progress: { text: volume.isNew ? 'activating the data' : 'stopping its instances' },
      },
    }));

    // Stale state would miss a task that has just been placed.
    await latestState(context, job.signal);
    if (taskOf(replica.state, job) === undefined) return await awaitStop(job, lease).then(() => hold.since);

    // A task won the race, so release the hold and wait for the task.
    await job.save((volume) => ({ ...volume, hold: before.find(({ id }) => id === volume.id)?.hold }));
  }
}

/** Prepares the cells where the instances will start after the job. Throws if that fails. */
export async function prepareNextStarts(job: Job): Promise<void> {
  const { context, signal } = job;
  const starts = job.volumes.flatMap((volume) => startsAfterJob(context.replica.state, volume));
  for (const { cellId, lrp } of new Map(starts.map((start) => [start.lrp.guid, start])).values()) {
    job.progress(`preparing ${cellId} for ${lrp.guid}`);
    const failure = await prepareCell(context, cellId, lrp, signal);
    if (failure !== undefined)
      throw new SkepError(
        'InvalidStateTransition',
        `${lrp.guid} cannot start on ${cellId}, so the service was not stopped: ${failure}`,
      );
  }
}

/**
 * Lists the workloads that mount the volumes on online cells. Offline cells stop their containers when they see the new
 * epoch.
 */
export function mounters(state: ClusterState, volumes: readonly Volume[]): Mounter[] {
  const all = volumes
    .flatMap((volume) => mountersOf(state, volume))
    .filter(({ cellId }) => state.cells.has(cellId));
  return [...new Map(all.map((mounter) => [mounter.instance?.guid ?? mounter.guid, mounter])).values()];
}

/** A task that mounts a volume, or that runs inside an instance which does. */
const taskOf = (state: ClusterState, { volumes }: Job): { readonly guid: string } | undefined =>
  mounters(state, volumes).flatMap((mounter) =>
    mounter.instance === undefined
      ? mounter
      : (jobInside(state, mounter.cellId, mounter.instance.guid) ?? []),
  )[0];

function storedWork(state: ClusterState, job: Job, lease: Lease): string | undefined {
  const task = taskOf(state, job);
  return task ? `task ${task.guid} to finish` : lease.waitsFor?.(state);
}

/** Describes what the job must wait for before stopping anything. Only cells know about file copies in progress. */
async function workBefore(job: Job, lease: Lease): Promise<string | undefined> {
  const { context, volumes, signal } = job;
  const { state } = context.replica;
  const cells = mounters(state, volumes)
    .map(({ cellId }) => cellId)
    .filter((cellId) => state.cells.has(cellId));
  const questions = toEach(new Set(cells), { volumeIds: volumes.map(({ id }) => id) });
  const { answers } = await askCells(context, 'isCopying', questions, signal, askDeadlineMs);
  const copy = answers.some(({ answer }) => answer) ? "'skep cp' to finish" : undefined;
  return storedWork(context.replica.state, job, lease) ?? copy;
}

/** Returns when that work has ended, or when it is time to catch up. */
async function awaitEnd(job: Job, lease: Lease, work: string): Promise<void> {
  const { clock } = job.context;
  const endsAt = clock.monotonic() + catchUpEveryMs;
  await until(job, catchUpEveryMs, (state) => storedWork(state, job, lease) !== work, lease.cells);
  while (clock.monotonic() < endsAt && (await workBefore(job, lease)) === work)
    await clock.sleep(copyLookMs, job.signal);
}

async function awaitStop(job: Job, { cells }: Lease): Promise<void> {
  const { state } = job.context.replica;
  const graces = mounters(state, job.volumes).map(({ guid }) =>
    stopTimeMs(state.desired.get(guid as ProcessGuid)?.value),
  );
  const waitMs =
    Math.max(defaults.stopGraceMs, ...graces) + requestWaitMsOf(state.settings?.value) + stopWaitMs;
  if (await until(job, waitMs, (now) => mounters(now, job.volumes).length === 0, cells)) return;

  const [mounter] = mounters(job.context.replica.state, job.volumes);
  throw new SkepError('Timeout', `${mounter?.guid} did not stop within ${spanOf(waitMs)}`, {
    hint: `see: skep why ${mounter?.guid}`,
  });
}

/** Waits until the state meets a condition. Returns false on timeout, and throws if one of the cells is lost. */
export async function until(
  job: Job,
  deadlineMs: number,
  isTrue: (state: ClusterState) => boolean,
  cells: readonly CellId[] = [],
): Promise<boolean> {
  const { replica, clock } = job.context;
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const look = (): void => {
    const lost = cells.find((cellId) => !replica.state.cells.has(cellId));
    if (lost !== undefined) reject(new SkepError('Unavailable', `host ${lost} is down`));
    else if (isTrue(replica.state)) resolve(true);
  };
  const late = new SkepError('Timeout', 'timed out');
  const unsubscribe = replica.subscribe(look);
  try {
    return await withDeadline(
      clock,
      deadlineMs,
      job.signal,
      () => late,
      () => {
        look();
        return promise;
      },
    );
  } catch (error) {
    if (error === late) return false;
    throw error;
  } finally {
    unsubscribe();
  }
}
