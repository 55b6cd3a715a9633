/**
 * Restarts the etcd of one server at a time, so that the cluster keeps its majority. The turn is a record with a lease,
 * which ends by itself when its server dies.
 */
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import type { Bbs } from '../store/bbs.ts';
import { etcdTurnKey } from '../store/core/keys.ts';
import { mayRestart } from './core/etcd-trust.ts';

/** How many members have a vote, and how many of them answer, this one included. */
export interface Voters {
  readonly all: number;
  readonly answering: number;
}

interface Turn {
  readonly server: string;
  readonly bbs: Bbs;
  readonly log: Log;
}

/** Longer than a restart takes. If the server dies during its turn, the others wait no longer than this. */
const turnMs = 60_000;

/** Throws `Busy` while another server has its turn, and `Unavailable` when too few others answer. */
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
    // If this fails, the lease ends the turn a minute later.
    await bbs.revokeLease(leaseId, { signal }).catch((error: unknown) => {
      if (!signal.aborted) log.info('trust.turn_not_ended', { reason: messageOf(error) });
    });
  }
}
