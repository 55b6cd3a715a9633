/**
 * A directory tree as listed by `find`. Later listings need full records only for entries with a new ctime, and reuse
 * unchanged directories from the previous listing. Each character of a path represents one byte, because names need not
 * be UTF-8.
 */

/** The kernel timestamps files with the time of its last tick. */
export const tickMs = 20;
/** Some file systems keep only whole seconds. */
export const coarseTickMs = 1_000;

export interface Entry {
  readonly inode: string;
  readonly links: number;
  readonly diskBytes: number;
  /** In seconds since 1970, at full precision. */
  readonly ctime: string;
  /** The file type letter, as in `find -type`. */
  readonly kind: string;
  readonly size: number;
  readonly mtime: string;
  /** Mode, owner and group. */
  readonly rights: string;
  /** Relative to the root of the listing, whose own path is empty. */
  readonly path: string;
  /** The target of a symbolic link. */
  readonly target: string;
}

/**
 * A directory and its non-directory entries. They are stored as text records, which use far less memory than objects.
 */
export interface Directory {
  readonly path: string;
  /** The directory's own record. */
  readonly record: string;
  readonly fileRecords: string;
  readonly fileCount: number;
  readonly inodeSum: number;
  /** These two include the directory itself. `changedAt` is the newest ctime, in ms since 1970. */
  readonly diskBytes: number;
  readonly changedAt: number;
  /** Whether any file has multiple hard links. */
  readonly hasLinks: boolean;
  /** Whether any file is memory-mapped for writing. */
  readonly hasMapped: boolean;
}

/** Directories by path, with parents before their children. */
export type Listing = ReadonlyMap<string, Directory>;

const recordFormat = '%d %i %n %b %C@ %y %s %T@ %m,%U:%G %f/%l\\0';
const recordPattern = /^(\d+) (\d+) (\d+) (\S+) (.) (\d+) (\S+) (\S+) ([^/]*)\/(.*)$/s;

/**
 * Builds the `find` expression. Printing a full record costs more than the stat call.
 * @param since if set, only the inode is printed for files with an older ctime
 */
export function findExpression(since: number | undefined): string[] {
  if (since === undefined) return ['-printf', recordFormat];
  const isNews = ['(', '-type', 'd', '-o', '-newerct', `@${since / 1_000}`, ')'];
  return [...isNews, '-printf', recordFormat, '-o', '-printf', '%d %i\\0'];
}

export const pathBelow = (directory: string, name: string): string =>
  directory === '' ? name : `${directory}/${name}`;

export const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

export const inodeOf = (record: string): string => record.slice(0, record.indexOf(' '));

/** The entry's ctime in milliseconds since the Unix epoch. */
export const ctimeOf = ({ ctime }: Entry): number => Number(ctime) * 1_000;

export function parseRecord(record: string, directory: string): Entry {
  const parts = recordPattern.exec(record) ?? [];
  const [, inode = '', links, blocks, ctime = '', kind = '', size, mtime = '', rights = ''] = parts;
  const [name = '', target = ''] = parts.slice(9);
  const numbers = { links: Number(links), diskBytes: Number(blocks) * 512, size: Number(size) };
  return { inode, ctime, kind, mtime, rights, path: pathBelow(directory, name), target, ...numbers };
}

export const recordsOf = ({ fileRecords }: Directory): string[] =>
  fileRecords === '' ? [] : fileRecords.split('\0');

export const ownEntry = ({ record, path }: Directory): Entry => ({
  ...parseRecord(record, ''),
  path,
  target: '',
});

export function* filesOf(directory: Directory): Generator<Entry> {
  for (const record of recordsOf(directory)) yield parseRecord(record, directory.path);
}

export function makeDirectory(
  { path, record }: Pick<Directory, 'path' | 'record'>,
  records: readonly string[],
  hasMapped = false,
): Directory {
  const own = parseRecord(record, '');
  let { diskBytes } = own;
  let changedAt = ctimeOf(own);
  let inodeSum = 0;
  let hasLinks = false;
  for (const record of records) {
    const [inode, links, blocks, ctime] = record.split(' ', 4);
    inodeSum += Number(inode);
    hasLinks ||= links !== '1';
    diskBytes += Number(blocks) * 512;
    changedAt = Math.max(changedAt, Number(ctime) * 1_000);
  }
  const files = { fileRecords: records.join('\0'), fileCount: records.length };
  return { path, record, ...files, inodeSum, diskBytes, changedAt, hasLinks, hasMapped };
}

export interface Totals extends Pick<Directory, 'diskBytes' | 'changedAt' | 'hasLinks'> {
  /** The number of files and directories. */
  readonly entries: number;
}

export function totalsOf(listing: Listing): Totals {
  const totals = { entries: 0, diskBytes: 0, changedAt: 0, hasLinks: false };
  for (const directory of listing.values()) {
    totals.entries += 1 + directory.fileCount;
    totals.diskBytes += directory.diskBytes;
    totals.changedAt = Math.max(totals.changedAt, Math.floor(directory.changedAt));
    totals.hasLinks ||= directory.hasLinks;
  }
  return totals;
}
