/**
 * etcd 3.4 copies its write buffer on every lease renewal, and large writes leave the buffer large. With 1,250 cells,
 * an idle etcd then uses five times the CPU. Only a write without a record resets the buffer, so the server requests a
 * short lease after large writes.
 */
import type { Clock, Timer } from '../../base/clock.ts';

/** About half the buffer's initial capacity. */
const largeCount = 250;
const quietMs = 1_000;

export interface BufferReset {
  /** Reports a completed write of `count` mutations. */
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
