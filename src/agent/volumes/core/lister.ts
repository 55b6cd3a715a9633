/** Makes a listing from the output of `find`, and from the listing before it. */
import {
  type Directory,
  inodeOf,
  type Listing,
  makeDirectory,
  parseRecord,
  pathBelow,
  recordsOf,
} from './listing.ts';

/** A directory that `find` has not left yet. */
interface OpenDirectory extends Pick<Directory, 'path' | 'record'> {
  /** Of the files that came with a whole record. */
  readonly records: string[];
  /** Of the other files. */
  readonly quietInodes: string[];
}

const directoryPattern = /^\S+ \S+ \S+ \S+ d /;

export class Lister {
  readonly #before: Listing;
  readonly #mapped: ReadonlySet<string>;
  /** An open directory only holds its place in the order. */
  readonly #directories = new Map<string, Directory | undefined>();
  /** By depth. */
  readonly #open: OpenDirectory[] = [];
  #lacksRecords = false;

  /** @param mapped inodes of files that a process has mapped for writing */
  constructor(before: Listing = new Map(), mapped: ReadonlySet<string> = new Set()) {
    this.#before = before;
    this.#mapped = mapped;
  }

  /** Takes one line of `findExpression`. A directory comes right before all that it holds. */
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

  /** Undefined: an old file is new at its path, as after a directory was renamed. Only whole records can tell more. */
  finish(): Listing | undefined {
    this.#leaveUntil(0);
    return this.#lacksRecords ? undefined : (this.#directories as Listing);
  }

  #enter(line: string, parent: OpenDirectory | undefined): void {
    // A part of a string keeps the whole of it in memory, and that is a large piece of the output.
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

/** A file gets a new ctime also when it gets another name. So the old records of the quiet ones still hold. */
function keptRecords({ record, quietInodes }: OpenDirectory, before: Directory | undefined): string[] {
  if (before === undefined || quietInodes.length === 0) return [];
  if (inodeOf(before.record) !== inodeOf(record)) return [];
  const quiet = new Set(quietInodes);
  return recordsOf(before).filter((record) => quiet.has(inodeOf(record)));
}
