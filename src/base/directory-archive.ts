/**
 * Packs a small directory into a single store value as a gzipped tar archive. Preserves names, modes, owners, empty
 * directories and symlinks.
 */
import type { Stats } from 'node:fs';
import { lstat, readdir, readFile, readlink, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gunzipSync, gzipSync } from 'node:zlib';
import { extract, pack } from 'tar-stream';
import { secretMaxBytes } from '../model/secret-use.ts';
import { SkepError } from './core/errors.ts';

/** Kept small because each container gets its own copy in host memory. */
export const maxBytes = 8 * 2 ** 20;
export const maxEntries = 2_000;
/** Includes the headers and padding of all entries. */
const maxArchiveBytes = maxBytes + maxEntries * 4_096;

export interface DirectoryEntry {
  /** Relative to the directory, such as `conf.d/site.conf`. Empty for the directory itself. */
  readonly path: string;
  readonly kind: 'file' | 'directory' | 'symlink';
  readonly mode: number;
  /** Defaults to root. */
  readonly owner?: { readonly uid: number; readonly gid: number };
  /** The file's content, or the symlink's target. */
  readonly content: Buffer;
}

/**
 * A pax record with `UID:GID`. The standard tar owner fields are ignored: user-built archives carry the user's own IDs,
 * and containers expect those files to be owned by root.
 */
const ownerKey = 'SKEP.owner';

const ownerRecord = ({ uid, gid }: Stats) => ({ pax: { [ownerKey]: `${uid}:${gid}` } });

function ownerIn(header: object): Pick<DirectoryEntry, 'owner'> {
  const text: unknown = Reflect.get(Object(Reflect.get(header, 'pax')), ownerKey);
  const [, uid, gid] = /^(\d{1,10}):(\d{1,10})$/.exec(typeof text === 'string' ? text : '') ?? [];
  return uid === undefined ? {} : { owner: { uid: Number(uid), gid: Number(gid) } };
}

const tooLarge = (what: string): SkepError =>
  new SkepError('TooLarge', `the directory exceeds the limit of ${what}`, {
    hint: 'add the directory to the image, or use a volume',
  });

/** Returns a function that counts entries and bytes, and throws once a limit is exceeded. */
function budget(): (bytes: number) => void {
  let [entries, sum] = [0, 0];
  return (bytes) => {
    if (++entries > maxEntries) throw tooLarge('2,000 files and directories');
    sum += bytes;
    if (sum > maxBytes) throw tooLarge('8 MiB');
  };
}

/** Omits timestamps, so the same content always produces the same archive. Does not follow symlinks. */
export async function packDirectory(folder: string): Promise<Buffer> {
  const top = await stat(folder);
  if (!top.isDirectory()) throw new SkepError('InvalidRequest', `${folder} is not a directory`);
  const tar = pack();
  const spend = budget();
  const walk = async (below: string): Promise<void> => {
    for (const one of (await readdir(join(folder, below))).sort()) {
      const name = join(below, one);
      const path = join(folder, name);
      const found = await lstat(path);
      spend(found.isFile() ? found.size : 0);
      const header = {
        name,
        mode: found.mode & 0o777,
        mtime: new Date(0),
        ...(found.uid + found.gid > 0 && ownerRecord(found)),
      };
      if (found.isFile()) tar.entry(header, await readFile(path));
      else if (found.isSymbolicLink())
        tar.entry({ ...header, type: 'symlink', linkname: await readlink(path) });
      else if (found.isDirectory()) {
        tar.entry({ ...header, type: 'directory' });
        await walk(name);
      } else throw new SkepError('InvalidRequest', `${path} is not a file, directory or symlink`);
    }
  };
  const mode = top.mode & 0o777;
  // Without this entry, the directory is owned by root with mode 0755.
  if (mode !== 0o755 || top.uid + top.gid > 0) {
    spend(0);
    tar.entry({ name: '.', type: 'directory', mode, mtime: new Date(0), ...ownerRecord(top) });
  }
  await walk('');
  tar.finalize();
  const packed = gzipSync(await buffer(tar), { level: 9 });
  if (packed.length > secretMaxBytes) throw tooLarge('500 KiB compressed');
  return packed;
}

/** Throws if an entry escapes the directory, duplicates another or is nested under a symlink. */
export async function unpackDirectory(packed: Uint8Array): Promise<DirectoryEntry[]> {
  const tar = extract();
  const spend = budget();
  const entries = new Map<string, DirectoryEntry>();
  tar.end(gunzipSync(packed, { maxOutputLength: maxArchiveBytes }));
  for await (const entry of tar) {
    const { name, type: kind, mode = 0o644, size = 0, linkname } = entry.header;
    spend(size);
    const content = kind === 'directory' ? Buffer.alloc(0) : await buffer(entry);
    if (kind === 'directory') entry.resume();
    const parts = name.split('/').filter((part) => part !== '' && part !== '.');
    const path = parts.join('/');
    const owned = ownerIn(entry.header);
    const isTop = kind === 'directory' && path === '';
    if (isTop && owned.owner === undefined) continue;
    if (kind !== 'file' && kind !== 'directory' && kind !== 'symlink')
      throw wrong(name, 'is not a file, directory or symlink');
    if ((path === '' && !isTop) || parts.includes('..')) throw wrong(name, 'is outside the directory');
    if (entries.has(path)) throw wrong(name, 'appears twice');
    entries.set(path, {
      path,
      kind,
      mode: mode & 0o777,
      ...owned,
      content: kind === 'symlink' ? Buffer.from(linkname ?? '') : content,
    });
  }
  for (const path of entries.keys()) {
    for (const { index } of path.matchAll(/\//g)) {
      const above = entries.get(path.slice(0, index));
      if (above !== undefined && above.kind !== 'directory')
        throw wrong(path, 'is nested under a symlink or a file');
    }
  }
  return [...entries.values()];
}

const wrong = (name: string, why: string): SkepError =>
  new SkepError('InvalidRequest', `${JSON.stringify(name)} ${why}`);
