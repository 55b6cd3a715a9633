/**
 * Decides which revoked certificates this server's etcd must reject, and when it may restart. etcd reads the revocation
 * list only at startup.
 */
import type { Revocation } from '../../model/auth.ts';
import type { Millis } from '../../model/ids.ts';
import { majorityOf, type QuorumChange } from '../../model/quorum.ts';

/**
 * Whether one member can restart safely. With one or two voters, a restart always breaks quorum, so all must be
 * responding first.
 * @param all the number of voting members
 * @param answering how many are responding, including this server's
 */
export function mayRestart(all: number, answering: number): boolean {
  if (all <= 2) return answering === all;
  return answering - 1 >= majorityOf(all);
}

/**
 * Grace period for a departing server to leave before it is rejected. Without it, the server could not transfer
 * leadership, and a two-server cluster could not write. It is short, because the revoked certificate can still write to
 * the store.
 */
export const leavesFirstMs = 10_000;

export interface RefusalInput {
  readonly revoked: Iterable<Revocation>;
  /** The server that is being added or removed now. */
  readonly change: QuorumChange | undefined;
  /** This server's own certificate serial. Rejecting it would lock this server out. */
  readonly own: string;
  /** Serials that are already rejected. */
  readonly known: readonly string[];
  /** When a revocation started waiting, by this server's clock. */
  readonly waitsSince: Millis | undefined;
  readonly now: Millis;
}

export interface Refusals {
  /** Serials to add to the revocation list. */
  readonly more: readonly string[];
  /** True if other revocations are waiting for their server to be removed. */
  readonly isWaiting: boolean;
}

/** Serials stay on the list forever: there are few, and removing one would require an etcd restart. */
export function refusalsDue({ revoked, change, own, known, waitsSince, now }: RefusalInput): Refusals {
  const leaving = change?.kind === 'remove' ? change.server : undefined;
  const isPatient = waitsSince === undefined || now - waitsSince < leavesFirstMs;
  const more: string[] = [];
  let isWaiting = false;
  for (const { name, storeSerial, cellUntil } of revoked) {
    if (storeSerial === undefined || storeSerial === own || known.includes(storeSerial)) continue;
    // A removed server must learn of its removal from the other etcd members, and its replacement may be joining.
    if (isPatient && (name === leaving || cellUntil !== undefined)) isWaiting = true;
    else more.push(storeSerial);
  }
  return { more, isWaiting };
}
