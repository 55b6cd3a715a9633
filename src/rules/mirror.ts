/** The store's side of a mirror's safety rules. None of them depends on a clock. */

import type { Exclusion, MirrorRequest, PrimaryProbe, WalPosition } from '../api/mirror/protocol.ts';
import type { Mirror } from '../model/volume-mirror.ts';
import {
  asUnpaired,
  withFollowersRetired,
  withLastCopyKept,
  withoutFollower,
} from '../model/volume-mirror.ts';

/** Returns undefined if the request is refused. The caller has checked that it comes from the current primary. */
export function mirrorAfterRequest(mirror: Mirror, request: MirrorRequest, now: number): Mirror | undefined {
  if (mirror.isInDoubt === true) return undefined;

  // The term rises even if nothing else changes, because an earlier `pair` may still be in transit.
  const next = { ...mirror, term: mirror.term + 1 };
  switch (request.kind) {
    case 'start':
      return next;
    case 'reset':
      return request.excluded
        ? mirrorAfterExclusion(mirror, request.excluded, now)
        : withFollowersRetired(mirror, now);
    case 'unpair':
      return asUnpaired(next, now);
    case 'pair': {
      const isCurrent =
        request.term === mirror.term && mirror.followers.some(({ id }) => id === request.follower);
      const followers = mirror.followers.map((one) =>
        one.id === request.follower ? { ...one, syncedUntil: now } : one,
      );
      const retired = mirror.retired?.isLastCopy ? mirror.retired : undefined;
      return isCurrent ? { ...next, followers, retired, pairedWith: request.follower } : undefined;
    }
  }
}

/** Keeps an excluded follower if it may be the only copy of some commits. */
export function mirrorAfterExclusion(mirror: Mirror, { follower, history }: Exclusion, now: number): Mirror {
  if (follower === mirror.pairedWith) return withLastCopyKept(mirror, now);

  const listed = mirror.followers.find(({ id }) => id === follower);
  if (listed === undefined) return mirror;
  if (listed.syncedUntil === undefined || mirror.pairedWith !== undefined)
    return withoutFollower(mirror, follower);
  return history === 'diverged' ? withLastCopyKept(mirror, now) : withFollowersRetired(mirror, now);
}

/** Whether a follower that has been sealed may become the active copy. */
export const mayPromote = (mirror: Mirror | undefined, sealed: string): boolean =>
  mirror?.pairedWith === sealed;

/**
 * Whether the previous primary's data can follow the new one without a clone.
 * @param shutdown its last checkpoint, if it shut down cleanly
 * @param fork where the new primary's timeline begins
 */
export const mayRejoin = (shutdown: WalPosition, fork: WalPosition): boolean =>
  shutdown !== null && shutdown.timeline === fork?.timeline && shutdown.lsn < fork.lsn;

/** How long a database may be unreachable while its host's kernel, or its agent too, still responds. */
export const databaseSilenceMs = { agentDown: 20_000, agentUp: 60_000 } as const;

/** A failover is safe at any time, so this only avoids needless ones. */
export function isPrimaryLost(probe: PrimaryProbe, isAgentUp: boolean, silentMs: number): boolean {
  if (probe === 'database') return false;
  if (isAgentUp) return silentMs >= databaseSilenceMs.agentUp;
  return probe === 'nothing' || silentMs >= databaseSilenceMs.agentDown;
}
