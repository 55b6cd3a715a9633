/** Makes a follower the active copy, in a failover or a switchover. It is always sealed first. */

import { SkepError } from '../../../base/core/errors.ts';
import { switchData, type Volume } from '../../../model/volume.ts';
import { type MirrorFollower, outdatedFollower, withoutFollowers } from '../../../model/volume-mirror.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { mayPromote } from '../../../rules/mirror.ts';
import { withoutRetired } from '../../../rules/mirror-fallback.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { jobEnded } from '../../../rules/volume-jobs.ts';
import { askCell } from '../../ask-cell.ts';
import { whileHostIsUp } from '../../away-cells.ts';
import type { ApiContext, Call } from '../../context.ts';
import { changeVolumes } from '../../volumes/change.ts';

/** A follower may have a long backlog to replay. */
const sealTimeoutMs = 30 * 60_000;
/** Sealing a follower that is out of sync costs a clone if the primary returns. */
export const offerAfterMs = 60_000;

export const sealFollower = (
  context: ApiContext,
  volume: Volume,
  { id, cellId }: MirrorFollower,
  signal: AbortSignal,
) =>
  whileHostIsUp(context, cellId, signal, (inner) =>
    askCell(context, cellId, 'sealFollower', { volumeId: volume.id, follower: id }, inner, sealTimeoutMs),
  );

/** Throws if the primary was allowed to continue alone in the meantime. */
export function promoted(volume: Volume, sealed: MirrorFollower, now: number): Volume {
  if (!mayPromote(volume.mirror, sealed.id))
    throw new SkepError('ResourceConflict', `the mirror on ${sealed.cellId} is no longer in sync`);

  // A last copy stays in the record until it is sealed. Otherwise, it would start as a read-only replica.
  const next = switchData(volume, sealed, now);
  const retired = volume.mirror?.retired?.isLastCopy ? volume.mirror.retired : undefined;
  return { ...next, hold: undefined, mirror: next.mirror && { ...next.mirror, retired } };
}

export async function failOverToMirror(
  context: ApiContext,
  call: Call,
  volume: Volume,
  follower: MirrorFollower,
): Promise<void> {
  await sealFollower(context, volume, follower, call.signal);

  const at = context.clock.now();
  const end = { at, outcome: 'cancelled', text: 'the volume failed over to its mirror' } as const;
  await changeVolumes(context, call, [volume], {
    change(stored) {
      const next = promoted(jobEnded(stored, end), follower, at);
      return { ...next, mirror: next.mirror && { ...next.mirror, failedCopy: stored.data } };
    },
    line: {
      type: 'volume.takeover',
      message: `failed over automatically from ${volume.home} to its mirror on ${follower.cellId}, with every confirmed commit. The previous data is retained as ${volumeText(volume)}@${volume.epoch}`,
    },
  });
}

/** Turns a follower that is out of sync into a standby copy, so that a person can accept the loss and take it over. */
export async function offerOutdatedFollower(context: ApiContext, call: Call, volume: Volume): Promise<void> {
  const outdatedIn = ({ mirror, fallback }: Volume) => outdatedFollower(mirror) ?? fallback?.retired;
  const [follower, retired] = [outdatedIn(volume), (volume.mirror ?? volume.fallback)?.retired];
  if (retired?.isLastCopy && follower === retired) return;
  if (follower?.syncedUntil === undefined || !context.replica.state.cells.has(follower.cellId)) return;
  await sealFollower(context, volume, follower, call.signal);

  const { id, cellId, syncedUntil: at } = follower;
  await changeVolumes(context, call, [volume], {
    change(stored) {
      const { mirror, epoch, bytes } = stored;
      if (mirror?.pairedWith !== undefined || outdatedIn(stored)?.id !== id) return stored;
      // The primary may have returned and synced a newer copy during the seal.
      if (mirror === undefined && standbyCopyOf(stored) !== undefined) return stored;

      const others = stored.sets.filter(({ kind }) => kind !== 'standby');
      return {
        ...withoutRetired(stored, id),
        mirror: mirror && withoutFollowers(mirror),
        sets: [...others, { id, kind: 'standby', cellId, epoch, at, bytes }],
      };
    },
  });
}
