/**
 * Moves volumes to another cell: copies while they are in use, stops their instances, copies the rest and switches. The
 * old data stays active until the switch, which is one transaction.
 */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { rehearsalLimits } from '../../model/rehearsal.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { secondsText, standbyCopyOf } from '../../rules/standby.ts';
import { jobEnded } from '../../rules/volume-jobs.ts';
import { blockedPairOf } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { sizeText } from '../../wording/volumes/volume-text.ts';
import type { ApiContext } from '../context.ts';
import { updatesBeforePause } from '../updates/at-risk.ts';
import { askToBlock, requireBlock } from './home-block.ts';
import type { JobKind } from './jobs.ts';
import { mounters, prepareNextStarts, takeLease, until } from './lease.ts';
import { type Delivery, sourceOf } from './move-part.ts';
import { MoveParts } from './move-parts.ts';
import type { RunningJob } from './running-job.ts';
import { togetherWith, whyNoTarget, whyOtherOwners } from './targets.ts';

type Move = RunningJob<'move'>;

/** When the downtime started, and how many instances were running. */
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
  /** Deletes the transferred data unless the standby copy can reuse it. */
  failed(volume) {
    const to = volume.job?.kind === 'move' ? volume.job.to : undefined;
    if (standbyCopyOf(volume)?.cellId === to) return volume;
    return { ...volume, spares: volume.spares?.filter(({ cellId }) => cellId !== to) };
  },
};

/** Throws unless the cell accepts new workloads and can run everything that mounts the volumes. */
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
  const { to } = move.job;
  // The previous leader may have died while the instances were stopped.
  await move.save(withoutHold);
  // Fail early, before starting a long copy.
  await prepareNextStarts(move);

  const parts = new MoveParts(move);
  try {
    await parts.plan();
    const stopped = await (isHandover(move) ? catchUpBlocked : stopUsers)(move, parts);
    const deliveryOf = await parts.deliver();
    if (isHandover(move)) await confirmStopped(move);

    const why = whyNoTarget(move.context.replica.state, to);
    if (why !== undefined) throw new SkepError('Unavailable', `host ${to} ${why}`);
    await switchHome(move, deliveryOf, stopped);
  } finally {
    parts.close();
  }
}

/** Activates the transferred sets and releases the hold. */
async function switchHome(
  move: Move,
  deliveryOf: (volume: Volume) => Delivery,
  stopped: Stopped,
): Promise<void> {
  const progress = { text: `starting on ${move.job.to}` };
  const change = (volume: Volume): Volume => {
    if (isHandover(move)) requireBlock(volume, blockedPairOf(volume));

    const { activate, leftBehind } = deliveryOf(volume);
    const job = { ...move.job, from: sourceOf(move, volume), switched: { ...stopped, leftBehind }, progress };
    return { ...activate(withoutHold(volume)), job };
  };

  try {
    await move.save(change, (volume) => ({ type: 'volume.moved', message: deliveryOf(volume).message }));
  } catch (error) {
    // The write may have committed without a response. A no-op write reveals whether it did.
    await move.save((volume) => ({ ...volume }));
    if (move.job.switched === undefined) throw error;
  }
}

const withoutHold = (volume: Volume): Volume =>
  volume.hold === undefined ? volume : { ...volume, hold: undefined };

const sourcesOf = (move: Move): CellId[] =>
  [...new Set(move.volumes.map((volume) => sourceOf(move, volume)))].sort();

const runningOn = (state: ClusterState, move: Move, cellId: CellId): number =>
  mounters(state, move.volumes).filter(
    ({ instance, cellId: at }) =>
      at === cellId && instance && state.claimOn(cellId, instance.guid)?.record.value.state === 'RUNNING',
  ).length;

/** Docker is down on the home, whose agent has blocked the containers. That takes the place of the hold. */
const isHandover = ({ job }: Move): boolean => job.blockedPair !== undefined;

async function catchUpBlocked(move: Move, parts: MoveParts): Promise<Stopped> {
  await parts.catchUp();

  const { state } = move.context.replica;
  const services = lrpsMounting(state, move.volumes).filter(({ guid, instances, completes }) => {
    const hasCompleted = state.actual.get(guid)?.get(0)?.ordinary?.value.state === 'COMPLETED';
    return instances > 0 && completes !== 'must' && !hasCompleted;
  });
  return { awaySince: move.job.since, instances: services.length };
}

/** A Docker that was only hanging may have carried out an old start request during the sync. */
async function confirmStopped({ context, job: { from }, volumes, signal }: Move): Promise<void> {
  if ((await askToBlock(context, from, volumes, { signal })) !== 'stopped')
    throw new SkepError('ResourceConflict', `a container may have started on ${from} during the final sync`);
}

/** Copies while the instances run, checks once more that the move can succeed, and stops them. */
async function stopUsers(move: Move, parts: MoveParts): Promise<Stopped> {
  const { context } = move;
  const { to } = move.job;
  const sources = sourcesOf(move);
  let instances = 0;
  const awaySince = await takeLease(move, {
    text: `it is ${parts.switchovers === move.volumes.length ? 'switching over' : 'being moved'} to ${to}`,
    cells: [...sources, to],
    catchUp: () => parts.catchUp(),
    waitsFor: (state) => updatesBeforePause(state, mounters(state, move.volumes))[0],
    check() {
      const { state } = context.replica;
      const left = move.volumes
        .flatMap((volume) => togetherWith(state, volume))
        .find(({ id }) => move.volumes.every((volume) => volume.id !== id));
      if (left !== undefined)
        throw new SkepError(
          'ResourceConflict',
          `volume ${volumeText(left)} is now mounted together with this volume, but is not part of the move`,
          {
            hint: 'retry the move',
          },
        );

      refuseTarget(context, move.volumes, to);
      const running = sources.reduce((sum, from) => sum + runningOn(state, move, from), 0);
      instances = Math.max(running, parts.switchovers);
    },
  });
  return { awaySince, instances };
}

const leftBehindOf = ({ job }: Volume) => (job?.kind === 'move' ? job.switched?.leftBehind : undefined);

/** A service without a health check counts as running at once, so watch it as long as a drill would. */
async function crashAfterStart(move: Move): Promise<string | undefined> {
  const { state } = move.context.replica;
  const unchecked = lrpsMounting(state, move.volumes).filter(
    ({ checks, healthcheck }) => checks.length === 0 && healthcheck?.test === undefined,
  );
  if (unchecked.length === 0) return undefined;

  const crashesOf = ({ actual }: ClusterState, guid: ProcessGuid): number =>
    [...(actual.get(guid)?.values() ?? [])]
      .flatMap(({ ordinary }) => ordinary?.value ?? [])
      .reduce((sum, { crashCount }) => sum + crashCount, 0);
  const before = new Map(unchecked.map(({ guid }) => [guid, crashesOf(state, guid)]));
  const crashedIn = (now: ClusterState) =>
    [...before].find(([guid, count]) => crashesOf(now, guid) > count)?.[0];

  await until(move, rehearsalLimits.steadyMs, (now) => crashedIn(now) !== undefined);
  return crashedIn(move.context.replica.state);
}

/** Waits until the instances run again, and ends the job. The new home stays, whatever happens here. */
async function awaitStart(move: Move): Promise<void> {
  const { to, switched: { awaySince = 0, instances = 0 } = {} } = move.job;
  const { clock, replica } = move.context;
  const isBack = await until(move, startWaitMs, (state) => runningOn(state, move, to) >= instances, [
    to,
  ]).catch(() => false);
  const downtimeMs = clock.now() - awaySince;
  const crashed = isBack && instances > 0 ? await crashAfterStart(move) : undefined;
  move.signal.throwIfAborted();

  const copied = move.volumes.filter((volume) => leftBehindOf(volume) === undefined);
  const leftBehind = move.volumes.flatMap((volume) => leftBehindOf(volume) ?? []);
  const size = sizeText(copied.reduce((sum, { sets }) => sum + (sets.at(-1)?.bytes ?? 0), 0));
  const moved = `${copied.length === 0 ? 'switched over' : `moved ${size}`} from ${sourcesOf(move).join(', ')} to ${to}`;
  if (!isBack || crashed !== undefined) {
    const text =
      crashed === undefined
        ? `${moved}, but only ${runningOn(replica.state, move, to)} of ${instances} instances are running there; run 'skep why' for details`
        : `${moved}, but ${crashed} crashed there; run 'skep why ${crashed}' for details`;
    const end = { at: clock.now(), outcome: 'failed', text } as const;
    return await move.save((volume) => jobEnded(volume, end), { type: 'volume.failed', message: text });
  }
  if (isHandover(move))
    return await move.finish(
      (volume) => volume,
      `${moved} with a final sync, because Docker was down`,
      'volume.changed',
    );

  const away = instances === 0 ? 'No instances were running' : `Downtime was ${secondsText(downtimeMs)}`;
  const left =
    leftBehind.length > 0
      ? `. These files are not mirrored, and remain in the old copy: ${leftBehind.join(', ')}`
      : '';
  await move.finish((volume) => volume, `${moved}. ${away}${left}`);
}
