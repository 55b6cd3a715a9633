/**
 * Stores secrets in an existing tmpfs. The agent is not allowed to mount its own, and under systemd the engine would
 * not see it.
 */

import { createHash } from 'node:crypto';
import {
  chmodSync,
  existsSync,
  lchownSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  rmdirSync,
  rmSync,
  statfsSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { dirname, join } from 'node:path';
import { errnoOf } from '../../base/core/errno.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Owner } from '../core/isolation.ts';
import type { FileAccess, SecretDirectory } from '../secrets/directory.ts';

/** The statfs(2) magic numbers of tmpfs and ramfs. */
const memoryTypes = [0x01021994, 0x858458f6];

const isInMemory = (path: string): boolean =>
  existsSync(path) ? memoryTypes.includes(statfsSync(path).type) : isInMemory(dirname(path));

/** Any user can create a directory in /dev/shm, including one with our name. */
function isPrivate(path: string): boolean {
  const found = lstatSync(path, { throwIfNoEntry: false });
  return found?.isDirectory() === true && found.uid === process.getuid?.() && (found.mode & 0o077) === 0;
}

function makeRoot(root: string): void {
  if (!isInMemory(root)) {
    const message = 'this host has no tmpfs at /run or /dev/shm, and Skep never writes secrets to disk';
    throw new SkepError('InvalidConfig', message);
  }
  // The socket may be created here later, and users must be able to reach it.
  if (mkdirSync(dirname(root), { recursive: true }) !== undefined) chmodSync(dirname(root), 0o755);
  mkdirSync(root, { recursive: true, mode: 0o700 });
  if (!isPrivate(root))
    throw new SkepError('InvalidConfig', `${root} is accessible to other users: remove the directory`);
}

/** Sets a file's owner to a container user. Container root is the agent's user, unless the engine remaps it. */
function give(path: string, { uid = 0, gid = 0 }: Omit<FileAccess, 'mode'>, root: Owner | undefined): void {
  if (root !== undefined) return lchownSync(path, root.uid + uid, root.gid + gid);
  try {
    lchownSync(path, uid || -1, gid || -1);
  } catch (cause) {
    if (errnoOf(cause) !== 'EPERM') throw cause;
    const message = `the agent is not running as root, so it cannot set the owner of a secret or file to ${uid}:${gid}`;
    throw new SkepError('InvalidRequest', message, { cause });
  }
}

/**
 * The directory is next to the socket, or else in /dev/shm. A hash of `dataDir` separates agents on the same host.
 * @param remappedTo the host user that container root maps to with `userns-remap`
 */
export function secretDirectory(
  { socket, dataDir }: { readonly socket: string; readonly dataDir: string },
  remappedTo: () => Owner | undefined = () => undefined,
): SecretDirectory {
  const own = `secrets-${createHash('sha256').update(dataDir).digest('hex').slice(0, 12)}`;
  const root = isInMemory(dirname(socket)) ? `${socket}.${own}` : `/dev/shm/skep-${own}`;
  const pathOf = (owner: string, name: string): string => join(root, owner, name);
  return {
    pathOf,
    owners: () => (isPrivate(root) ? readdirSync(root) : []),
    read(owner, name) {
      const path = pathOf(owner, name);
      return isPrivate(root) && isFile(path) ? readFileSync(path) : undefined;
    },
    readFolder: (owner, name) => (isPrivate(root) ? filesBelow(pathOf(owner, name)) : undefined),
    write(owner, name, content, { mode, ...access } = { mode: 0o600 }) {
      const path = pathOf(owner, name);
      makeRoot(root);
      mkdirSync(dirname(path), { recursive: true });
      const isThere = isFile(path);
      if (isThere) chmodSync(path, mode | 0o200);
      // The engine creates a directory if a mount source is missing.
      else rmSync(path, { recursive: true, force: true });
      // Truncate after writing, so readers never see an empty file.
      writeFileSync(path, content, { flag: isThere ? 'r+' : 'w' });
      truncateSync(path, content.length);
      give(path, access, remappedTo());
      chmodSync(path, mode);
    },
    writeFolder(owner, name, entries, { uid, gid }) {
      const top = pathOf(owner, name);
      makeRoot(root);
      rmSync(top, { recursive: true, force: true });
      // An archive may omit a file's parent directories.
      const makeFolder = (path: string): void => {
        if (existsSync(path)) return;
        makeFolder(dirname(path));
        mkdirSync(path);
        give(path, { uid, gid }, remappedTo());
        chmodSync(path, 0o755);
      };
      mkdirSync(dirname(top), { recursive: true });
      makeFolder(top);
      for (const { path: below, kind, mode, owner: had, content } of entries) {
        const path = join(top, below);
        makeFolder(kind === 'directory' ? path : dirname(path));
        if (kind === 'file') writeFileSync(path, content);
        if (kind === 'symlink') symlinkSync(content, path);
        give(path, { uid: uid ?? had?.uid, gid: gid ?? had?.gid }, remappedTo());
        // A non-root agent could not empty a directory without owner write permission.
        if (kind !== 'symlink')
          chmodSync(path, kind === 'file' || process.getuid?.() === 0 ? mode : mode | 0o700);
      }
    },
    remove(owner) {
      if (!isPrivate(root)) return;
      rmSync(join(root, owner), { recursive: true, force: true });
      if (readdirSync(root).length === 0) rmdirSync(root);
    },
  };
}

/** Does not follow symlinks. */
function filesBelow(path: string): Buffer[] | undefined {
  if (lstatSync(path, { throwIfNoEntry: false })?.isDirectory() !== true) return undefined;
  return readdirSync(path)
    .map((name) => join(path, name))
    .flatMap((below) => (isFile(below) ? [readFileSync(below)] : (filesBelow(below) ?? [])));
}

const isFile = (path: string): boolean => lstatSync(path, { throwIfNoEntry: false })?.isFile() === true;
