/** The primary's side of a mirror's safety rules: when commits wait for a follower, and when clients are let in. */
import type { Mirror } from '../../../model/volume-mirror.ts';

/** A follower that reconnects within this time stays paired. */
export const reconnectMs = 2_000;
/** How long clients are blocked for a follower that is connected but has not caught up. */
const catchUpMs = 10_000;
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
  /** Every commit after this position waits for the follower. Valid until the server restarts or `awaited` changes. */
  readonly proof: number | undefined;
  readonly streams: readonly ReplicationStream[];
  /** The server's settings keep commits durable and synchronous. */
  readonly isSafe: boolean;
  /** This host's view of the record, which may be outdated. */
  readonly mirror: Pick<Mirror, 'term' | 'pairedWith' | 'followers' | 'isInDoubt'> | undefined;
}

export type PrimaryStep =
  | { readonly kind: 'none' | 'open' | 'close' }
  /** Stops waiting, but only after a quorum has granted this very request. */
  | { readonly kind: 'unpair' }
  | { readonly kind: 'await' | 'prove'; readonly follower: string }
  | { readonly kind: 'pair'; readonly follower: string; readonly term: number };

export function nextPrimaryStep(view: PrimaryView): PrimaryStep {
  const { awaited, isGateOpen, closedForMs, proof, streams, isSafe, mirror } = view;
  const eligible = isSafe && mirror?.isInDoubt !== true ? (mirror?.followers ?? []).map(({ id }) => id) : [];
  const best = eligible.findLast((id) =>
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
  if (proof === undefined) return { kind: 'prove', follower: awaited };

  const isInSync = stream.isSynchronous && stream.replayed >= proof;
  if (!isInSync) return { kind: isGateOpen || closedForMs < catchUpMs ? 'none' : 'unpair' };
  if (!isGateOpen) return { kind: 'open' };
  if (mirror.pairedWith !== awaited) return { kind: 'pair', follower: awaited, term: mirror.term };

  const hasSuccessor = best !== awaited && best === eligible.at(-1);
  return { kind: hasSuccessor ? 'unpair' : 'none' };
}

/** How much log to retain for followers. It is a fraction of the free space, so an absent one cannot fill the disk. */
export function retainedLogMb(isPaired: boolean, volumeBytes: number, freeBytes: number): number {
  const wantedMb = isPaired ? 128 : Math.max(1_024, volumeBytes / 4 / 2 ** 20);
  const mb = Math.min(wantedMb, freeBytes / 8 / 2 ** 20);
  return mb < 16 ? 0 : 2 ** Math.floor(Math.log2(mb));
}
