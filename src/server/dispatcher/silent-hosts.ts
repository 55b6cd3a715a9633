/**
 * Revokes a cell's lease early when its host is down. The full TTL allows for an agent that restarts or stalls, but
 * there is no point in waiting if the host's kernel does not respond to its neighbours either.
 */
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import type { Bbs } from '../../store/bbs.ts';
import type { Replica } from '../../store/replica.ts';

const lookEveryMs = 100;

interface SilentHostsOptions {
  readonly bbs: Bbs;
  readonly replica: Replica;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** The cells whose hosts are not responding to their neighbours. */
  silent(): ReadonlySet<CellId>;
}

/** Returns a function to call whenever the set of unresponsive hosts may have changed. */
export function endLeasesOfSilentHosts(options: SilentHostsOptions): () => void {
  const { bbs, replica, clock, log, signal, silent } = options;
  const watched = new Set<CellId>();
  const leaseOf = (cellId: CellId): string | undefined =>
    silent().has(cellId) ? replica.state.cells.get(cellId)?.value.leaseId : undefined;

  async function watch(cellId: CellId): Promise<void> {
    watched.add(cellId);
    const dueAt = clock.monotonic() + defaults.silentHostMs;
    for (let leaseId = leaseOf(cellId); leaseId !== undefined; leaseId = leaseOf(cellId)) {
      try {
        // Check the lease's age in the store, because the cell may still be renewing it through another server.
        const ageMs = clock.monotonic() < dueAt ? 0 : await bbs.leaseAgeMs(leaseId, { signal });
        if (ageMs >= defaults.silentHostMs && leaseOf(cellId) === leaseId) {
          await bbs.revokeLease(leaseId, { signal });
          log.info('cell.lease_ended_early', { cell: cellId, ageMs });
        }
      } catch (error) {
        log.debug('cell.lease_unknown', { cell: cellId, reason: messageOf(error) });
      }
      if (!(await pause(clock, lookEveryMs, signal))) break;
    }
    watched.delete(cellId);
  }

  return () => {
    for (const cellId of silent()) if (!watched.has(cellId)) void watch(cellId);
  };
}
