/** Builds copy proofs for a directory on disk. See core/copy-proof.ts for their contents. */
import { readFile } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { Prover } from '../volumes/copier.ts';
import { Digests, type UnreadFile } from '../volumes/core/copy-proof.ts';
import type { Listing } from '../volumes/core/listing.ts';
import { NumberTable } from '../volumes/core/number-table.ts';
import { eachDirectory } from '../volumes/each-directory.ts';
import { digestFiles } from './digest-files.ts';
import { mountIdOf } from './mount-id.ts';
import { digestsFile, trustDigests } from './saved-digests.ts';
import { directoryIdentity } from './stray-writes.ts';

export const directoryProver =
  (clock: Clock) =>
  async (path: string, setDirectory: string, isAnew: boolean): Promise<Prover & Pick<Digests, 'hashOf'>> => {
    const [mountId, identity] = [await mountIdOf(path), await directoryIdentity(path)];
    const saved = isAnew ? undefined : await readFile(digestsFile(setDirectory)).catch(() => undefined);
    const digests = new Digests(new NumberTable(saved));
    let memory: NumberTable | undefined;

    const prepare = async (listing: Listing, signal: AbortSignal): Promise<void> => {
      for await (const directory of eachDirectory(listing, clock, signal)) digests.prepare(directory);
    };

    const read: Prover['read'] = async (files, options, signal) => {
      const { clones, isLive } = options;
      async function* unread(): AsyncGenerator<Iterable<UnreadFile>> {
        for await (const directory of eachDirectory(files, clock, signal))
          yield digests.unread(directory, options);
      }
      const from = { directory: clones ?? path, hasSameInodes: clones === undefined };
      await digestFiles(from, unread(), { clock, signal }, (one, digest) => {
        if (digest !== undefined) one.add(digest);
        else if (!isLive) throw changed(one.path);
      });
      if (isLive) await prepare(files, signal);
    };

    return {
      wasThere: (since, name, inode) => digests.wasThere(since, name, inode),
      sample: (listings) => digests.sample(listings),
      findMismatch: (listing, samples) => digests.findMismatch(listing, samples),
      hashOf: (file) => digests.hashOf(file),
      read,
      async isUnchanged(listing, signal) {
        if (digests.hasVersion) await prepare(listing, signal);
        return digests.isUnchanged(listing);
      },
      async prove(listing, settledAt, signal) {
        if ((await mountIdOf(path)) !== mountId || (await directoryIdentity(path)) !== identity)
          throw new SkepError('ResourceConflict', `${path} was replaced or remounted during the copy`);
        await read(listing, { settledAt, isLive: false }, signal);
        await prepare(listing, signal);
        const proof = digests.prove(listing);
        if (proof === undefined) throw new SkepError('Internal', `a file in ${path} was not read`);
        memory = digests.memory(listing, settledAt);
        return proof;
      },
      async remember() {
        if (memory === undefined) return;
        try {
          await writeDurably(digestsFile(setDirectory), memory.bytes);
          if (saved === undefined) await trustDigests(setDirectory, mountId);
        } catch {
          // Only a cache: the next copy reads more.
        }
      },
    };
  };

const changed = (path: string): SkepError =>
  new SkepError(
    'ResourceConflict',
    `${Buffer.from(path, 'latin1').toString()} changed during the copy; check whether a process on the host is writing to it`,
  );
