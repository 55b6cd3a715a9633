/** Supervises the syncs that form or maintain a recovery group, so that one volume cannot leave the others unprotected. */

import { messageOf, SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { periodicSyncOf } from '../../model/volume-protection.ts';
import { volumeText } from '../../model/volume-use.ts';
import { clipReason } from '../../model/workload.ts';
import { isEngineDown } from '../../store/core/failover.ts';
import { groupCandidates, type MountSet } from '../../store/core/recovery-groups.ts';
import { fellowsOf, groupIntervalMs, groupPauseLimitMs, separated } from './group-membership.ts';
import type { RunningJob } from './running-job.ts';

type Job = RunningJob<'copy'>;
type Sync = (signal: AbortSignal) => Promise<void>;

/** The volumes could not sync together. This does not count as a failure of their own syncs. */
export class GroupSyncFailed extends SkepError {}

/** Retrying with the same volumes would not help. */
class MustSplit extends SkepError {}

/** Syncs that take more intervals than this cannot keep a copy within the loss limit. */
const memberIntervalsMax = 1.5;

export const mountSetsOf = ({ context, volumes }: Job): MountSet[] =>
  groupCandidates(context.replica.state, volumes[0]).filter(([first]) =>
    volumes.some(({ id }) => id === first.id),
  );

/**
 * Runs a common sync. If it fails, the volumes that were joining stay out. A group splits after two failures, because
 * only separate syncs can show which member is the cause. The others then rejoin.
 */
export async function syncAsGroup(
  job: Job,
  sets: readonly MountSet[],
  to: CellId,
  sync: Sync,
): Promise<void> {
  const { volumes } = job;
  const [largest = []] = sets
    .map((set) => [set, ...fellowsOf(set, sets)])
    .sort((a, b) => b.length - a.length);
  const joining = sets.filter((set) => largest.length === 1 || !largest.includes(set)).flat();
  const { obstacle, failed } = periodicSyncOf(volumes[0]) ?? {};

  try {
    // The first copy to a new host has no deadline.
    if (to !== standbyHostOf(volumes[0])) return await sync(job.signal);
    if (obstacle !== undefined) throw new MustSplit('InsufficientResources', obstacle);

    const intervals = joining.length > 0 ? 1 : memberIntervalsMax;
    await syncWithin(job, intervals * groupIntervalMs(volumes), 'raise the data loss limit', sync);
  } catch (error) {
    // A host, agent or Docker outage says nothing about whether the volumes can sync together, so the group stays intact.
    const { replica, dispatcher } = job.context;
    const { home } = volumes[0];
    const isUp = (host: CellId | undefined) =>
      host && replica.state.cells.has(host) && dispatcher.isConnected(host);
    if (![home, to].every(isUp) || isEngineDown(replica.state, home)) throw error;

    const what = `${someOf(volumes.map(volumeText).sort(), 3)} could not sync together`;
    if (joining.length > 0) await separate(job, joining, { what, error, wasMember: false });
    if (failed !== undefined || error instanceof MustSplit)
      await separate(job, volumes, { what, error, wasMember: true });
    throw error;
  }
}

/** Moves working standby copies to their group's host, and gives up before they become too old to fail over to. */
export async function moveToGroupHost(job: Job, to: CellId, sync: Sync): Promise<void> {
  const hint = `to move it without a time limit: skep volume standby ${volumeText(job.volumes[0])} --host ${to}`;
  try {
    await syncWithin(job, groupIntervalMs(job.volumes), hint, sync);
  } catch (error) {
    await separate(job, job.volumes, {
      what: `its standby copy could not move to ${to}`,
      error,
      wasMember: false,
    });
  }
}

async function syncWithin(
  { context, signal }: Job,
  limitMs: number,
  hint: string,
  sync: Sync,
): Promise<void> {
  const late = new AbortController();
  const message = `the sync took more than ${spanOf(limitMs)}, which is too long for the data loss limit`;
  const timer = context.clock.after(limitMs, () => late.abort(new MustSplit('Timeout', message, { hint })));

  try {
    await sync(AbortSignal.any([signal, late.signal]));
  } catch (error) {
    throw late.signal.aborted ? late.signal.reason : error;
  } finally {
    timer.cancel();
  }
}

/** Records why these volumes sync separately, and fails the job. A cancelled job records nothing. */
async function separate(
  job: Job,
  leaving: readonly Volume[],
  { what, error, wasMember }: { what: string; error: unknown; wasMember: boolean },
): Promise<never> {
  const text = clipReason(`${what}: ${messageOf(error)}`);
  const hint = error instanceof SkepError ? error.hint : undefined;
  const at = job.context.clock.now();
  const combination = {
    volumes: job.volumes.map(({ id }) => id),
    pauseLimitMs: groupPauseLimitMs(job.volumes),
  };

  await job.save((volume) => {
    if (!leaving.some(({ id }) => id === volume.id)) return volume;

    const earlier = periodicSyncOf(volume)?.separation;
    const history = { count: (earlier?.count ?? 0) + 1, wasMember: wasMember || earlier?.wasMember === true };
    return separated(volume, { text, hint, at, ...combination, ...history });
  });
  throw new GroupSyncFailed('Unavailable', text, { hint, cause: error });
}
