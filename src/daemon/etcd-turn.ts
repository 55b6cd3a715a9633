/**
 * Restarts etcd on one server at a time to preserve quorum. The lock is a leased record, which expires if its server
 * dies.
 */
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Bbs } from '../store/bbs.ts';
import { etcdTurnKey } from '../store/core/keys.ts';
import { mayRestart } from './core/etcd-trust.ts';

/** The number of voting members, and how many are responding, including this one. */
export interface Voters {
  readonly all: number;
  readonly answering: number;
}

interface Turn {
  readonly server: string;
  readonly bbs: Bbs;
  readonly log: Log;
}

/** The lock's TTL. Longer than a restart, and the most that others wait if its holder dies. */
const turnMs = 60_000;

/** Throws `Busy` if another server holds the lock, and `Unavailable` if too few members are responding. */
export async function runInTurn(
  { server, bbs, log }: Turn,
  voters: (signal: AbortSignal) => Promise<Voters>,
  signal: AbortSignal,
  work: () => Promise<void>,
): Promise<void> {
  const { all, answering } = await voters(signal);
  if (!mayRestart(all, answering)) {
    throw new SkepError(
      'Unavailable',
      `cannot restart etcd safely: only ${answering} of ${all} members are responding`,
    );
  }
  const leaseId = await bbs.grantLease(turnMs, { signal });
  try {
    const compare = [{ key: etcdTurnKey, revision: 0 }];
    const puts = [{ key: etcdTurnKey, value: server, leaseId }];
    const [outcome] = await bbs.commit([{ compare, puts }], { signal });
    if (outcome?.committed !== true)
      throw new SkepError('Busy', 'etcd is currently restarting on another server');
    await work();
  } finally {
    // If this fails, the lease expires within a minute.
    await bbs.revokeLease(leaseId, { signal }).catch((error: unknown) => {
      if (!signal.aborted) log.info('trust.turn_not_ended', { reason: messageOf(error) });
    });
  }
}
