/** Copies a host directory into a volume in passes, and compares the checksums of both sides at the end. */

import { dirname } from 'node:path';
import { allEnded } from '../../base/all-ended.ts';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Listed } from '../volumes/copier.ts';
import type { DirectoryImport } from '../volumes/directories.ts';
import { DiskCopy } from './disk-copy.ts';
import { rsyncCopier } from './rsync-copier.ts';

/** @param to an empty directory, or one with an interrupted copy */
export async function directoryImport(clock: Clock, from: string, to: string): Promise<DirectoryImport> {
  const copy = new DiskCopy(clock, from, to, false);
  const [source, target] = await Promise.all([
    checksumsOf(clock, from, dirname(to)),
    checksumsOf(clock, to, dirname(to)),
  ]);

  return {
    async catchUp(signal) {
      await copy.catchUp(signal);
      await allEnded([source.readAhead(signal), target.readAhead(signal)]);
    },
    async finish(signal) {
      await copy.finish([], signal);

      const [expected, actual] = await allEnded([source.prove(signal), target.prove(signal)]);
      if (expected !== actual)
        throw new SkepError('ResourceConflict', `the copy of ${from} differs from the original`, {
          hint: 'stop any process on the host that writes to the directory, and try again',
        });
    },
  };
}

async function checksumsOf(clock: Clock, path: string, setDirectory: string) {
  const copier = rsyncCopier(clock);
  const prover = await copier.prover(path, setDirectory, true);
  let before: Listed | undefined;
  let settledAt = 0;

  return {
    /** Hashes the files that have stopped changing, so that `prove` reads only the rest during the downtime. */
    async readAhead(signal: AbortSignal): Promise<void> {
      settledAt = await copier.flush(path, signal);
      before = await copier.list(path, { before, isLive: true }, signal);
      await prover.read(before.listing, { settledAt, isLive: true }, signal);
    },
    async prove(signal: AbortSignal): Promise<string> {
      const { listing } = await copier.list(path, { before }, signal);
      return (await prover.prove(listing, settledAt, signal)).text;
    },
  };
}
