/**
 * The digests that a copy keeps between transfers. They are keyed by ctime, so after a remount they are trusted only once
 * every file has been compared with its digest.
 */
import { constants } from 'node:fs';
import { open, readFile, stat } from 'node:fs/promises';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { writeDurably } from '../../base/durable.ts';
import type { Copier, CopyFiles } from '../volumes/copier.ts';
import { fileKey } from '../volumes/core/copy-proof.ts';
import { type Entry, filesOf, type Listing } from '../volumes/core/listing.ts';
import { NumberTable } from '../volumes/core/number-table.ts';
import { eachDirectory } from '../volumes/each-directory.ts';
import { digestFiles } from './digest-files.ts';
import { pathIn } from './file-digest.ts';
import { listDirectory } from './list-directory.ts';
import { mountIdOf } from './mount-id.ts';

/** A round misses the files whose directory is renamed meanwhile. */
const roundsMax = 8;

export const digestsFile = (setFolder: string): string => `${setFolder}/digests`;
const mountFile = (setFolder: string): string => `${setFolder}/digests.mount`;

/** Records that every saved digest was read from the disk during this mount. */
export const trustDigests = (setFolder: string, mountId: string): Promise<void> =>
  writeDurably(mountFile(setFolder), mountId);

export const findOldDigests: Copier['findOldDigests'] = async ({ path, setFolder }) => {
  if ((await stat(digestsFile(setFolder)).catch(() => undefined)) === undefined) return undefined;

  const mountId = await mountIdOf(path);
  const trustedIn = await readFile(mountFile(setFolder), 'utf8').catch(() => undefined);
  return trustedIn === mountId ? undefined : `${mountId} ${(await stat(setFolder)).ino}`;
};

interface Call {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  flush(path: string): Promise<unknown>;
}

/** Works through open directories, because a standby copy is renamed at every other sync. */
export async function reread({ path, setFolder }: CopyFiles, call: Call): Promise<number> {
  const mountId = await mountIdOf(path);
  const set = await open(setFolder);
  try {
    const data = await open(path);
    try {
      const [dataPath = '', setPath = ''] = [data, set].map(({ fd }) => `/proc/${process.pid}/fd/${fd}`);
      const saved = new NumberTable(await readFile(digestsFile(setPath)));
      const marked = await markChangedFiles(dataPath, saved, call);
      await call.flush(dataPath);
      await trustDigests(setPath, mountId);
      return marked;
    } finally {
      await data.close();
    }
  } finally {
    await set.close();
  }
}

/** Gives a new ctime to each file that differs from its digest. Every copy of the volume then picks it up as a change. */
async function markChangedFiles(directory: string, saved: NumberTable, call: Call): Promise<number> {
  const actual = new NumberTable();
  const isUnread = (key: number): boolean => saved.get(key) !== undefined && actual.get(key) === undefined;
  const differs = (key: number): boolean =>
    actual.get(key) !== undefined && actual.get(key) !== saved.get(key);
  let [marked, found] = [0, 0];

  async function* filesWhere(listing: Listing, isWanted: (key: number) => boolean) {
    for await (const parent of eachDirectory(listing, call.clock, call.signal)) {
      const files = [...filesOf(parent)].filter((file) => file.kind === 'f' && isWanted(fileKey(file)));
      found += files.length;
      yield files;
    }
  }

  // Files are marked a round after they were read, so one that had an ordinary write meanwhile no longer matches.
  for (let round = 0; round < roundsMax; round++) {
    const { listing } = await listDirectory(call.clock, directory, { isLive: true }, call.signal);
    found = 0;
    for await (const files of filesWhere(listing, differs))
      for (const file of files) if (await renewCtime(directory, file)) marked += 1;
    await digestFiles(
      { directory, hasSameInodes: true },
      filesWhere(listing, isUnread),
      call,
      (file, digest) => {
        if (digest !== undefined) actual.set(fileKey(file), digest);
      },
    );
    if (found === 0) return marked;
  }
  throw new SkepError('ResourceConflict', 'its files were renamed faster than they could be read');
}

/** The container can swap the file for a link at any moment, so only the listed inode is touched. */
export async function renewCtime(
  directory: string,
  { path, inode }: Pick<Entry, 'path' | 'inode'>,
): Promise<boolean> {
  const flags = constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK;
  const file = await open(pathIn(directory, path), flags).catch(() => undefined);
  try {
    const facts = await file?.stat({ bigint: true });
    if (facts === undefined || `${facts.ino}` !== inode) return false;
    await file?.chmod(Number(facts.mode) & 0o7777);
    return true;
  } finally {
    await file?.close();
  }
}
