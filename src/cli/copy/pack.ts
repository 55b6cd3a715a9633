/** Packs local files into a tar archive, without an external tar program. Never follows symlinks. */
import { constants, type Stats } from 'node:fs';
import { type FileHandle, lstat, open, readdir, readlink } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { type Headers, type Pack, pack } from 'tar-stream';
import { dataFrameBytes } from '../../api/cells/copy-forward.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Owner } from './core/paths.ts';
import type { Tally } from './progress.ts';
import { type TarHeader } from './read-tar.ts';

export interface Packing {
  /** If undefined, each file keeps its owner. */
  readonly owner: Owner | undefined;
  readonly tally: Tally;
  /** Throws if an entry with this name cannot be copied into the container. */
  admit(name: string): void;
}

/** The largest id and the latest time that tar-stream writes into a header. */
const idMax = 0o777777;
const latestMs = (2 ** 31 - 1) * 1_000;

type AddEntry = (header: Headers, content?: AsyncIterable<Uint8Array>) => Promise<void>;

/** Streams the entries that `fill` adds. If it throws, the archive fails with the same error. */
export async function* packEntries(fill: (add: AddEntry) => Promise<void>): AsyncGenerator<Uint8Array> {
  const tar = pack();
  fill((header, content) => writeEntry(tar, losslessHeader(header), content)).then(
    () => tar.finalize(),
    (error: unknown) => tar.destroy(error as Error),
  );
  yield* tar as AsyncIterable<Uint8Array>;
}

/** Moves the values that tar-stream would truncate into PAX records. */
function losslessHeader(header: Headers): TarHeader {
  const { mode = 0, uid = 0, gid = 0 } = header;
  const mtimeMs = header.mtime?.getTime() ?? 0;
  const clampedMs = Math.min(Math.max(0, mtimeMs), latestMs);
  const pax = {
    ...(Math.max(uid, gid) > idMax && { uid: `${uid}`, gid: `${gid}` }),
    ...(clampedMs !== mtimeMs && { mtime: `${Math.floor(mtimeMs / 1_000)}` }),
  };

  return {
    ...header,
    // tar-stream replaces a mode of 0 with 644, and ignores the type bits.
    mode: mode | constants.S_IFREG,
    mtime: new Date(clampedMs),
    pax: Object.keys(pax).length > 0 ? pax : null,
  };
}

function writeEntry(tar: Pack, header: Headers, content?: AsyncIterable<Uint8Array>): Promise<void> {
  return new Promise((resolve, reject) => {
    const done = (error?: Error | null): void => (error ? reject(error) : resolve());
    if (content === undefined) return void tar.entry(header, Buffer.alloc(0), done).on('error', reject);
    const sink = tar.entry(header, done).on('error', reject);
    const source = Readable.from(content, { highWaterMark: 2 });
    source.on('error', reject).pipe(sink.on('close', () => source.destroy()));
  });
}

/** @param name the name of the top-level entry. If empty, only the directory's contents are archived */
export const packTar = (path: string, name: string, packing: Packing): AsyncGenerator<Uint8Array> =>
  packEntries((add) => new Packer(add, packing).add(path, name));

class Packer {
  readonly #addEntry: AddEntry;
  readonly #packing: Packing;
  /** The first name seen for each hard-linked file. */
  readonly #linked = new Map<string, string>();

  constructor(addEntry: AddEntry, packing: Packing) {
    this.#addEntry = addEntry;
    this.#packing = packing;
  }

  async add(path: string, name: string): Promise<void> {
    const { tally, admit } = this.#packing;
    admit(name);
    const stats = await lstat(path);
    if (stats.isDirectory()) {
      if (name !== '') await this.#entry(stats, { name: `${name}/`, type: 'directory' });
      for (const one of (await readdir(path)).sort()) await this.add(join(path, one), join(name, one));
      return;
    }
    if (stats.isSymbolicLink())
      await this.#entry(stats, { name, type: 'symlink', linkname: await readlink(path) });
    else if (stats.isFile()) await this.#file(path, name);
    else return tally.leaveOut(path);
    tally.files += 1;
  }

  async #file(path: string, name: string): Promise<void> {
    // The file may have been replaced by a symlink or pipe since the lstat.
    const file = await open(path, constants.O_RDONLY | constants.O_NOFOLLOW | constants.O_NONBLOCK);
    try {
      const stats = await file.stat();
      const inode = `${stats.dev}:${stats.ino}`;
      const first = this.#linked.get(inode);
      if (first !== undefined) return await this.#entry(stats, { name, type: 'link', linkname: first });
      if (stats.nlink > 1 && Number.isSafeInteger(stats.ino)) this.#linked.set(inode, name);
      await this.#entry(stats, { name, type: 'file', size: stats.size }, this.#content(file, path, stats));
    } finally {
      await file.close();
    }
  }

  /** Yields exactly the number of bytes declared in the header. */
  async *#content(file: FileHandle, path: string, { size, mtimeMs }: Stats): AsyncGenerator<Uint8Array> {
    const { tally } = this.#packing;
    for (let at = 0; at < size; ) {
      const chunk = Buffer.allocUnsafe(Math.min(dataFrameBytes, size - at));
      const { bytesRead } = await file.read(chunk, 0, chunk.length, at);
      if (bytesRead === 0)
        throw new SkepError('ResourceConflict', `${path} was truncated during the copy`, {
          hint: 'try again when no process is writing to the file',
        });
      at += bytesRead;
      tally.bytes += bytesRead;
      yield chunk.subarray(0, bytesRead);
    }
    const now = await file.stat();
    if (now.size !== size || now.mtimeMs !== mtimeMs) tally.lacks(`${path} changed during the copy`);
  }

  #entry(stats: Stats, own: Headers, content?: AsyncIterable<Uint8Array>): Promise<void> {
    const { uid, gid } = this.#packing.owner ?? stats;
    return this.#addEntry({ ...own, mode: stats.mode, uid, gid, mtime: new Date(stats.mtimeMs) }, content);
  }
}
