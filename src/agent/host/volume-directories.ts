/**
 * Stores volume sets on this host as `ROOT/ID/data`, with metadata in `ROOT/ID/set.json`. Large trees are handled by
 * cp, du and rm, so the event loop is not blocked.
 */

import { constants } from 'node:fs';
import * as fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import type { Clock } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { renameDurably, syncDirectory, writeDurably } from '../../base/durable.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { type PoolStatus } from '../../model/volume-disk.ts';
import { remountHint } from '../../wording/volumes/storage-pool.ts';
import { type Listing } from '../volumes/core/listing.ts';
import { type SetLabel, type SetNames, setLabelSchema } from '../volumes/core/set-label.ts';
import { keepsAge } from '../volumes/core/set-state.ts';
import type { DirectoryImport, LocalCopy, VolumeDirectories, VolumeDisk } from '../volumes/directories.ts';
import { directoryImport } from './directory-import.ts';
import { DiskCopy } from './disk-copy.ts';
import {
  adoptedMark,
  attach,
  detach,
  followed,
  isBlocked,
  keepBlocked,
  locate,
  orMissing,
  unblock,
} from './docker-volume-files.ts';
import { listDirectory } from './list-directory.ts';
import { readPoolStatus } from './pool-status.ts';
import { runTreeProgram } from './tree-program.ts';

export const labelName = 'set.json';
/** A marker file that shows that the right disk is mounted. */
export const markName = '.skep-volumes';
export const memoryName = 'volume-folder';
const pausePrefix = '.paused-';
const xfs = 0x58465342;
const btrfs = 0x9123683e;

interface Call {
  readonly signal: AbortSignal;
}

interface Options {
  readonly dataDir: string;
  /** Defaults to `volumes` in the data directory. */
  readonly volumeDir?: string | undefined;
  readonly clock: Clock;
}

/** Creates nothing on disk until the first set is created. */
export function volumeDirectories(options: Options): VolumeDirectories {
  return new DiskFolders(options);
}

class DiskFolders implements VolumeDirectories {
  readonly root: string;
  readonly #options: Options;
  /** Keyed by set ID. */
  readonly #adoptedPaths = new Map<string, string>();
  #probed: { readonly device: number; readonly canSnapshot: Promise<boolean> } | undefined;

  constructor(options: Options) {
    this.#options = options;
    this.root = options.volumeDir ?? join(options.dataDir, 'volumes');
  }

  pathOf(id: string): string {
    return this.#adoptedPaths.get(id) ?? join(this.#folderOf(id), 'data');
  }

  async list(): Promise<SetLabel[]> {
    const labels: SetLabel[] = [];
    for (const name of await this.#names()) {
      const label = drawnIdSchema.safeParse(name).success ? await this.#label(name) : undefined;
      if (label !== undefined) labels.push(label);
    }
    return labels;
  }

  async read(id: string): Promise<SetLabel | undefined> {
    const label = await this.#label(id);
    return await onDisk(`read volume copy ${id}`, async () => {
      if (label?.docker && (await locate(label.docker, id)) === undefined) return undefined;
      return (await orMissing(fs.stat(this.pathOf(id))))?.isDirectory() === true ? label : undefined;
    });
  }

  adopt(names: SetNames, { name, path }: Parameters<VolumeDirectories['adopt']>[1]): Promise<void> {
    return onDisk(`adopt the Docker volume ${name}`, async () => {
      if (await isBlocked(path)) throw new Error(`its data has been moved. See the file in ${dirname(path)}`);
      await this.#makeRoot();
      const docker = { name, path, ...((await this.#isApart(path)) && { isApart: true }) };
      await fs.mkdir(this.#folderOf(names.id), { mode: 0o700 });
      await writeDurably(adoptedMark(path, names.id), '');
      await this.#write({ ...names, isComplete: true, hasCounted: true, docker });
    });
  }

  async detach(id: string): Promise<void> {
    const label = await this.#existing(id);
    const { docker } = label;
    if (docker === undefined) return;
    const record = (movedTo: string) => this.#write({ ...label, docker: { ...docker, movedTo } }, label.at);
    await onDisk(`rename the data of Docker volume ${docker.name}`, () => detach(docker, id, record));
    await this.#label(id);
  }

  async attach(id: string): Promise<boolean> {
    const { docker } = (await this.#label(id)) ?? {};
    if (docker === undefined) return false;
    const isAttached = await onDisk(`return the data of Docker volume ${docker.name}`, () =>
      attach(docker, id),
    );
    await this.#label(id);
    return isAttached;
  }

  async follow(id: string, path: string, isInUse: boolean): Promise<boolean> {
    const label = await this.#label(id);
    const old = label?.docker;
    if (label === undefined || old === undefined || old.path === path) return old !== undefined;

    return await onDisk(`find the Docker volume ${old.name}`, async () => {
      const found = await followed(old, id, path);
      if (found === undefined) return false;
      const docker = isInUse && this.pathOf(id) === old.movedTo ? { ...old, path } : found;
      const isApart = (await this.#isApart(docker.movedTo ?? path)) || undefined;
      await this.#write({ ...label, docker: { ...docker, isApart } }, label.at);
      await this.#label(id);
      return true;
    });
  }

  async #isApart(path: string): Promise<boolean> {
    return (await fs.stat(this.root)).dev !== (await orMissing(fs.stat(path)))?.dev;
  }

  async begin({ id, volumeId, domain, name, epoch }: SetNames): Promise<void> {
    const old = await this.#label(id);
    const path = this.pathOf(id);
    await onDisk(`create a directory for volume ${name}`, async () => {
      const isForeign = old === undefined ? await orMissing(fs.stat(path)) : old.volumeId !== volumeId;
      if (isForeign || old?.hasCounted === true)
        throw new SkepError('InvalidStateTransition', `${path} contains data that must not be overwritten`);
      await this.#makeRoot();
      // Other users of the host must not reach setuid programs that a container leaves there.
      await fs.mkdir(dirname(path), { recursive: true, mode: 0o700 });
      await this.#write({ id, volumeId, domain, name, epoch, isComplete: false });
      if ((await fs.mkdir(path, { recursive: true })) !== undefined) await fs.chmod(path, 0o755);
    });
  }

  async rename(id: string, newId: string): Promise<void> {
    await this.begin(await this.#existing(id));
    await onDisk(`rename volume copy ${id}`, () => renameDurably(this.#folderOf(id), this.#folderOf(newId)));
  }

  async complete(id: string, { signal }: Call): Promise<void> {
    const label = await this.#existing(id);
    const path = this.pathOf(id);
    // A symlink would let containers mount whatever it points to.
    if (!(await onDisk(`read volume copy ${id}`, () => fs.lstat(path))).isDirectory())
      throw new SkepError('InvalidStateTransition', `${path} is a symlink, not a directory`);
    await this.#run('sync', ['--file-system', path], signal);
    await onDisk(`mark volume copy ${id} as complete`, () => this.#write({ ...label, isComplete: true }));
  }

  async stamp(id: string, change: Parameters<VolumeDirectories['stamp']>[1]): Promise<void> {
    const label = await this.#existing(id);
    const at = keepsAge(change) ? label.at : undefined;
    await onDisk(`write the metadata of volume copy ${id}`, () => this.#write({ ...label, ...change }, at));
  }

  async copy(from: string, to: string, call: Call & { readonly isSnapshot: boolean }): Promise<void> {
    await this.#requireCopyable(from, to);
    const reflink = `--reflink=${call.isSnapshot ? 'always' : 'never'}`;
    await this.#run('cp', ['-a', reflink, '-T', `${this.pathOf(from)}/`, this.pathOf(to)], call.signal);
  }

  async copyInPasses(from: string, to: string, isSnapshot: boolean): Promise<LocalCopy> {
    await this.#requireCopyable(from, to);
    return new DiskCopy(this.#options.clock, this.pathOf(from), this.pathOf(to), isSnapshot);
  }

  importInPasses(path: string, to: string): Promise<DirectoryImport> {
    return directoryImport(this.#options.clock, path, this.pathOf(to));
  }

  moveAside(id: string, below: string, { signal }: Call): Promise<string> {
    return onDisk(`empty a directory in volume copy ${id}`, async () => {
      const path = join(await fs.realpath(this.pathOf(id)), below);
      const aside = join(this.#folderOf(id), 'unfinished-fill');
      await this.#run('rm', ['-rf', '--one-file-system', '--', aside], signal);
      // A symlink could point to any host directory.
      if ((await orMissing(fs.realpath(path))) !== path) return aside;
      await fs.mkdir(aside);
      for (const name of await fs.readdir(path)) await renameDurably(join(path, name), join(aside, name));
      return aside;
    });
  }

  /**
   * Renames the data first, so a partial delete never looks like a valid set. Deletes the label last, so a retry finds
   * the remains.
   */
  async remove(id: string, { signal }: Call): Promise<void> {
    const folder = this.#folderOf(id);
    const [data, removed] = [join(folder, 'data'), join(folder, 'removed')];
    const rm = (path: string) => this.#run('rm', ['-rf', '--one-file-system', '--', path], signal);
    await rm(removed);
    // Even a rename can fail on a full disk, which is when removal matters most.
    await fs.rename(data, removed).catch(() => rm(data));
    await rm(removed);
    await this.#releaseDockerVolume(id);
    await rm(folder);
    this.#adoptedPaths.delete(id);

    // Otherwise, a power cut could bring back a copy that the servers have already forgotten.
    await onDisk(`delete volume copy ${id}`, () => orMissing(syncDirectory(this.root)));
  }

  /** Returns the files to their Docker volume, unless they are outdated and Compose would start on them. */
  async #releaseDockerVolume(id: string): Promise<void> {
    const { docker, blockedPath, replacedIn } = (await this.#label(id)) ?? {};
    if (docker !== undefined && replacedIn !== undefined && (await keepBlocked(docker, id))) return;

    const path = (await this.attach(id)) ? docker?.path : blockedPath;
    if (path === undefined) return;
    await unblock(path, id);
    await fs.rm(adoptedMark(path, id), { force: true });
  }

  async scan(id: string, { isLive, signal }: Parameters<VolumeDirectories['scan']>[1]): Promise<Listing> {
    await this.#existing(id);
    return (await listDirectory(this.#options.clock, this.pathOf(id), { isLive }, signal)).listing;
  }

  async size(id: string, call: Call): Promise<number> {
    await this.#existing(id);
    return await this.sizeAt(this.pathOf(id), call);
  }

  async sizeAt(path: string, { signal }: Call): Promise<number> {
    // du fails if a file vanishes, but still prints the total. With -x it would skip all files on overlayfs.
    const hasSum = (output: string) => /^\d+\s/.test(output);
    return Number.parseInt(await this.#run('du', ['-sB1', `${path}/`], signal, hasSum), 10);
  }

  disk(): Promise<VolumeDisk> {
    return onDisk('get the usage of the disk that stores volumes', async () => {
      await this.#requireMounted();
      let path = this.root;
      while ((await orMissing(fs.stat(path))) === undefined) path = dirname(path);
      const [{ bavail, blocks, bsize, type, ffree }, { dev }] = await Promise.all([
        fs.statfs(path),
        fs.stat(path),
      ]);
      if (this.#probed?.device !== dev) this.#probed = { device: dev, canSnapshot: canReflink(path, type) };
      const canSnapshot = await this.#probed.canSnapshot;
      return { freeBytes: bavail * bsize, totalBytes: blocks * bsize, freeInodes: ffree, canSnapshot };
    });
  }

  pool(): Promise<PoolStatus | undefined> {
    return readPoolStatus(this.#options.dataDir, this.root);
  }

  /** Records a pause as an empty file. A full ext4 disk still takes one, but a full XFS pool needs the fallback. */
  notePause(containerId: string, isPaused: boolean): Promise<void> {
    const name = `${pausePrefix}${containerId}`;
    const [path, fallback] = [join(this.root, name), join(this.#options.dataDir, name)];
    return onDisk('record the pause state', async () => {
      if (isPaused) await fs.writeFile(path, '').catch(() => fs.writeFile(fallback, ''));
      else await Promise.all([path, fallback].map((one) => fs.rm(one, { force: true })));
    });
  }

  async notedPauses(): Promise<string[]> {
    const names = new Set([...(await this.#names()), ...(await this.#names(this.#options.dataDir))]);
    const notes = [...names].filter((name) => name.startsWith(pausePrefix));
    return notes.map((name) => name.slice(pausePrefix.length));
  }

  /** Returns the output of a program. Settles only when the program has ended, so it writes nothing afterwards. */
  async #run(
    program: string,
    args: readonly string[],
    signal: AbortSignal,
    isEnough = (_output: string) => false,
  ): Promise<string> {
    const { clock } = this.#options;
    let output = '';
    const onOutput = (chunk: Buffer): void => {
      output += chunk.toString();
    };
    const { status, stderr } = await runTreeProgram(program, args, { clock, signal, onOutput });
    if (status === 0 || isEnough(output)) return output;

    const reason = stderr.trim().split('\n').at(-1) || `${program} exited with status ${status}`;
    throw new SkepError(faultOf(stderr), reason.slice(0, 500));
  }

  #folderOf(id: string): string {
    if (drawnIdSchema.safeParse(id).success) return join(this.root, id);
    throw new SkepError('InvalidRequest', `${JSON.stringify(id)} is not a valid volume copy ID`);
  }

  async #names(directory = this.root): Promise<string[]> {
    return (await onDisk('list the volumes', () => orMissing(fs.readdir(directory)))) ?? [];
  }

  async #label(id: string): Promise<SetLabel | undefined> {
    const path = join(this.#folderOf(id), labelName);
    const text = await onDisk(`read volume copy ${id}`, () => orMissing(fs.readFile(path, 'utf8')));
    const label = parseLabel(text, id);
    const docker = label?.docker;
    if (docker === undefined) this.#adoptedPaths.delete(id);
    else
      this.#adoptedPaths.set(
        id,
        (await onDisk(`read volume copy ${id}`, () => locate(docker, id))) ?? docker.movedTo ?? docker.path,
      );
    return label;
  }

  async #existing(id: string): Promise<SetLabel> {
    const label = await this.read(id);
    if (label !== undefined) return label;
    throw new SkepError('ResourceNotFound', `${this.pathOf(id)} or its ${labelName} is missing`);
  }

  async #requireCopyable(from: string, to: string): Promise<void> {
    await this.#existing(from);
    if ((await this.#existing(to)).isComplete)
      throw new SkepError(
        'InvalidStateTransition',
        `volume copy ${to} is already complete and cannot be overwritten`,
      );
  }

  async #write({ id, ...label }: Omit<SetLabel, 'at'>, at = this.#options.clock.now()): Promise<void> {
    const text = `${JSON.stringify({ ...label, at })}\n`;
    await writeDurably(join(this.#folderOf(id), labelName), text);
    await syncDirectory(this.root);
  }

  /**
   * A file in the data directory that records the root in use. Without it, a new volume could end up under an empty
   * mount point.
   */
  get #memory(): string {
    return join(this.#options.dataDir, memoryName);
  }

  async #requireMounted(): Promise<void> {
    const mark = join(this.root, markName);
    if ((await orMissing(fs.stat(mark))) !== undefined) return;
    if ((await this.pool())?.state === 'unmounted')
      throw new SkepError('Unavailable', `the storage pool is not mounted; ${remountHint}`);
    if ((await orMissing(fs.readFile(this.#memory, 'utf8'))) !== this.root) return;
    const message = `${this.root} is no longer the directory where this host stored its volumes. Mount the disk that contains them. If that disk is permanently lost, run: touch ${mark}`;
    throw new SkepError('Unavailable', message);
  }

  async #makeRoot(): Promise<void> {
    await this.#requireMounted();
    if ((await orMissing(fs.readFile(this.#memory, 'utf8'))) === this.root) return;
    await fs.mkdir(this.root, { recursive: true, mode: 0o700 });
    await writeDurably(join(this.root, markName), '');
    await syncDirectory(dirname(this.root));
    await writeDurably(this.#memory, this.root);
  }
}

function parseLabel(text: string | undefined, id: string): SetLabel | undefined {
  try {
    return setLabelSchema.parse({ ...(JSON.parse(text ?? '') as object), id });
  } catch {
    return undefined;
  }
}

/** XFS can be formatted without reflink support, so test it. */
async function canReflink(folder: string, type: number): Promise<boolean> {
  if (type !== xfs) return type === btrfs;
  const probe = join(folder, `.reflink-${process.pid}`);
  try {
    await fs.writeFile(probe, 'x');
    await fs.copyFile(probe, `${probe}.copy`, constants.COPYFILE_FICLONE_FORCE);
    return true;
  } catch (error) {
    // A full disk is inconclusive, and reflinks are enabled by default.
    return errnoOf(error) !== 'ENOTSUP' && errnoOf(error) !== 'EOPNOTSUPP';
  } finally {
    await Promise.allSettled([probe, `${probe}.copy`].map((path) => fs.rm(path, { force: true })));
  }
}

const faultOf = (text: string) =>
  /No space left|quota exceeded/i.test(text) ? 'InsufficientResources' : 'Unavailable';

async function onDisk<T>(what: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (cause) {
    if (cause instanceof SkepError) throw cause;
    throw new SkepError(faultOf(messageOf(cause)), `cannot ${what}: ${messageOf(cause)}`, { cause });
  }
}
