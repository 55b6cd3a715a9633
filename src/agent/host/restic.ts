/** A volume's restic repository. */

import { readdir, realpath } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { allEnded } from '../../base/all-ended.ts';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { renameDurably } from '../../base/durable.ts';
import { inLines, runProgram } from '../../base/run-program.ts';
import type { FileTree, OpenRepository, Pass, PassOptions, Repositories } from '../volumes/backups/ports.ts';
import { Contents, restoredFormat } from '../volumes/core/backup-contents.ts';
import {
  backupTag,
  bytesTag,
  passLine,
  snapshotsIn,
  tagsOf,
  unfinishedTag,
} from '../volumes/core/restic-text.ts';
import { resticXattrFlags } from '../volumes/core/xattrs.ts';
import { type Restic, type ResticOptions, removeLeftKeys, withRestic } from './restic-program.ts';
import { resticTree } from './restic-tree.ts';

/** restic's exit code when some files could not be read. */
const incomplete = 3;
/**
 * Recreates the holes of sparse files, which restic 0.14 fills in. Punching holes changes a file's mtime and strips an
 * executable's capabilities. Files stay unchanged on file systems without holes. The work is disk-bound, so it runs in
 * parallel, once per inode.
 */
const digHoles = `find "$1" -type f -size +64k ! -perm /111 -printf '%i %p\\0' | sort -zu -t ' ' -k 1,1 | cut -z -d ' ' -f 2- |
xargs -0r -n 8 -P 4 sh -c '
for f; do t=$(stat -c %.9Y "$f") && { fallocate --dig-holes "$f"; touch -m -d "@$t" "$f"; }; done' sh`;

export function resticRepositories(options: ResticOptions): Repositories {
  removeLeftKeys(options);
  return {
    open: (repository, signal, use) =>
      withRestic(options, repository, signal, (restic) =>
        use(new VolumeRepository(restic, options.clock, signal)),
      ),
  };
}

class VolumeRepository implements OpenRepository {
  readonly #restic: Restic;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;

  constructor(restic: Restic, clock: Clock, signal: AbortSignal) {
    this.#restic = restic;
    this.#clock = clock;
    this.#signal = signal;
  }

  isLocal(): Promise<boolean> {
    return this.#restic.isLocal();
  }

  space() {
    return this.#restic.space();
  }

  async snapshots() {
    return snapshotsIn(await this.#restic.list(['snapshots', '--no-lock']));
  }

  create(): Promise<void> {
    return this.#restic.create();
  }

  async pass(path: string, { notes, parent, of, onProgress, signal }: PassOptions): Promise<Pass> {
    // An admin may have replaced the directory with a symlink, and restic would back up only the link.
    const folder = await realpath(path);
    const time = (at: number): string => new Date(at).toISOString().slice(0, 23).replace('T', ' ');
    // With --one-file-system, restic would skip all files on overlayfs, and every subvolume on btrfs.
    const args = [
      'backup',
      '--json',
      '--host=skep',
      parent === undefined ? '--force' : `--parent=${parent}`,
      ...(typeof of === 'string' ? [] : ['--ignore-inode', '--ignore-ctime', `--time=${time(of.copy)}`]),
      ...(notes.exclude ?? []).map((pattern) => `--exclude=${folder.replace(/[*?[\\]/g, '\\$&')}${pattern}`),
      ...tagsOf(notes).map((tag) => `--tag=${tag}`),
      '--',
      // A relative path is the same in every set and on every cell.
      basename(folder),
    ];
    let pass: Pass | undefined;
    const onOutput = inLines((text) => {
      const line = passLine(text);
      if (line?.percent_done !== undefined) onProgress(Math.floor(line.percent_done * 100));
      if (line?.snapshot_id === undefined) return;
      pass = { id: line.snapshot_id, bytes: line.total_bytes_processed, addedBytes: line.data_added };
    });
    await this.#restic.run(args, {
      cwd: dirname(folder),
      onOutput,
      signal,
      ...(of === 'live' && { alsoGood: incomplete }),
    });
    if (pass === undefined)
      throw new SkepError('Unavailable', 'restic did not report the ID of the new snapshot');
    return pass;
  }

  tree(id: string): FileTree {
    return resticTree(this.#restic, id);
  }

  finish({ id, bytes }: Pass): Promise<void> {
    return this.#restic.run([
      'tag',
      `--add=${backupTag},${bytesTag(bytes)}`,
      `--remove=${unfinishedTag}`,
      id,
    ]);
  }

  async forget(ids: readonly string[]): Promise<void> {
    if (ids.length > 0) await this.#restic.run(['forget', ...ids]);
  }

  prune(): Promise<void> {
    return this.#restic.run(['prune']);
  }

  check(percent: number): Promise<void> {
    return this.#restic.run(['check', ...(percent > 0 ? [`--read-data-subset=${percent}%`] : [])]);
  }

  /** Takes no lock, so neither a dead host's lock nor a read-only target blocks the restore. */
  async restore(id: string, folder: string): Promise<void> {
    // The cache would keep a damaged pack even after the target is repaired.
    const fromTarget = ['--no-lock', '--no-cache'];
    const [held, restored] = [new Contents(), new Contents()];

    const help = await this.#restic.output(['restore', '--help']);
    const sparse = help.includes('--sparse') ? ['--sparse'] : [];
    const xattrs = help.includes('--include-xattr') ? resticXattrFlags : [];
    const listing = this.#restic.run(['ls', '--json', ...fromTarget, id], {
      onOutput: inLines((line) => held.addListed(line)),
    });
    await allEnded([
      listing.then(() => held.requireOneDirectory(id)),
      // Restore inside the directory, so no name in the backup can overwrite its siblings.
      this.#restic.run([
        'restore',
        ...fromTarget,
        '--verify',
        ...sparse,
        ...xattrs,
        `--target=${folder}`,
        id,
      ]),
    ]);
    const [top] = await readdir(folder, { withFileTypes: true });
    if (top?.isDirectory() !== true)
      throw new SkepError('ResourceConflict', `restic did not restore a directory from backup ${id}`);
    await renameDurably(join(folder, top.name), `${folder}.restored`);
    await renameDurably(`${folder}.restored`, folder);
    const onOutput = inLines((entry) => restored.addRestored(entry), '\0');
    const call = { clock: this.#clock, signal: this.#signal, onOutput };
    if (sparse.length === 0)
      await runProgram('sh', ['-c', digHoles, 'sh', folder], { ...call, onOutput: undefined });
    await runProgram('find', [folder, '-printf', restoredFormat], call);
    held.requireSame(id, restored);
  }
}
