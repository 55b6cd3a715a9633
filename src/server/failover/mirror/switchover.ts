/** Moves a mirrored database by promoting its follower, so that the downtime does not depend on its size. */

import type { FollowerStatus, PrimaryStatus } from '../../../api/mirror/protocol.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { randomName } from '../../../base/core/rng.ts';
import type { Volume } from '../../../model/volume.ts';
import { type MirrorFollower, pairedFollower } from '../../../model/volume-mirror.ts';
import { mayRejoin } from '../../../rules/mirror.ts';
import { askCell } from '../../ask-cell.ts';
import { whileHostIsUp } from '../../away-cells.ts';
import type { ApiContext } from '../../context.ts';
import { until } from '../../volumes/lease.ts';
import { existingVolume } from '../../volumes/lookup.ts';
import type { Delivery, MovePart, PartialMove } from '../../volumes/move-part.ts';
import { inspectDatabase } from './eligibility.ts';
import { whyNoFollower, withFollowerOn } from './placement.ts';
import { promoted, sealFollower } from './promotion.ts';
import { configObstacle, progressOf, writingTask } from './status.ts';

const askTimeoutMs = 10_000;
const pollMs = 500;
/** The largest backlog allowed for a switchover, since the follower replays it during the downtime. */
const backlogMaxBytes = 64 * 2 ** 20;
/** How long a follower may report nothing new. Verifying a large clone takes a while. */
const stalledMs = { working: 60 * 60_000, failing: 120_000 };

/** Fetches a follower's status. Undefined if its host does not respond. */
export function askFollower(
  context: ApiContext,
  { id: volumeId }: Volume,
  { id: follower, cellId }: MirrorFollower,
  { configHash }: PrimaryStatus,
  signal: AbortSignal,
): Promise<FollowerStatus | undefined> {
  return whileHostIsUp(context, cellId, signal, (inner) =>
    askCell(context, cellId, 'followerStatus', { volumeId, follower, configHash }, inner, askTimeoutMs),
  ).catch(() => undefined);
}

/** Returns undefined if the volume must be copied instead. */
export async function planSwitchover(move: PartialMove): Promise<MovePart | undefined> {
  const { context, signal, to } = move;
  const [volume] = move.volumes;
  if (!volume.mirror?.followers.length || whyNoFollower(context.replica.state, volume, to) !== undefined)
    return undefined;

  // Unlogged tables are empty on a follower, so a database that has any must be copied.
  const primary = await inspectDatabase(context, volume, signal);
  if (primary?.state !== 'running' || primary.hasUnloggedTables === true) return undefined;

  let latest = primary;
  return {
    async catchUp() {
      latest = await awaitFollower(move);
    },
    deliver: () => sealForPromotion(move, latest.otherFiles ?? []),
  };
}

/** Waits until the destination has a follower that is in sync, with the current configuration files. */
async function awaitFollower(move: PartialMove): Promise<PrimaryStatus> {
  const { context, signal, from, to } = move;
  const { clock, replica, rng } = context;
  let progress = { text: '', at: 0 };

  for (; ; await clock.sleep(pollMs, signal)) {
    await until(move, pollMs, () => true, [from, to]);
    const volume = existingVolume(replica.state, move.volumes[0]);
    const follower = volume.mirror?.followers.at(-1);
    if (volume.mirror === undefined) throw new SkepError('Cancelled', 'the mirror was disabled');
    if (follower?.cellId !== to && writingTask(replica.state, volume) === undefined)
      await move.save((one) => ({
        ...one,
        mirror: one.mirror && withFollowerOn(one.mirror, to, randomName(rng, 16)),
      }));

    const isPaired = follower?.cellId === to && follower.id === volume.mirror.pairedWith;
    const primary = (isPaired && (await inspectDatabase(context, volume, signal))) || {
      state: 'stopped' as const,
    };
    if (primary.hasUnloggedTables === true)
      throw new SkepError('ResourceConflict', 'an unlogged table was created during the move', {
        hint: 'try again',
      });

    if (primary.configError !== undefined) {
      const { text, hint } = configObstacle(primary.configError);
      throw new SkepError('InvalidConfig', text, { hint });
    }

    const status =
      follower?.cellId === to ? await askFollower(context, volume, follower, primary, signal) : undefined;
    const isCaughtUp = primary.streams?.some(
      ({ id, lagBytes }) => id === follower?.id && lagBytes < backlogMaxBytes,
    );
    if (isCaughtUp && status?.configHash === primary.configHash) return primary;

    const text = `the mirror on ${to} ${status ? progressOf(status) : 'has not started yet'}`;
    if (text !== progress.text) progress = { text, at: clock.monotonic() };
    const isWorking = status !== undefined && status.error === undefined && status.phase !== 'sealed';
    if (clock.monotonic() - progress.at > stalledMs[isWorking ? 'working' : 'failing'])
      throw new SkepError('Timeout', text, {
        hint: 'the database was not stopped. Fix the cause, then try again',
      });
    move.progress(text);
  }
}

async function sealForPromotion(move: PartialMove, otherFiles: readonly string[]): Promise<Delivery> {
  const { context, signal, from, to } = move;
  const [volume] = move.volumes;
  const follower = pairedFollower(volume.mirror);
  if (follower?.cellId !== to)
    throw new SkepError('ResourceConflict', `the mirror on ${to} is no longer in sync`);

  const [fork, shutdown] = await Promise.all([
    sealFollower(context, volume, follower, signal),
    askCell(context, from, 'primaryShutdown', { volumeId: volume.id }, signal, 3 * askTimeoutMs).catch(
      () => null,
    ),
  ]);

  // The old data becomes the new follower only if it has nothing that the new primary lacks.
  const isReused =
    mayRejoin(shutdown, fork) && otherFiles.length === 0 && volume.adopted?.set !== volume.data;
  const followers = [{ id: randomName(context.rng, 16), cellId: from, seed: volume.data }];

  return {
    activate(stored) {
      const next = promoted(stored, follower, context.clock.now());
      if (!isReused || next.mirror === undefined) return next;
      return { ...next, sets: stored.sets, mirror: { ...next.mirror, followers } };
    },
    message: `switched over from ${from} to its mirror on ${to}`,
    leftBehind: [...otherFiles],
  };
}
