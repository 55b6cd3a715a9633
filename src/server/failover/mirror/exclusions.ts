/** Drops followers whose data has diverged from the primary's, and records why. */

import type { Exclusion, FollowerStatus } from '../../../api/mirror/protocol.ts';
import type { Volume } from '../../../model/volume.ts';
import { type MirrorFollower, withoutFollower } from '../../../model/volume-mirror.ts';
import { mirrorAfterExclusion } from '../../../rules/mirror.ts';
import { withoutRetired } from '../../../rules/mirror-fallback.ts';
import { alteredText } from '../../../wording/mirror/text.ts';
import type { ApiContext, Call } from '../../context.ts';
import { changeVolumes } from '../../volumes/change.ts';
import { askFollower } from './switchover.ts';

export function exclusionText({ cellId }: MirrorFollower, history: Exclusion['history']): string {
  const cause =
    history === 'diverged'
      ? "it has changes that the primary lacks. The primary's directory was replaced or rolled back outside Skep"
      : 'the primary restarted, and Skep could not confirm that they share the same history';
  return `the mirror on ${cellId} will be rebuilt, because ${cause}`;
}

/** Returns whether it gave up the follower. The host of an altered one keeps its directory, and reports it. */
export async function excludeFollower(
  context: ApiContext,
  call: Call,
  volume: Volume,
  follower: MirrorFollower,
  { isAltered, isAhead }: Pick<FollowerStatus, 'isAltered' | 'isAhead'> = {},
): Promise<boolean> {
  if (!isAltered && !isAhead) return false;

  const { id, cellId } = follower;
  const message = isAltered
    ? `the mirror on ${cellId} ${volume.mirror ? 'will be rebuilt' : 'is no longer usable'}, because ${alteredText}`
    : exclusionText(follower, 'diverged');
  await changeVolumes(context, call, [volume], {
    change(stored) {
      if (stored.epoch !== volume.epoch) return stored;
      if (stored.mirror === undefined) return isAltered ? withoutRetired(stored, id) : stored;

      const mirror = isAltered
        ? withoutFollower(stored.mirror, id)
        : mirrorAfterExclusion(stored.mirror, { follower: id, history: 'diverged' }, context.clock.now());
      return { ...stored, mirror };
    },
    line: { type: 'volume.changed', message },
  });
  return true;
}

/** An altered follower can never be sealed, and would block the manual options, so a failed seal checks for one. */
export async function awaitSeal(
  context: ApiContext,
  call: Call,
  volume: Volume,
  sealing: Promise<unknown>,
): Promise<void> {
  await sealing.catch(async (error: unknown) => {
    const { retired } = volume.mirror ?? volume.fallback ?? {};
    for (const follower of [...(volume.mirror?.followers ?? []), ...(retired ? [retired] : [])]) {
      const status = await askFollower(context, volume, follower, { state: 'stopped' }, call.signal);
      await excludeFollower(context, call, volume, follower, { isAltered: status?.isAltered });
    }
    throw error;
  });
}
