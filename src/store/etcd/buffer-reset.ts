/**
 * etcd 3.4 copies its buffer of recent writes for every extension of a lease, and large writes leave that buffer large.
 * With 1,250 cells, an idle etcd then needs five times as much CPU time. It drops the buffer only after a write
 * that has no record, such as a new lease. So the server asks for a short lease after large writes.
 */
import type { Clock, Timer } from '../../base/clock.ts';

/** The buffer begins with room for about twice as many records. */
const largeCount = 250;
const quietMs = 1_000;

export interface BufferReset {
  /** A write of so many mutations has ended. */
  wrote(count: number): void;
  close(): void;
}

/** @param grantLease its failure is ignored, because etcd then only uses more CPU time */
export function bufferReset(clock: Pick<Clock, 'after'>, grantLease: () => Promise<unknown>): BufferReset {
  let timer: Timer | undefined;
  let isClosed = false;
  return {
    wrote(count) {
      if (count < largeCount || isClosed) return;
      timer?.cancel();
      timer = clock.after(quietMs, () => void grantLease().catch(() => undefined));
    },
    close() {
      isClosed = true;
      timer?.cancel();
    },
  };
}
