/** Applies changes from one directory to another on the same disk, using reflinks. */
import * as fs from 'node:fs/promises';
import { Readable } from 'node:stream';
import type { Cancellable } from '../../base/clock.ts';
import type { Changes } from '../volumes/core/changes.ts';
import { filesOf, type Listing, parentOf } from '../volumes/core/listing.ts';
import { programFailure } from '../volumes/core/tar-text.ts';
import { rsyncXattrFlags } from '../volumes/core/xattrs.ts';
import { pathIn } from './file-digest.ts';
import { runTreeProgram } from './tree-program.ts';

export interface Cloning {
  readonly from: string;
  readonly to: string;
  /**
   * Whether programs are still writing to `from`. Files that fail to copy are then skipped, so list `to` afterwards.
   */
  readonly isLive: boolean;
}

/** cp may see a name twice if it is replaced while its directory is read, and must not then write through a symlink. */
const clone = ['cp', '-a', '--reflink=always', '--remove-destination'];
const remove = ['rm', '-rf', '--one-file-system', '--'];

/** Clones the whole directory into `to`, which must be empty. */
export async function cloneAll({ from, to, isLive }: Cloning, call: Cancellable): Promise<void> {
  await run([...clone, '-T', `${from}/`, to], { ...call, mayFail: isLive });
}

/** Clones only the changes. `changes.gone` must come from a listing of `to`. */
export async function cloneChanges(
  { from, to, isLive, changes, source }: Cloning & { readonly changes: Changes; readonly source: Listing },
  call: Cancellable,
): Promise<void> {
  const directories = [...changes.files.keys()];
  const { firstNames, otherNames } = splitNames(changes.files, source);
  await runOnPaths(remove, changes.gone, { ...call, cwd: to });
  await makeDirectories(to, directories);
  await runOnPaths(remove, [...firstNames, ...otherNames.map(({ path }) => path)], { ...call, cwd: to });
  const cp = [...clone, '--parents', `--target-directory=${to}`, '--'];
  await runOnPaths(cp, firstNames, { ...call, cwd: from, mayFail: isLive });
  for (const { path, first } of otherNames)
    await fs.link(pathIn(to, first), pathIn(to, path)).catch((error: unknown) => {
      if (!isLive) throw error;
    });
  if (directories.length > 0) await copyAttributes({ from, to, isLive }, directories, source, call);
}

/**
 * Replaces any symlink on the path to each directory. Containers control the contents, so a link could point anywhere.
 */
async function makeDirectories(root: string, directories: readonly string[]): Promise<void> {
  const made = new Set(['']);
  async function make(directory: string): Promise<void> {
    if (made.has(directory)) return;
    await make(parentOf(directory));
    made.add(directory);
    const path = pathIn(root, directory);
    if ((await fs.lstat(path).catch(() => undefined))?.isDirectory() === true) return;
    await fs.rm(path, { force: true });
    await fs.mkdir(path, { mode: 0o700 });
  }
  for (const directory of directories) await make(directory);
}

/** Each file is cloned under one name. Its other names become hard links. */
function splitNames(files: Listing, source: Listing) {
  const firstNames: string[] = [];
  const otherNames: { readonly path: string; readonly first: string }[] = [];
  const linked = new Map<string, string>();
  for (const directory of files.values())
    for (const { path, inode, links, ctime } of filesOf(directory)) {
      // A listing of a changing tree may contain a path twice: as a link, and as the directory that replaced it.
      if (source.has(path)) continue;
      // Inode numbers repeat across btrfs subvolumes.
      const first = linked.get(`${inode} ${ctime}`);
      if (first !== undefined) otherNames.push({ path, first });
      else firstNames.push(path);
      if (first === undefined && links > 1) linked.set(`${inode} ${ctime}`, path);
    }
  return { firstNames, otherNames };
}

/**
 * Copies the owner, mode, time, ACLs and extended attributes of the directories and their parents, which cp cannot do
 * on its own.
 */
function copyAttributes(
  { from, to, isLive }: Cloning,
  directories: readonly string[],
  source: Listing,
  call: Cancellable,
): Promise<void> {
  const root = source.get('');
  // Naming the root would list all its files. Naming one of them also copies the root's attributes.
  const [{ path: viaFile } = { path: '' }] = root ? filesOf(root) : [];
  const paths = directories.map((path) => path || viaFile);
  const onlyDirectories = ['--files-from=-', '--from0', '--dirs', '--existing', '--ignore-existing'];
  const flags = ['-ptgoAX', ...rsyncXattrFlags, '--numeric-ids', '--modify-window=-1', ...onlyDirectories];
  return run(['rsync', ...flags, `${from}/`, `${to}/`], { ...call, paths, mayFail: isLive });
}

/**
 * Creates a tree of empty placeholders for the entries of `directories`, and returns its path.
 * @param directories each ends with a slash
 */
export async function makeNames(
  path: string,
  directories: readonly string[],
  listing: Listing,
  call: Cancellable,
): Promise<string> {
  const wanted = new Set(directories.map((one) => (one === './' ? '' : one.slice(0, -1))));
  const inner = [...listing.keys()].filter((one) => wanted.has(one) || wanted.has(parentOf(one)));
  const files = [...wanted].flatMap((one) => {
    const directory = listing.get(one);
    return directory ? Array.from(filesOf(directory), (file) => file.path) : [];
  });
  await fs.mkdir(path);
  await makeDirectories(path, inner);
  await runOnPaths(['touch', '--'], files, { ...call, cwd: path });
  return path;
}

interface Run extends Cancellable {
  readonly cwd?: string;
  /** Written to the program's stdin. */
  readonly paths?: readonly string[];
  /** Only a full disk counts as a failure. */
  readonly mayFail?: boolean;
}

/** Uses xargs, because Node cannot pass arguments that are not UTF-8. */
async function runOnPaths(command: readonly string[], paths: readonly string[], options: Run): Promise<void> {
  if (paths.length > 0) await run(['xargs', '-0', ...command], { ...options, paths });
}

async function run([program = '', ...args]: readonly string[], { paths, mayFail, ...options }: Run) {
  const input = paths && Readable.from([Buffer.from(paths.map((path) => `./${path}\0`).join(''), 'latin1')]);
  const end = await runTreeProgram(program, args, { ...options, input });
  if (end.status === 0) return;
  const failure = programFailure(program, end);
  if (mayFail !== true || failure.code === 'InsufficientResources') throw failure;
}
