/**
 * A directory's proof is a hash of its names, types, owners, modes and links, and its files' times and contents. Both
 * ends of a transfer compute it from their own disks. Digests are cached while a file's inode and ctime are unchanged,
 * so only changed files are read.
 */

import { sumOf, textHash, withText } from '../../core/text-hash.ts';
import {
  coarseTickMs,
  ctimeOf,
  type Directory,
  type Entry,
  filesOf,
  inodeOf,
  type Listing,
  ownEntry,
  parentOf,
} from './listing.ts';
import { NumberTable } from './number-table.ts';

export interface ReadOptions {
  /** Any change to a file with an older ctime is guaranteed to update its ctime. */
  readonly settledAt: number;
  /** Whether the directory is being written to. If so, only settled files are read. */
  readonly isLive: boolean;
  /** Inodes of files that a process has mapped for writing. */
  readonly mapped?: ReadonlySet<string> | undefined;
  /** Larger files are not read. */
  readonly maxBytes?: number | undefined;
}

export interface UnreadFile extends Pick<Entry, 'path' | 'inode' | 'size'> {
  /** Records the digest of the file's content. */
  add(digest: number): void;
}

export interface Proof {
  /** Equal for directories with identical contents. */
  readonly text: string;
  /** Equal for directories with the same names, kinds, sizes and mtimes. Older releases compare only this. */
  readonly fingerprint: string;
}

/** The hash of one file. A proof shows only that two copies differ, and samples can show where. */
export interface Sample {
  readonly path: string;
  readonly hash: number;
}

/** Limits the samples of one volume by the total length of their paths. */
const sampleChars = 2_000;

/** One directory's contribution to the proof. */
interface Part {
  sum: number;
  fingerprint: number;
  /** Covers every entry's inode and ctime, so it is meaningful only on this disk. */
  version: number;
  readonly linked: Pick<Entry, 'inode' | 'path'>[];
  /** Whether all digests stay valid for as long as the directory's listing does. */
  isSettled: boolean;
}

export const fileKey = ({ inode, size, ctime }: Entry): number => textHash(`f ${inode} ${size} ${ctime}`);
const directoryKey = (path: string, inode: string): number => textHash(`d ${inode} ${path}`);
const versionKey = textHash('version');
/** Placeholder digest for a memory-mapped file, which can change without a new ctime. */
const untrusted = -1;

export class Digests {
  /** Digests saved by the previous transfer. */
  readonly #before: NumberTable;
  readonly #settled = new NumberTable();
  /** Digests that are valid only for the time when writes were paused. */
  readonly #unsettled = new Map<number, number>();
  readonly #parts = new WeakMap<Directory, Part>();

  constructor(before: NumberTable) {
    this.#before = before;
  }

  /** Whether this directory inode was at this path in every proof since the given time. */
  wasThere(since: number, path: string, inode: string): boolean {
    return (this.#before.get(directoryKey(path, inode)) ?? Infinity) <= since;
  }

  /** Yields the files that the caller still needs to hash. */
  *unread(
    directory: Directory,
    { settledAt, isLive, mapped, maxBytes = Infinity }: ReadOptions,
  ): Generator<UnreadFile> {
    if (this.#parts.has(directory)) return;
    for (const file of filesOf(directory)) {
      if (file.kind !== 'f' || file.size > maxBytes) continue;
      const key = fileKey(file);
      const isMapped = mapped?.has(file.inode) === true;
      if (isMapped) this.#settled.set(key, untrusted);
      const isSettled = !isMapped && changedBy(file) < settledAt;
      if (this.#digestOf(key) !== undefined || (isLive && !isSettled)) continue;
      const table = isSettled ? this.#settled : this.#unsettled;
      yield { path: file.path, inode: file.inode, size: file.size, add: (digest) => table.set(key, digest) };
    }
  }

  /** Precomputes the directory's part of the proof, if all its files have been read. */
  prepare(directory: Directory): void {
    this.#partOf(directory);
  }

  /** Returns undefined if any file has not been read. */
  prove(listing: Listing): Proof | undefined {
    const linked = new Map<string, { names: number; sum: number }>();
    let [entries, sum, fingerprint] = [0, 0, 0];
    for (const directory of listing.values()) {
      const part = this.#partOf(directory);
      if (part === undefined) return undefined;
      entries += 1 + directory.fileCount;
      sum = sumOf(sum, part.sum);
      fingerprint = sumOf(fingerprint, part.fingerprint);
      for (const { inode, path } of part.linked) {
        const others = linked.get(inode) ?? { names: 0, sum: 0 };
        linked.set(inode, { names: others.names + 1, sum: withText(others.sum, path) });
      }
    }

    // A file's other hard links may be outside the directory.
    for (const file of linked.values()) if (file.names > 1) sum = withText(sum, `linked ${file.sum}`);
    return { text: `${entries}-${sum}`, fingerprint: `${entries}-${fingerprint}` };
  }

  /** Samples the first files of these listings. */
  sample(listings: readonly Listing[]): Sample[] {
    const samples: Sample[] = [];
    let chars = 0;
    for (const directory of listings.flatMap((listing) => [...listing.values()])) {
      for (const file of filesOf(directory)) {
        chars += file.path.length;
        if (chars > sampleChars) return samples;
        samples.push({ path: file.path, hash: this.hashOf(file) });
      }
    }
    return samples;
  }

  /** The path of a sampled file that is missing or different in this listing. */
  findMismatch(listing: Listing, samples: readonly Sample[]): string | undefined {
    for (const [parent, wanted] of Map.groupBy(samples, ({ path }) => parentOf(path))) {
      const directory = listing.get(parent);
      const unmatched = new Map(wanted.map(({ path, hash }) => [path, hash]));
      for (const file of directory ? filesOf(directory) : [])
        if (unmatched.has(file.path) && unmatched.get(file.path) === this.hashOf(file))
          unmatched.delete(file.path);

      const [path] = unmatched.keys();
      if (path !== undefined) return path;
    }
    return undefined;
  }

  /** Identifies a file's content, once it has been read. */
  hashOf(file: Entry): number {
    const { kind, rights, mtime, target } = file;
    const content = kind === 'f' ? `${comparableSecond(mtime)} ${this.#digestOf(fileKey(file))}` : target;
    return textHash(`${kind} ${rights} ${content}`);
  }

  /**
   * Returns the state to save for the next transfer: each file's digest, when each directory was first seen at its path,
   * and the listing's version if any later write is certain to change it.
   */
  memory(proved: Listing, settledAt: number): NumberTable {
    for (const { path, record } of proved.values()) {
      const key = directoryKey(path, inodeOf(record));
      this.#settled.set(key, this.#before.get(key) ?? settledAt);
    }

    const isSettled = [...proved.values()].every(
      ({ changedAt, hasMapped }) => changedAt < settledAt && !hasMapped,
    );
    const version = isSettled ? this.#versionOf(proved) : undefined;
    if (version !== undefined) this.#settled.set(versionKey, version);
    return this.#settled;
  }

  /** Whether nothing has changed since the previous transfer. Compares ctimes with each other, never with a clock. */
  isUnchanged(listing: Listing): boolean {
    return this.hasVersion && this.#versionOf(listing) === this.#before.get(versionKey);
  }

  get hasVersion(): boolean {
    return this.#before.get(versionKey) !== undefined;
  }

  /** Undefined unless every directory has been prepared and is settled. */
  #versionOf(listing: Listing): number | undefined {
    let version = 0;
    for (const directory of listing.values()) {
      const part = this.#parts.get(directory);
      if (part === undefined) return undefined;
      version = withText(version, `${part.sum} ${part.version}`);
    }
    return version;
  }

  #digestOf(key: number): number | undefined {
    const known = this.#unsettled.get(key) ?? this.#settled.get(key);
    if (known !== undefined) return known === untrusted ? undefined : known;
    const remembered = this.#before.get(key);
    if (remembered === undefined || remembered === untrusted) return undefined;
    this.#settled.set(key, remembered);
    return remembered;
  }

  #partOf(directory: Directory): Part | undefined {
    const known = this.#parts.get(directory);
    if (known !== undefined) return known;
    const part: Part = { sum: 0, fingerprint: 0, version: 0, linked: [], isSettled: true };
    addOther(part, ownEntry(directory));
    for (const file of filesOf(directory)) {
      if (file.kind !== 'f') addOther(part, file);
      else if (!this.#addFile(part, file)) return undefined;
    }
    if (part.isSettled) this.#parts.set(directory, part);
    return part;
  }

  /** Returns false if the file has not been read. */
  #addFile(part: Part, file: Entry): boolean {
    const { rights, size, path, inode } = file;
    const key = fileKey(file);
    const digest = this.#digestOf(key);
    if (digest === undefined) return false;

    const second = comparableSecond(file.mtime);
    part.sum = withText(part.sum, `f ${rights} ${size} ${second} ${digest} ${path}`);
    part.fingerprint = sumOf(part.fingerprint, oldHash(`${size} ${second} ${path}`));
    part.version = sumOf(part.version, key);
    part.isSettled &&= !this.#unsettled.has(key);
    if (file.links !== 1) part.linked.push({ inode, path });
    return true;
  }
}

function addOther(part: Part, entry: Entry): void {
  const { kind, rights, path, target } = entry;
  part.version = sumOf(part.version, fileKey(entry));
  part.sum = withText(part.sum, `${kind} ${rights} ${path}//${target}`);
  part.fingerprint = sumOf(part.fingerprint, oldHash(`${kind} ${path}`));
}

/** The latest time the file could have changed, given the resolution of its ctime. */
const changedBy = (file: Entry): number =>
  ctimeOf(file) + (Number.isInteger(Number(file.ctime)) ? coarseTickMs : 0);

/** File systems differ in the range and precision of their timestamps. */
const comparableSecond = (mtime: string): number =>
  Math.min(2 ** 31 - 1, Math.max(0, Math.floor(Number(mtime))));

/** FNV-1a, which older releases use for their fingerprints. */
function oldHash(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}
