/**
 * Moves volumes to another cell: copies while they are in use, stops their instances, copies the rest and switches. The
 * old data counts until the switch, which is one transaction.
 */

import { secondsText, standbyCopyOf } from '../../api/volumes/standby.ts';
import { jobEnded } from '../../api/volumes/volume-jobs.ts';
import { sizeText } from '../../api/volumes/volume-text.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import { requestWaitMsOf } from '../../model/cell-spec.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { stopTimeMs } from '../../model/sidecar-use.ts';
import { switchData, type Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { imagesForMove } from '../../store/core/needed-images.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type Mounter, mountersOf } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { jobInside } from '../schedules/inside.ts';
import { updatesBeforePause } from '../updates/at-risk.ts';
import { latestState } from '../write.ts';
import { refuseOlderHome } from './image-data.ts';
import type { JobKind } from './jobs.ts';
import type { RunningJob } from './running-job.ts';
import { togetherWith, whyNoTarget, whyOtherOwners } from './targets.ts';
import { type Arrival, type Transfer, withTransfer } from './transfer.ts';

type Move = RunningJob<'move'>;

const workWaitMs = 3_600_000;
/** On top of the time that the instances get to stop. */
const stopWaitMs = 60_000;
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
    throw new SkepError('InvalidStateTransition', `cell ${to} ${why}`, { hint: `see: skep cell show ${to}` });
  refuseOlderHome(replica.state, volumes, to);
  const [owners] = volumes.flatMap((volume) => whyOtherOwners(replica.state, volume, to) ?? []);
  if (owners !== undefined)
    throw new SkepError('InvalidStateTransition', owners, {
      hint: 'choose a cell with the same userns-remap',
    });
  const obstacle = explainer?.obstacleOn(replica.state, volumes, to);
  if (obstacle === undefined) return;
  throw new SkepError('InsufficientResources', obstacle, {
    hint: 'choose another cell, or change that first',
  });
}

async function copyAndSwitch(move: Move): Promise<void> {
  const { context } = move;
  const { from, to } = move.job;
  // The leader before may have died while the instances were stopped.
  await move.save(withoutHold);
  const images = imagesForMove(context.replica.state, move.volumes);
  await withTransfer(move, { from, to, images, maySnapshot: false }, async (transfer) => {
    const switched = await stopUsers(move, transfer);
    const arrival = (await transfer.last()) as Arrival;
    const why = whyNoTarget(context.replica.state, to);
    if (why !== undefined) throw new SkepError('Unavailable', `cell ${to} ${why}`);
    const change = (volume: Volume): Volume => {
      const set = arrival.setOf(volume);
      const next = switchData(withoutHold(volume), set, set.at);
      const sets = next.sets.map((one) => (one.id === volume.data ? { ...one, bytes: set.bytes } : one));
      const job = { ...move.job, switched, progress: { text: `starting on ${to}` } };
      return {
        ...next,
        sets,
        job,
        bytes: set.bytes,
      };
    };
    await move
      .save(change, { type: 'volume.moved', message: `moved from ${from} to ${to}` })
      .catch(async (error: unknown) => {
        // The store may have taken it without an answer.
        await move.save((volume) => ({ ...volume }));
        if (move.job.switched === undefined) throw error;
      });
  });
}

const withoutHold = (volume: Volume): Volume =>
  volume.hold === undefined ? volume : { ...volume, hold: undefined };

function mounters(state: ClusterState, { volumes }: Move): Mounter[] {
  const all = volumes.flatMap((volume) => mountersOf(state, volume));
  return [...new Map(all.map((one) => [one.instance?.guid ?? one.guid, one])).values()];
}

/** A task that mounts a volume, or that runs inside an instance which does. */
const taskOf = (state: ClusterState, move: Move): { readonly guid: string } | undefined =>
  mounters(state, move).flatMap((one) =>
    one.instance === undefined ? one : (jobInside(state, one.cellId, one.instance.guid) ?? []),
  )[0];

/** What the move waits for before it stops anything. */
function workBefore(state: ClusterState, move: Move): string | undefined {
  const task = taskOf(state, move);
  return task ? `the task ${task.guid} to end` : updatesBeforePause(state, mounters(state, move))[0];
}

const runningOn = (state: ClusterState, move: Move, cellId: CellId): number =>
  mounters(state, move).filter(
    ({ instance, cellId: at }) =>
      at === cellId && instance && state.claimOn(cellId, instance.guid)?.record.value.state === 'RUNNING',
  ).length;

/** Tasks are never killed. The instances run on until the last task has ended. */
async function stopUsers(move: Move, transfer: Transfer): Promise<{ awaySince: number; instances: number }> {
  const { context } = move;
  const { replica, clock } = context;
  const { from, to } = move.job;
  const giveUpAt = clock.monotonic() + workWaitMs;
  for (;;) {
    await transfer.live();
    const work = workBefore(replica.state, move);
    if (work !== undefined) {
      move.progress(`waiting for ${work}`);
      // The cells give up a copy that is silent for too long, so the passes continue now and then.
      await until(move, 300_000, (state) => workBefore(state, move) !== work);
      if (clock.monotonic() < giveUpAt) continue;
      throw new SkepError('Timeout', `after ${spanOf(workWaitMs)} it still waited for ${work}`);
    }
    const [first] = move.volumes;
    const left = togetherWith(replica.state, first).find(({ id }) =>
      move.volumes.every((one) => one.id !== id),
    );
    if (left !== undefined)
      throw new SkepError('ResourceConflict', `volume ${volumeText(left)} is now mounted with it`, {
        hint: 'move them again',
      });
    refuseTarget(context, move.volumes, to);
    const instances = runningOn(replica.state, move, from);
    const hold = { text: `it moves to ${to}`, since: clock.now() };
    await move.save((volume) => ({
      ...volume,
      hold,
      job: { ...move.job, progress: { text: 'stopping its instances' } },
    }));
    // An old copy of the state would not show who has just got a place.
    await latestState(context, move.signal);
    // A task may have got its place just before.
    if (taskOf(replica.state, move) === undefined)
      return await awaitStop(move).then(() => ({ awaySince: hold.since, instances }));
    await move.save(withoutHold);
  }
}

async function awaitStop(move: Move): Promise<void> {
  const { state } = move.context.replica;
  const graces = mounters(state, move).map(({ guid }) =>
    stopTimeMs(state.desired.get(guid as ProcessGuid)?.value),
  );
  const waitMs =
    Math.max(defaults.stopGraceMs, ...graces) + requestWaitMsOf(state.settings?.value) + stopWaitMs;
  if (await until(move, waitMs, (now) => mounters(now, move).length === 0)) return;
  const [one] = mounters(move.context.replica.state, move);
  throw new SkepError('Timeout', `${one?.guid} did not stop within ${spanOf(waitMs)}`);
}

/** The new home counts now, whatever happens here. */
async function awaitStart(move: Move): Promise<void> {
  const { from, to, switched: { awaySince = 0, instances = 0 } = {} } = move.job;
  const { clock, replica } = move.context;
  const isBack = await until(move, startWaitMs, (state) => runningOn(state, move, to) >= instances, [
    to,
  ]).catch(() => false);
  move.signal.throwIfAborted();
  const size = sizeText(move.volumes.reduce((sum, { sets }) => sum + (sets.at(-1)?.bytes ?? 0), 0));
  const moved = `moved ${size} from ${from} to ${to}`;
  if (!isBack) {
    const text = `${moved}, but only ${runningOn(replica.state, move, to)} of ${instances} instances run there; \`skep why\` says what they wait for`;
    const end = { at: clock.now(), outcome: 'failed', text } as const;
    return await move.save((volume) => jobEnded(volume, end), { type: 'volume.failed', message: text });
  }
  const away =
    instances === 0 ? 'No instance ran' : `The service was away for ${secondsText(clock.now() - awaySince)}`;
  await move.finish((volume) => volume, `${moved}. ${away}`);
}

/** False when the time is up. Throws when one of the cells is lost. */
async function until(
  move: Move,
  deadlineMs: number,
  isTrue: (state: ClusterState) => boolean,
  cells = [move.job.from, move.job.to],
): Promise<boolean> {
  const { replica, clock } = move.context;
  const { promise, resolve, reject } = Promise.withResolvers<boolean>();
  const look = (): void => {
    const lost = cells.find((cellId) => !replica.state.cells.has(cellId));
    if (lost !== undefined) reject(new SkepError('Unavailable', `cell ${lost} is away`));
    else if (isTrue(replica.state)) resolve(true);
  };
  const late = new SkepError('Timeout', 'the time is up');
  const unsubscribe = replica.subscribe(look);
  try {
    return await withDeadline(
      clock,
      deadlineMs,
      move.signal,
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
