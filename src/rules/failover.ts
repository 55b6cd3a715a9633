/**
 * The safety rules of automatic failover. Every time is read from one host's monotonic clock, and only durations cross
 * hosts. See docs/internals/failover.md.
 */

import { type PairVerdict, type StandbyVerdict } from '../api/failover/verdicts.ts';
import type { Volume } from '../model/volume.ts';
import type { Failover, FailoverPair } from '../model/volume-failover.ts';

export const renewEveryMs = 2_000;
/**
 * How long a permit lasts, measured from when the home sent its request so that a delayed response cannot extend it.
 */
export const permitMs = 30_000;
/** An agent that restarts or stalls gets this many attempts before it fences. */
const attemptsBeforeFencing = 10;
/** How long the home must be silent. The time beyond `permitMs` is its margin for closing the fence. */
export const failoverDelayMs = 60_000;
/** How long a host that announced its shutdown has to come back. */
export const rebootDelayMs = 15 * 60_000;
/** The part of the loss limit that is set aside for detecting a failure and fencing the host. */
const reactionMs = failoverDelayMs + 30_000;

/** Leaves time for a slow sync, and for retrying one that fails. */
export const syncIntervalMs = (maxLossMs: number): number => Math.floor((maxLossMs - reactionMs) / 3);

// Rules for the volume's home host.

export interface Permit {
  readonly until: number;
  /** Renewals attempted since the last one that was granted. */
  readonly attempts: number;
  readonly isFenced: boolean;
}

export const permitAtStart = (wasFenced: boolean): Permit => ({
  until: -Infinity,
  attempts: 0,
  isFenced: wasFenced,
});

export const permitAfterAttempt = ({ until, attempts, isFenced }: Permit, now: number): Permit => ({
  until,
  attempts: Math.min(attempts + 1, attemptsBeforeFencing),
  isFenced: isFenced || (now >= until && attempts >= attemptsBeforeFencing),
});

export function permitAfterGrant(permit: Permit, sentAt: number, now: number): Permit {
  const until = sentAt + permitMs;
  if (until <= Math.max(now, permit.until)) return permit;

  const attempts = Math.min(permit.attempts, Math.floor((now - sentAt) / renewEveryMs));
  return { until, attempts, isFenced: false };
}

/** Running containers get a grace period after an agent starts, but new ones do not. */
export const mayStart = ({ until }: Permit, now: number): boolean => now < until;

// Rules for the standby host.

/** How long the home has been cut off during one attempt. It outlasts leaders and agent restarts. */
interface Outage {
  readonly attempt: string;
  /** The observed silence, as of `at`. */
  readonly silentMs: number;
  readonly at: number;
}

export interface Watch {
  /** The last grant, or the agent's start, since an earlier agent may have granted a permit just before. */
  readonly grantedAt: number;
  /** The home has confirmed that it saved this pair and enforces its permit. */
  readonly isAcknowledged: boolean;
  readonly isHomeRebooting: boolean;
  readonly hasConsented: boolean;
  readonly outage?: Outage | undefined;
}

export type SavedWatch = Pick<Watch, 'isAcknowledged' | 'isHomeRebooting' | 'outage'>;

/** Short outages are not saved, because a saved one delays the home's next permit. */
export const watchToSave = ({ isAcknowledged, isHomeRebooting, outage }: Watch): SavedWatch => ({
  isAcknowledged,
  isHomeRebooting,
  outage: outage !== undefined && outage.silentMs >= probeGapMaxMs ? outage : undefined,
});

export const watchAtStart = (hasConsented: boolean, now: number, saved?: SavedWatch): Watch => ({
  grantedAt: now,
  isAcknowledged: saved?.isAcknowledged ?? false,
  isHomeRebooting: saved?.isHomeRebooting ?? false,
  hasConsented,
  outage: saved?.outage,
});

/** A grant ends an outage and acknowledges a reboot notice. The next agent must know both, so they are saved first. */
export const maySendGrant = (saved: SavedWatch | undefined, isRebooting: boolean): boolean =>
  saved?.outage === undefined && (!isRebooting || saved?.isHomeRebooting === true);

/** Returns undefined if the home's request is refused. */
export function watchAfterRequest(
  watch: Watch,
  { isArmed, isRebooting }: { readonly isArmed: boolean; readonly isRebooting: boolean },
  now: number,
): Watch | undefined {
  if (watch.hasConsented) return undefined;

  const isAcknowledged = watch.isAcknowledged || isArmed;
  return { ...watch, grantedAt: now, isAcknowledged, isHomeRebooting: isRebooting, outage: undefined };
}

/** Counts a round of probes that got no response. A 0.4.0 leader does not name its attempt. */
export function watchAfterSilence(watch: Watch, attempt: string | undefined, now: number): Watch {
  const { outage } = watch;
  if (attempt === undefined) return { ...watch, outage: undefined };
  if (outage?.attempt !== attempt) return { ...watch, outage: { attempt, silentMs: 0, at: now } };
  if (outage.silentMs >= failoverDelayMs) return watch;

  const silentMs = silenceAfterProbe(outage.silentMs, false, now - outage.at);
  return { ...watch, outage: { attempt, silentMs, at: now } };
}

/** A fenced home stays fenced until it gets a permit, so from then on, time counts even if nobody probes it. */
const fencedOutageMs = ({ outage }: Watch, now: number): number =>
  outage !== undefined && outage.silentMs >= failoverDelayMs ? outage.silentMs + now - outage.at : 0;

export interface CopyFacts {
  /** The copy's age, measured from the start of its sync. Undefined if it arrived before the host last booted. */
  readonly ageMs: number | undefined;
  readonly maxLossMs: number;
}

/** Whether the volume would fail over if its home failed now. */
export function readiness(watch: Watch, { ageMs, maxLossMs }: CopyFacts, now: number): StandbyVerdict {
  if (watch.hasConsented) return 'consented';
  if (ageMs === undefined) return 'unknown-age';
  if (!watch.isAcknowledged || now - watch.grantedAt >= permitMs) return 'unpaired';
  return ageMs + reactionMs <= maxLossMs ? 'ready' : 'too-old';
}

/**
 * Whether the standby host may take over now.
 * @param silentMs how long the current leader has seen the servers refuse permits, with no response from the home's kernel
 */
export function standbyConsent(watch: Watch, copy: CopyFacts, silentMs: number, now: number): StandbyVerdict {
  if (copy.ageMs === undefined) return 'unknown-age';
  if (!watch.isAcknowledged) return 'unpaired';

  const cutOffMs = Math.min(silentMs, now - watch.grantedAt);
  const outageMs = Math.max(cutOffMs, fencedOutageMs(watch, now));
  if (watch.isHomeRebooting && outageMs < rebootDelayMs) return 'rebooting';
  if (cutOffMs < failoverDelayMs) {
    // Do not report `waiting` if the copy will be too old by the end of the delay.
    const leftMs = failoverDelayMs - Math.max(outageMs, watch.outage?.silentMs ?? 0);
    return copy.ageMs + leftMs <= copy.maxLossMs ? 'waiting' : 'too-old';
  }

  const fencedForMs = outageMs - failoverDelayMs;
  return copy.ageMs - fencedForMs <= copy.maxLossMs ? 'ready' : 'too-old';
}

// Rules for the servers.

/** A host that runs this long without its agent was not shutting down, and has nothing left to fence its containers. */
export const agentlessMaxMs = 120_000;

/** A gap between probes counts only up to this long, since the home may have been reachable during it. */
const probeGapMaxMs = 10_000;

export const silenceAfterProbe = (silentMs: number, isHomeUp: boolean, sinceLastMs: number): number =>
  isHomeUp ? 0 : silentMs + Math.min(sinceLastMs, probeGapMaxMs);

/**
 * Returns the store's verdict on one of a host's pairs.
 * @param isInDoubt the store was restored, and may have lost the record of this pair's failover
 */
export function pairVerdict(
  pair: Pick<FailoverPair, 'id' | 'epoch' | 'data'>,
  volume: Pick<Volume, 'epoch' | 'data' | 'failover'> | undefined,
  isInDoubt: boolean,
): PairVerdict {
  if (volume !== undefined && volume.epoch > pair.epoch && volume.data !== pair.data) return 'replaced';
  if (isInDoubt) return 'wait';
  if (volume?.failover?.pair?.id !== pair.id) return 'released';
  return volume.failover.attempt === undefined ? 'granted' : 'wait';
}

/** The switch may reach the store late, after the home has returned or the limit has changed. */
export const maySwitch = (stored: Failover | undefined, decided: Failover | undefined): boolean =>
  stored?.attempt !== undefined &&
  stored.attempt === decided?.attempt &&
  stored.pair?.id === decided.pair?.id &&
  stored.maxLossMs === decided.maxLossMs;

/** A group switches as a whole, so a decision is void once a volume has joined or left. */
export const isSameGroup = (
  stored: readonly Pick<Volume, 'id'>[],
  decided: readonly Pick<Volume, 'id'>[],
): boolean =>
  stored.length === decided.length && stored.every(({ id }) => decided.some((one) => one.id === id));
