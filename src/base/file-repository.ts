/** The port to a restic repository whose snapshots hold a few files: `TARGET/store` and `TARGET/images`. */
import { once } from 'node:events';
import { PassThrough } from 'node:stream';
import { type Owner, ownerIn, ownerTags, type Tagged } from '../model/backup-manifest.ts';
import type { Repository } from '../model/volume-backup.ts';
import { SkepError } from './core/errors.ts';

/** A call throws `ResourceNotFound` when there is no repository, and `ResourceExists` when the password is wrong. */
export interface FileRepository {
  /** Whether the target is on this host. */
  isLocal(): Promise<boolean>;
  create(): Promise<void>;
  /** Lists the snapshots. Like `read`, it takes no lock and writes nothing. */
  snapshots(): Promise<Tagged[]>;
  read(id: string, file: string, onChunk: (chunk: Buffer) => Promise<void> | void): Promise<void>;
  /** Creates a snapshot from in-memory files without writing them to local disk. Returns its ID. */
  write(files: Readonly<Record<string, Uint8Array>>, tags: readonly string[]): Promise<string>;
  /** Like `write`, for one large file. The snapshot is tagged only once the whole input is stored. */
  writeStream(file: string, input: AsyncIterable<Uint8Array>, tags: readonly string[]): Promise<void>;

  forget(ids: readonly string[]): Promise<void>;
  /** Deletes data that no snapshot needs. Without repacking, it frees less but needs almost no space itself. */
  prune(options?: { readonly repack: boolean }): Promise<void>;
  /** Throws unless all data that the snapshots need exists. Reads `percent` of that data. */
  check(percent: number): Promise<void>;
  /** A secret that any of the repository's passwords unlocks, and that is the same for all of them. */
  seed(): Promise<string>;
  addPassword(password: string): Promise<void>;
  /** The IDs of the repository's keys, except the one used to open it. */
  otherKeys(): Promise<string[]>;
  removeKey(id: string): Promise<void>;
}

export interface FileRepositories {
  /** Opens the repository for `use`. Throws if the host's settings do not allow the target. */
  open<T>(repository: Repository, signal: AbortSignal, use: (open: FileRepository) => Promise<T>): Promise<T>;
}

export async function readBytes(repository: FileRepository, id: string, file: string): Promise<Buffer> {
  const chunks: Buffer[] = [];
  await repository.read(id, file, (chunk) => void chunks.push(chunk));
  return Buffer.concat(chunks);
}

export const readText = async (repository: FileRepository, id: string, file: string): Promise<string> =>
  (await readBytes(repository, id, file)).toString();

/**
 * Makes `who` the target's owner. The previous owner then stops writing to and deleting from it.
 * @param seen the target's snapshots, if the caller has just listed them
 */
export async function claimTarget(
  store: FileRepository,
  who: Omit<Owner, 'generation'>,
  seen?: readonly Tagged[],
): Promise<void> {
  const before = ownerIn(seen ?? (await store.snapshots()));
  if (before?.id === who.id) return;
  const owner = { ...who, generation: (before?.generation ?? 0) + 1 };
  await store.write({ 'owner.json': Buffer.from(`${JSON.stringify(owner)}\n`) }, ownerTags(owner));
  if (ownerIn(await store.snapshots())?.id !== who.id)
    throw new SkepError('ResourceConflict', 'another cluster claimed the backup target at the same time');
}

/** Gives `use` a function that starts streaming the file. */
export async function withFileStream(
  repository: FileRepository,
  id: string,
  file: string,
  use: (open: () => AsyncIterable<Uint8Array>) => Promise<void>,
): Promise<void> {
  const done = new AbortController();
  const open = (): PassThrough => {
    const stream = new PassThrough().on('error', () => undefined);
    repository
      .read(id, file, async (chunk) => {
        if (!stream.write(chunk)) await once(stream, 'drain', { signal: done.signal });
      })
      .then(
        () => stream.end(),
        (error: Error) => stream.destroy(error),
      );
    return stream;
  };
  await use(open).finally(() => done.abort());
}
