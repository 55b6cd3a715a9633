/** Copies a directory and compares checksums. Files that stay unchanged are copied and read before the downtime. */
import { mkdir } from 'node:fs/promises';
import { DiskCopy } from '../../agent/host/disk-copy.ts';
import { rsyncCopier } from '../../agent/host/rsync-copier.ts';
import type { Listed, Prover } from '../../agent/volumes/copier.ts';
import { systemClock } from '../../base/node/system-clock.ts';
import { refusal } from '../core/pool-plan.ts';

const copier = rsyncCopier(systemClock);

interface Side {
  readonly path: string;
  readonly prover: Prover;
  listed?: Listed;
}

export interface VerifiedCopy {
  catchUp(): Promise<void>;
  /** Call it once nothing writes to the source. Throws unless the flushed copy is identical. */
  finish(): Promise<void>;
}

/** @param to may contain an interrupted copy */
export async function beginCopy(from: string, to: string, signal: AbortSignal): Promise<VerifiedCopy> {
  await mkdir(to, { recursive: true, mode: 0o700 });
  const copy = new DiskCopy(systemClock, from, to, false);
  const sides: Side[] = await Promise.all(
    [from, to].map(async (path) => ({ path, prover: await copier.prover(path, path, true) })),
  );

  async function scan(side: Side, isLive: boolean) {
    const settledAt = await copier.flush(side.path, signal);
    side.listed = await copier.list(side.path, { before: side.listed, isLive }, signal);
    return { listing: side.listed.listing, settledAt };
  }

  async function prove(side: Side): Promise<string> {
    const { listing, settledAt } = await scan(side, false);
    return (await side.prover.prove(listing, settledAt, signal)).text;
  }

  return {
    async catchUp() {
      await copy.catchUp(signal);
      for (const side of sides) {
        const { listing, settledAt } = await scan(side, true);
        await side.prover.read(listing, { settledAt, isLive: true }, signal);
      }
    },

    async finish() {
      await copy.finish([], signal);
      const [original, copied] = await Promise.all(sides.map(prove));
      if (original !== copied)
        throw refusal(
          `the copy of ${from} differs from the original, so the volumes were not moved`,
          'check whether a process on the host is writing to it, then run the same command again',
        );
    },
  };
}
