/**
 * Moves volumes to another cell: copies while they are in use, stops their instances, copies the rest and switches. The
 * old data stays active until the switch, which is one transaction.
 */

import { secondsText, standbyCopyOf } from '../../api/volumes/standby.ts';
import { jobEnded } from '../../api/volumes/volume-jobs.ts';
import { sizeText } from '../../api/volumes/volume-text.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { switchData, type Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { imagesForMove } from '../../store/core/needed-images.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { switchOver } from '../mirror/switchover.ts';
import { updatesBeforePause } from '../updates/at-risk.ts';
import { refuseOlderHome } from './image-data.ts';
import type { JobKind } from './jobs.ts';
import { mounters, prepareNextStarts, takeLease, until } from './lease.ts';
import type { RunningJob } from './running-job.ts';
import { togetherWith, whyNoTarget, whyOtherOwners } from './targets.ts';
import { type Arrival, type Transfer, withTransfer } from './transfer.ts';

type Move = RunningJob<'move'>;

/** Since when the service is away, and how many instances ran. */
interface Stopped {
  readonly awaySince: number;
  readonly instances: number;
}

const startWaitMs = 120_000;

export const moveKind: JobKind<'move'> = {
  atOnce: 2,
  async run(move) {
    if (move.job.switched === undefined) await copyAndSwitch(move);
    await awaitStart(move);
  },
  /** What has arrived is deleted, unless the standby copy can use it. */
  failed(volume) {
    const to = volume.job?.kind === 'move' ? volume.job.to : undefined;
    if (standbyCopyOf(volume)?.cellId === to) return volume;
    return { ...volume, spares: volume.spares?.filter(({ cellId }) => cellId !== to) };
  },
};

/** Throws unless the cell takes new work and could run all that mounts the volumes. */
export function refuseTarget(
  { replica, explainer }: ApiContext,
  volumes: readonly Volume[],
  to: CellId,
): void {
  const why = whyNoTarget(replica.state, to);
  if (why !== undefined)
    throw new SkepError('InvalidStateTransition', `host ${to} ${why}`, {
      hint: `for details: skep host show ${to}`,
    });
  refuseOlderHome(replica.state, volumes, to);
  const [owners] = volumes.flatMap((volume) => whyOtherOwners(replica.state, volume, to) ?? []);
  if (owners !== undefined)
    throw new SkepError('InvalidStateTransition', owners, {
      hint: 'choose a host with the same userns-remap setting',
    });
  const obstacle = explainer?.obstacleOn(replica.state, volumes, to);
  if (obstacle === undefined) return;
  throw new SkepError('InsufficientResources', obstacle, {
    hint: 'choose another host, or fix the problem on this host first',
  });
}

/** Copies the volumes to the new cell, and makes that cell their home. */
async function copyAndSwitch(move: Move): Promise<void> {
  const { context } = move;
  const { from, to } = move.job;
  // The leader before may have died while the instances were stopped.
  await move.save(withoutHold);
  // So that no long copy is made in vain.
  await prepareNextStarts(move);
  if (await switchOver(move)) return;

  const images = imagesForMove(context.replica.state, move.volumes);
  await withTransfer(move, { from, to, images, maySnapshot: false }, async (transfer) => {
    const stopped = await stopUsers(move, transfer);
    const arrival = (await transfer.last()) as Arrival;

    const why = whyNoTarget(context.replica.state, to);
    if (why !== undefined) throw new SkepError('Unavailable', `host ${to} ${why}`);
    await switchHome(move, arrival, stopped);
  });
}

/** Makes the sets that have arrived the active copies, and lifts the hold. */
async function switchHome(move: Move, arrival: Arrival, switched: Stopped): Promise<void> {
  const { from, to } = move.job;
  const change = (volume: Volume): Volume => {
    const set = arrival.setOf(volume);
    const next = switchData(withoutHold(volume), set, set.at);
    const sets = next.sets.map((one) => (one.id === volume.data ? { ...one, bytes: set.bytes } : one));
    const job = { ...move.job, switched, progress: { text: `starting on ${to}` } };
    return { ...next, sets, job, bytes: set.bytes };
  };

  try {
    await move.save(change, { type: 'volume.moved', message: `moved from ${from} to ${to}` });
  } catch (error) {
    // The store may have taken it without an answer. A write that changes nothing shows whether it has.
    await move.save((volume) => ({ ...volume }));
    if (move.job.switched === undefined) throw error;
  }
}

const withoutHold = (volume: Volume): Volume =>
  volume.hold === undefined ? volume : { ...volume, hold: undefined };

const runningOn = (state: ClusterState, move: Move, cellId: CellId): number =>
  mounters(state, move.volumes).filter(
    ({ instance, cellId: at }) =>
      at === cellId && instance && state.claimOn(cellId, instance.guid)?.record.value.state === 'RUNNING',
  ).length;

/** Copies while the instances run, checks once more that the move can succeed, and stops them. */
async function stopUsers(move: Move, transfer: Transfer): Promise<Stopped> {
  const { context } = move;
  const { from, to } = move.job;
  let instances = 0;
  const awaySince = await takeLease(move, {
    text: `it is being moved to ${to}`,
    cells: [from, to],
    catchUp: () => transfer.live(),
    waitsFor: (state) => updatesBeforePause(state, mounters(state, move.volumes))[0],
    check() {
      const { state } = context.replica;
      const left = togetherWith(state, move.volumes[0]).find(({ id }) =>
        move.volumes.every((one) => one.id !== id),
      );
      if (left !== undefined)
        throw new SkepError(
          'ResourceConflict',
          `volume ${volumeText(left)} is now mounted together with this volume, but is not part of the move`,
          {
            hint: 'retry the move',
          },
        );
      refuseTarget(context, move.volumes, to);
      instances = runningOn(state, move, from);
    },
  });
  return { awaySince, instances };
}

/** Waits until the instances run again, and ends the job. The new home stays, whatever happens here. */
async function awaitStart(move: Move): Promise<void> {
  const { from, to, switched: { awaySince = 0, instances = 0, leftBehind } = {} } = move.job;
  const { clock, replica } = move.context;
  const isBack = await until(move, startWaitMs, (state) => runningOn(state, move, to) >= instances, [
    to,
  ]).catch(() => false);
  move.signal.throwIfAborted();

  const size = sizeText(move.volumes.reduce((sum, { sets }) => sum + (sets.at(-1)?.bytes ?? 0), 0));
  const moved = `${leftBehind ? 'switched over' : `moved ${size}`} from ${from} to ${to}`;
  if (!isBack) {
    const text = `${moved}, but only ${runningOn(replica.state, move, to)} of ${instances} instances are running there; run 'skep why' for details`;
    const end = { at: clock.now(), outcome: 'failed', text } as const;
    return await move.save((volume) => jobEnded(volume, end), { type: 'volume.failed', message: text });
  }
  const away =
    instances === 0 ? 'No instances were running' : `Downtime was ${secondsText(clock.now() - awaySince)}`;
  const left = leftBehind?.length
    ? `. These files are not mirrored, and remain in the old copy: ${leftBehind.join(', ')}`
    : '';
  await move.finish((volume) => volume, `${moved}. ${away}${left}`);
}
