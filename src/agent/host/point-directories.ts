/**
 * Stores each restore point as `ROOT/.points/ID/VOLUME/data`, with its label in `ROOT/.points/ID/point.json`. Without
 * reflinks, a point hard-links its unchanged files to the previous point, and never to the copy that it was made from.
 */
import * as fs from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { Readable } from 'node:stream';
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { syncDirectory, syncFileSystem, writeDurably } from '../../base/durable.ts';
import { isPointId } from '../../model/restore-point.ts';
import { drawnIdSchema } from '../../model/volume.ts';
import { textHash } from '../core/text-hash.ts';
import type { CopyFiles } from '../volumes/copier.ts';
import { type Entry, filesOf, type Listing, totalsOf } from '../volumes/core/listing.ts';
import { NumberTable } from '../volumes/core/number-table.ts';
import { programFailure } from '../volumes/core/tar-text.ts';
import { rsyncXattrFlags } from '../volumes/core/xattrs.ts';
import type { LocalCopy } from '../volumes/directories.ts';
import { eachDirectory } from '../volumes/each-directory.ts';
import {
  type Capture,
  type CaptureOptions,
  type PointDirectories,
  type PointLabel,
  type PointPart,
  pointLabelSchema,
} from '../volumes/points/ports.ts';
import { directoryProver } from './directory-prover.ts';
import { DiskCopy } from './disk-copy.ts';
import { orMissing } from './docker-volume-files.ts';
import { listDirectory } from './list-directory.ts';
import { runTreeProgram } from './tree-program.ts';

/** Not a valid copy ID, so code that lists copies skips it. */
export const pointsName = '.points';
const labelName = 'point.json';
/** Maps each file's path, size and modification time to a hash of its content. */
const indexName = 'index';
/** An upper estimate of an inode and its directory entry. */
const entryBytes = 1_024;

const rsyncFlags = ['-lptgoDHAX', ...rsyncXattrFlags, '--numeric-ids', '--sparse', '--modify-window=-1'];

const keyOf = ({ path, size, mtime }: Entry): number => textHash(`${size} ${mtime} ${path}`);

/** @param volumeRoot the directory that holds the volume copies, on whose disk the points are stored */
export const pointDirectories = (volumeRoot: string, clock: Clock): PointDirectories =>
  new DiskPoints(join(volumeRoot, pointsName), clock);

class DiskPoints implements PointDirectories {
  readonly #root: string;
  readonly #clock: Clock;

  constructor(root: string, clock: Clock) {
    this.#root = root;
    this.#clock = clock;
  }

  async list() {
    const found = { points: [] as PointLabel[], drafts: [] as string[] };
    for (const id of ((await orMissing(fs.readdir(this.#root))) ?? []).filter(isPointId)) {
      const label = await this.read(id);
      if (label === undefined) found.drafts.push(id);
      else found.points.push(label);
    }
    return found;
  }

  async read(id: string): Promise<PointLabel | undefined> {
    const text = await orMissing(fs.readFile(join(this.#directoryOf(id), labelName), 'utf8'));
    try {
      return pointLabelSchema.parse({ ...(JSON.parse(text ?? '') as object), id });
    } catch {
      return undefined;
    }
  }

  pathOf({ pointId, volumeId }: PointPart): string {
    return join(this.#directoryOf(pointId), drawnIdSchema.parse(volumeId), 'data');
  }

  async capture(
    from: CopyFiles,
    to: PointPart,
    { isClone, baseId, signal }: CaptureOptions,
  ): Promise<Capture> {
    const { listing } = await listDirectory(this.#clock, from.path, {}, signal);
    // The sync has saved the digests of these files, so they are not read again.
    const prover = await directoryProver(this.#clock)(from.path, from.setFolder, false);
    const { text: proof } = await prover.prove(listing, this.#clock.now(), signal);
    const { changedAt, entries } = totalsOf(listing);

    if (isClone) {
      const write = async () => {
        await this.#cp(from.path, await this.#create(to), true, signal);
        return await this.scan(to, signal);
      };
      return { proof, changedAt, neededBytes: entries * entryBytes, write };
    }

    const base = baseId === undefined ? undefined : { ...to, pointId: baseId };
    const saved = base && (await orMissing(fs.readFile(this.#indexOf(base))));
    const [before, index] = [new NumberTable(saved), new NumberTable()];
    const isChanged = (file: Entry) => before.get(keyOf(file)) !== index.get(keyOf(file));
    const looksUnchanged = (file: Entry) => before.get(keyOf(file)) !== undefined;

    let neededBytes = entries * entryBytes;
    for await (const directory of eachDirectory(listing, this.#clock, signal))
      for (const file of filesOf(directory)) {
        index.set(keyOf(file), textHash(`${prover.hashOf(file)} ${file.links}`));
        if (isChanged(file)) neededBytes += file.diskBytes;
      }

    const write = async () => {
      const path = await this.#create(to);
      await fs.writeFile(this.#indexOf(to), index.bytes);
      const sharing = base && saved ? [`--link-dest=${this.pathOf(base)}`] : [];
      await this.#run('rsync', [...rsyncFlags, '--recursive', ...sharing, `${from.path}/`, path], signal);
      return await this.#unshareChanged(
        { path: from.path, listing },
        to,
        { isChanged, looksUnchanged },
        signal,
      );
    };
    return { proof, changedAt, neededBytes, write };
  }

  /** rsync reuses files by size and modification time, but a memory-mapped database can change and keep both. */
  async #unshareChanged(
    from: { readonly path: string; readonly listing: Listing },
    to: PointPart,
    { isChanged, looksUnchanged }: Record<'isChanged' | 'looksUnchanged', (file: Entry) => boolean>,
    signal: AbortSignal,
  ): Promise<Listing> {
    const written = await this.scan(to, signal);
    const inodes = new Set<string>();
    for await (const directory of eachDirectory(from.listing, this.#clock, signal)) {
      const changed = new Map([...filesOf(directory)].filter(isChanged).map((file) => [file.path, file]));
      const copy = changed.size > 0 ? written.get(directory.path) : undefined;
      for (const { path, links } of copy ? filesOf(copy) : []) {
        const original = changed.get(path);
        // A draft may have files that its index lacks, which only their link count reveals.
        if (original && (looksUnchanged(original) || links > original.links)) inodes.add(original.inode);
      }
    }
    if (inodes.size === 0) return written;

    // All names of a file are copied together, so that they stay linked to each other.
    const names: string[] = [];
    for await (const directory of eachDirectory(from.listing, this.#clock, signal))
      for (const { inode, path } of filesOf(directory)) if (inodes.has(inode)) names.push(`./${path}\0`);
    const list = Buffer.from(names.join(''), 'latin1');
    const again = ['--files-from=-', '--from0', '--ignore-times', `${from.path}/`, this.pathOf(to)];
    await this.#run('rsync', [...rsyncFlags, ...again], signal, list);
    return await this.scan(to, signal);
  }

  async captureLive(from: string, to: PointPart, isClone: boolean): Promise<LocalCopy> {
    return new DiskCopy(this.#clock, from, await this.#create(to), isClone);
  }

  flush(id: string, signal: AbortSignal): Promise<void> {
    return syncFileSystem(this.#directoryOf(id), signal);
  }

  async writeLabel({ id, ...label }: PointLabel): Promise<void> {
    await writeDurably(join(this.#directoryOf(id), labelName), `${JSON.stringify(label)}\n`);
  }

  async scan(part: PointPart, signal: AbortSignal): Promise<Listing> {
    return (await listDirectory(this.#clock, this.pathOf(part), {}, signal)).listing;
  }

  async prove(part: PointPart, listing: Listing, signal: AbortSignal): Promise<string> {
    const path = this.pathOf(part);
    const prover = await directoryProver(this.#clock)(path, dirname(path), true);
    return (await prover.prove(listing, this.#clock.now(), signal)).text;
  }

  copyOut(part: PointPart, to: string, isClone: boolean, signal: AbortSignal): Promise<void> {
    return this.#cp(this.pathOf(part), to, isClone, signal);
  }

  stopSharing(part: PointPart): Promise<void> {
    return fs.rm(this.#indexOf(part), { force: true });
  }

  async remove(id: string, signal: AbortSignal): Promise<void> {
    const directory = this.#directoryOf(id);
    await fs.rm(join(directory, labelName), { force: true });
    await orMissing(syncDirectory(directory));
    await this.#rm(directory, signal);
  }

  removePart(part: PointPart, signal: AbortSignal): Promise<void> {
    return this.#rm(dirname(this.pathOf(part)), signal);
  }

  #directoryOf(id: string): string {
    if (isPointId(id)) return join(this.#root, id);
    throw new SkepError('InvalidRequest', `${JSON.stringify(id)} is not the ID of a restore point`);
  }

  #indexOf(part: PointPart): string {
    return join(dirname(this.pathOf(part)), indexName);
  }

  /** Other users of the host must not reach the files, which may include setuid programs. */
  async #create(part: PointPart): Promise<string> {
    const path = this.pathOf(part);
    await fs.mkdir(path, { recursive: true, mode: 0o700 });
    return path;
  }

  #cp(from: string, to: string, isClone: boolean, signal: AbortSignal): Promise<void> {
    return this.#run('cp', ['-a', `--reflink=${isClone ? 'always' : 'never'}`, '-T', `${from}/`, to], signal);
  }

  #rm(path: string, signal: AbortSignal): Promise<void> {
    return this.#run('rm', ['-rf', '--one-file-system', '--', path], signal);
  }

  async #run(program: string, args: readonly string[], signal: AbortSignal, stdin?: Buffer): Promise<void> {
    const input = stdin && Readable.from([stdin]);
    const end = await runTreeProgram(program, args, { clock: this.#clock, signal, input });
    if (end.status !== 0) throw programFailure(program, end);
  }
}
