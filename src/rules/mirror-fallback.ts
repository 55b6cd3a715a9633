/** How a database's record changes between a mirror and periodic copies. */

import type { Volume } from '../model/volume.ts';
import { allowsMirror, disarmed, type FailoverSetting, isLossless } from '../model/volume-failover.ts';
import { newMirror, withFollowersRetired } from '../model/volume-mirror.ts';

export const allowsFallback = (setting: FailoverSetting | undefined): boolean =>
  setting !== undefined && allowsMirror(setting) && !isLossless(setting);

/** Unpairs the mirror in the same write that enables the copies. Returns the same object if it must keep its mirror. */
export function withFallback(volume: Volume, reason: string, now: number): Volume {
  const { failover, mirror, fallback, epoch } = volume;
  if (failover === undefined || !allowsFallback(failover) || fallback !== undefined) return volume;
  if (mirror === undefined) return { ...volume, fallback: { reason } };
  if (mirror.mayFallBack !== true || mirror.isInDoubt === true) return volume;

  // The record has room for one retired follower, so an earlier last copy is released first.
  if (mirror.retired?.isLastCopy && mirror.followers.length > 0) return volume;

  const { retired, database } = withFollowersRetired(mirror, now);
  return {
    ...volume,
    failover: disarmed(failover),
    mirror: undefined,
    fallback: { reason, retired, outage: mirror.outage, mirroredEpoch: (retired ?? database) && epoch },
  };
}

/** Ends the pair. The standby copy stays available for a manual failover until the new mirror is in sync. */
export function withMirror(volume: Volume): Volume {
  const { failover, mirror, fallback } = volume;
  if (failover === undefined || !allowsMirror(failover) || mirror !== undefined) return volume;

  // The follower's database lets the leader notice that the primary now runs another one.
  const { retired } = fallback ?? {};
  const next = { ...newMirror, ...(retired && { retired, database: retired.database }) };
  return { ...volume, failover: disarmed(failover), mirror: next, fallback: undefined };
}

/** Applies a confirmed plan. The leader makes the fallback itself, once it has seen the cause. */
export function withConfirmedPlan(volume: Volume, returnsToMirror: boolean): Volume {
  const { mirror, failover } = volume;
  if (returnsToMirror && mirror === undefined) return withMirror(volume);
  if (mirror === undefined || mirror.mayFallBack || !allowsFallback(failover)) return volume;
  return { ...volume, mirror: { ...mirror, mayFallBack: true } };
}

/**
 * Gives up the last follower once a newer copy is verified and paired.
 * @param isInPrimary whether the primary still has that follower's history. Undefined if that is unknown
 */
export function withRetiredSettled(volume: Volume, isInPrimary: boolean | undefined): Volume {
  const { fallback, failover, sets } = volume;
  const retired = fallback?.retired;
  if (!fallback || !retired || retired.isLastCopy || isInPrimary === undefined) return volume;
  if (!isInPrimary)
    return { ...volume, fallback: { ...fallback, retired: { ...retired, isLastCopy: true } } };

  const hasNewerCopy = sets.some(
    ({ kind, at, damage }) => kind === 'standby' && !damage && at >= (retired.syncedUntil ?? 0),
  );
  return hasNewerCopy && failover?.pair && failover.isReady ? withoutRetired(volume, retired.id) : volume;
}

export function withoutRetired(volume: Volume, id: string): Volume {
  const { mirror, fallback } = volume;
  if (mirror?.retired?.id === id) return { ...volume, mirror: { ...mirror, retired: undefined } };
  return fallback?.retired?.id === id ? { ...volume, fallback: { ...fallback, retired: undefined } } : volume;
}
