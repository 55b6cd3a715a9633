/** The primary's side of a mirror's safety rules: when commits wait for a follower, and when clients are let in. */
import type { Exclusion } from '../../../api/mirror/protocol.ts';
import type { Mirror } from '../../../model/volume-mirror.ts';

/** A follower that reconnects within this time stays paired. */
export const reconnectMs = 2_000;
/** How long clients are blocked for a follower that is connected but has not caught up. */
const catchUpMs = 10_000;
/** How long commits wait for a follower that is connected, but gets no closer to being in sync. */
export const stalledMaxMs = 60_000;
/** Commits start waiting for a follower once it has flushed all but this much. Its replay may stay further behind. */
const nearBytes = 16 * 2 ** 20;

export interface ReplicationStream {
  readonly id: string;
  readonly isStreaming: boolean;
  readonly isSynchronous: boolean;
  readonly replayed: number;
  readonly unflushedBytes: number;
}

export interface PrimaryView {
  /** The follower that the server is configured to wait for. */
  readonly awaited: string | undefined;
  readonly isGateOpen: boolean;
  readonly closedForMs: number;
  /** How long neither the proof nor the awaited follower's replay has made progress. */
  readonly stalledForMs: number;
  /** Every commit after this position waits for the follower. Valid until the server restarts or `awaited` changes. */
  readonly proof: number | undefined;
  readonly streams: readonly ReplicationStream[];
  /** The server's settings keep commits durable and synchronous. */
  readonly isSafe: boolean;
  /** A server could start with the configuration files. */
  readonly isConfigValid: boolean;
  /** The followers that are not known to share the server's history. */
  readonly excluded: readonly Exclusion[];
  /** This host's view of the record, which may be outdated. */
  readonly mirror: Pick<Mirror, 'term' | 'pairedWith' | 'followers' | 'isInDoubt'> | undefined;
}

export type PrimaryStep =
  | { readonly kind: 'none' | 'open' | 'close' }
  /** Stops waiting, but only after a quorum has granted this very request. */
  | { readonly kind: 'unpair' }
  | { readonly kind: 'reset'; readonly excluded: Exclusion }
  | { readonly kind: 'await' | 'prove'; readonly follower: string }
  | { readonly kind: 'pair'; readonly follower: string; readonly term: number };

export function nextPrimaryStep(view: PrimaryView): PrimaryStep {
  const { awaited, isGateOpen, isSafe, mirror } = view;
  const listed = (mirror?.followers ?? []).map(({ id }) => id);
  const excluded = view.excluded.filter(({ follower }) => listed.includes(follower));

  // PostgreSQL would confirm commits against this follower's position, although it never receives them.
  const ofAwaited = excluded.find(({ follower }) => follower === awaited);
  if (ofAwaited !== undefined) return isGateOpen ? { kind: 'close' } : { kind: 'reset', excluded: ofAwaited };

  const related = listed.filter((id) => excluded.every(({ follower }) => follower !== id));
  const step = nextPairingStep(view, isSafe && mirror?.isInDoubt !== true ? related : []);
  return step.kind === 'none' && excluded[0] ? { kind: 'reset', excluded: excluded[0] } : step;
}

function nextPairingStep(view: PrimaryView, eligible: readonly string[]): PrimaryStep {
  const { awaited, isGateOpen, closedForMs, stalledForMs, proof, streams, isConfigValid, mirror } = view;
  const best = eligible.findLast(
    (id) =>
      isConfigValid &&
      streams.some((one) => one.id === id && one.isStreaming && one.unflushedBytes < nearBytes),
  );

  if (awaited === undefined) {
    if (!isGateOpen) return { kind: 'open' };
    return best === undefined ? { kind: 'none' } : { kind: 'await', follower: best };
  }

  const stream = streams.find(({ id }) => id === awaited);
  if (stream === undefined && isGateOpen) return { kind: 'close' };
  if (mirror === undefined || !eligible.includes(awaited)) return { kind: 'unpair' };
  if (stream === undefined) return { kind: closedForMs < reconnectMs ? 'none' : 'unpair' };

  const isInSync = proof !== undefined && stream.isSynchronous && stream.replayed >= proof;
  const isOverdue = isGateOpen ? stalledForMs >= stalledMaxMs : closedForMs >= catchUpMs;
  if (!isInSync && isOverdue) return { kind: 'unpair' };
  if (proof === undefined) return { kind: 'prove', follower: awaited };
  if (!isInSync) return { kind: 'none' };
  if (!isGateOpen) return { kind: 'open' };
  if (mirror.pairedWith !== awaited) return { kind: 'pair', follower: awaited, term: mirror.term };

  const hasSuccessor = best !== awaited && best === eligible.at(-1);
  return { kind: hasSuccessor ? 'unpair' : 'none' };
}
