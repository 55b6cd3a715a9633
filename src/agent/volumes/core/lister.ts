/** Builds a listing from the output of `find` and the previous listing. */
import {
  type Directory,
  inodeOf,
  type Listing,
  makeDirectory,
  parseRecord,
  pathBelow,
  recordsOf,
} from './listing.ts';

/** A directory that `find` is still traversing. */
interface OpenDirectory extends Pick<Directory, 'path' | 'record'> {
  /** The files printed with a full record. */
  readonly records: string[];
  /** The files printed with only an inode. */
  readonly quietInodes: string[];
}

const directoryPattern = /^\S+ \S+ \S+ \S+ d /;

export class Lister {
  readonly #before: Listing;
  readonly #mapped: ReadonlySet<string>;
  /** Open directories have an undefined placeholder, to preserve the order. */
  readonly #directories = new Map<string, Directory | undefined>();
  /** Indexed by depth. */
  readonly #open: OpenDirectory[] = [];
  #lacksRecords = false;

  /** @param mapped inodes of files that a process has mapped for writing */
  constructor(before: Listing = new Map(), mapped: ReadonlySet<string> = new Set()) {
    this.#before = before;
    this.#mapped = mapped;
  }

  /** Adds one line of `findExpression` output. Each directory immediately precedes its contents. */
  add(line: string): void {
    const gap = line.indexOf(' ');
    const depth = Number(line.slice(0, gap));
    const record = line.slice(gap + 1);
    this.#leaveUntil(depth);
    const parent = this.#open.at(-1);
    if (!record.includes(' ')) parent?.quietInodes.push(record);
    else if (!directoryPattern.test(record)) parent?.records.push(record);
    else this.#enter(record, parent);
  }

  /**
   * Returns undefined if an old file appears at a new path, such as after a directory rename. A full listing is then
   * required.
   */
  finish(): Listing | undefined {
    this.#leaveUntil(0);
    return this.#lacksRecords ? undefined : (this.#directories as Listing);
  }

  #enter(line: string, parent: OpenDirectory | undefined): void {
    // Copy the string, because a slice would keep a large chunk of output in memory.
    const record = line.split(' ').join(' ');
    const path = parent === undefined ? '' : pathBelow(parent.path, parseRecord(record, '').path);
    this.#open.push({ path, record, records: [], quietInodes: [] });
    this.#directories.set(path, undefined);
  }

  #leaveUntil(depth: number): void {
    while (this.#open.length > depth) {
      const open = this.#open.pop() as OpenDirectory;
      this.#directories.set(open.path, this.#close(open));
    }
  }

  #close(open: OpenDirectory): Directory {
    const before = this.#before.get(open.path);
    const hasMapped = this.#hasMapped(open);
    const mayShare = before?.record === open.record && !before.hasMapped && !hasMapped;
    if (mayShare && hasOnlyFilesOf(open, before)) return before;
    const kept = keptRecords(open, before);
    this.#lacksRecords ||= kept.length !== open.quietInodes.length;
    const directory = makeDirectory(open, kept.concat(open.records), hasMapped);
    return mayShare && directory.fileRecords === before.fileRecords ? before : directory;
  }

  #hasMapped({ records, quietInodes }: OpenDirectory): boolean {
    const isMapped = (inode: string): boolean => this.#mapped.has(inode);
    return this.#mapped.size > 0 && (quietInodes.some(isMapped) || records.map(inodeOf).some(isMapped));
  }
}

const hasOnlyFilesOf = ({ records, quietInodes }: OpenDirectory, before: Directory): boolean =>
  records.length === 0 &&
  quietInodes.length === before.fileCount &&
  quietInodes.reduce((sum, inode) => sum + Number(inode), 0) === before.inodeSum;

/** Renaming or linking a file also updates its ctime, so records of files with an old ctime are still valid. */
function keptRecords({ record, quietInodes }: OpenDirectory, before: Directory | undefined): string[] {
  if (before === undefined || quietInodes.length === 0) return [];
  if (inodeOf(before.record) !== inodeOf(record)) return [];
  const quiet = new Set(quietInodes);
  return recordsOf(before).filter((record) => quiet.has(inodeOf(record)));
}
