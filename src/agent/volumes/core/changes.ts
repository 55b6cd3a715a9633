/**
 * Finds what a copy pass must transfer, so its cost is proportional to the changes. Size and mtime do not prove that a
 * file is unchanged, because a write through a shared mapping updates neither. Any file with a new ctime is therefore
 * treated as changed.
 */
import {
  ctimeOf,
  type Directory,
  type Entry,
  filesOf,
  inodeOf,
  type Listing,
  makeDirectory,
  ownEntry,
  parentOf,
  parseRecord,
  recordsOf,
} from './listing.ts';

/** The current contents of a copy's target. */
export interface Held {
  /** Expressed as source records. A file whose record differs from the source's is out of date. */
  readonly listing: Listing;
  /** These files include every change made before this time, in ms since 1970. */
  readonly since: number;
}

export interface Changes {
  /** Each directory that is in `busy` or has changed files, listing only those files. */
  readonly files: Listing;
  /** Directories that are new, or may have had entries added or removed. */
  readonly busy: readonly string[];
  /** Target entries that are missing from the source or have a different type there. Excludes their descendants. */
  readonly gone: readonly string[];
}

/** @param mapped inodes of files that a process has mapped for writing */
export function changesBetween(previous: Held, source: Listing, mapped?: ReadonlySet<string>): Changes {
  const files = new Map<string, Directory>();
  const gone = [...previous.listing.keys()].filter((path) => !source.has(path) && source.has(parentOf(path)));
  const busy = new Set(gone.map(parentOf));
  for (const [path, directory] of source) {
    const old = previous.listing.get(path);
    if (old === directory && directory.changedAt < previous.since && !directory.hasMapped && !busy.has(path))
      continue;

    const { changed, goneFiles } = old
      ? compareFiles(old, directory, previous.since, mapped)
      : { changed: directory };
    for (const file of goneFiles ?? []) gone.push(file);
    const isNews = old?.record !== directory.record || ctimeOf(ownEntry(directory)) >= previous.since;
    if (isNews || goneFiles?.length !== 0) busy.add(path);
    if (busy.has(path) || changed.fileCount > 0) files.set(path, changed);
  }
  return { files: withOtherNames(files, source), busy: [...busy], gone };
}

function compareFiles(
  old: Directory,
  directory: Directory,
  since: number,
  mapped: ReadonlySet<string> | undefined,
) {
  const unmatched = new Set(recordsOf(old));
  const isChanged = (record: string): boolean =>
    !unmatched.delete(record) ||
    Number(record.split(' ', 4)[3]) * 1_000 >= since ||
    mapped?.has(inodeOf(record)) === true;
  const changed = makeDirectory(directory, recordsOf(directory).filter(isChanged));
  const present = new Set(Array.from(filesOf(changed), ({ path }) => path));
  const paths = Array.from(unmatched, (record) => parseRecord(record, directory.path).path);
  return { changed, goneFiles: paths.filter((path) => !present.has(path)) };
}

/** Hard links are preserved only if all links to a file are copied together. */
function withOtherNames(files: Listing, source: Listing): Listing {
  const lacking = new Map<string, number>();
  for (const directory of files.values())
    for (const { inode, links } of directory.hasLinks ? filesOf(directory) : [])
      lacking.set(inode, (lacking.get(inode) ?? links) - 1);
  if (![...lacking.values()].some((names) => names > 0)) return files;

  const all = new Map<string, Directory>();
  for (const [path, directory] of source) {
    const changed = files.get(path);
    const isWanted = (record: string): boolean => (lacking.get(inodeOf(record)) ?? 0) > 0;
    const names = directory.hasLinks ? recordsOf(directory).filter(isWanted) : [];
    if (names.length > 0)
      all.set(path, makeDirectory(directory, [...new Set(names.concat(changed ? recordsOf(changed) : []))]));
    else if (changed !== undefined) all.set(path, changed);
  }
  return all;
}

/**
 * Infers the target's contents after an earlier transfer. Files in a renamed directory keep their old ctimes.
 * @param wasThere whether the target has this directory inode at this path
 */
export function heldSince(
  since: number,
  source: Listing,
  wasThere: (path: string, inode: string) => boolean,
): Held {
  const listing = new Map<string, Directory>();
  for (const [path, directory] of since > 0 ? source : [])
    if ((path === '' || listing.has(parentOf(path))) && wasThere(path, inodeOf(directory.record)))
      listing.set(path, directory);
  return { listing, since };
}

/** Returns a record that matches no file, so the next pass sends the file. */
const outdated = (record: string): string => `0${record.slice(record.indexOf(' '))}`;

/** The target's listing after it has received all changes except those matching `isLeft`. */
export function withoutChanges(source: Listing, changes: Changes, isLeft: (file: Entry) => boolean): Listing {
  const listing = new Map(source);
  for (const [path, changed] of changes.files) {
    const left = new Set(recordsOf(changed).filter((record) => isLeft(parseRecord(record, path))));
    const directory = source.get(path);
    if (left.size === 0 || directory === undefined) continue;
    const records = recordsOf(directory).map((record) => (left.has(record) ? outdated(record) : record));
    listing.set(path, makeDirectory(directory, records));
  }
  return listing;
}

/** The record fields that copying preserves: kind, size, mtime, permissions, name and link target. */
const copiedPart = (record: string): string => record.replace(/^(?:\S+ ){4}/, '');

/**
 * Checks a directory against the local target's own listing, because entries may have been renamed or replaced during
 * the copy.
 */
export function confirmDirectory(source: Directory | undefined, target: Directory): Directory {
  const wanted = new Map((source ? recordsOf(source) : []).map((record) => [copiedPart(record), record]));
  let confirmed = 0;
  const records = recordsOf(target).map((record) => {
    const original = wanted.get(copiedPart(record));
    if (original !== undefined) confirmed += 1;
    return original ?? outdated(record);
  });
  if (source === undefined || !hasSameAttributes(ownEntry(source), ownEntry(target)))
    return makeDirectory({ ...target, record: outdated(target.record) }, records);
  const isWhole = confirmed === source.fileCount && confirmed === target.fileCount;
  return isWhole ? source : makeDirectory(source, records);
}

const hasSameAttributes = (a: Entry, b: Entry): boolean => a.rights === b.rights && a.mtime === b.mtime;

/** The newest mtime among the directory's regular files, in ms since 1970. */
export function newestMtimeIn(directory: Directory): number {
  let newest = 0;
  for (const file of filesOf(directory)) if (file.kind === 'f') newest = Math.max(newest, mtimeOf(file));
  return newest;
}

const mtimeOf = ({ mtime }: Entry): number => Number(mtime) * 1_000;

/**
 * Whether comparing sizes and mtimes with an earlier copy could miss a change: a changed file has an mtime that the copy
 * may have too, or a directory may have been renamed, which also changes its parent.
 * @param from the last flush before that copy. A file written after it can change again without a new timestamp
 * @param newestMtime of all files in that copy
 */
export function hidesChanges(listing: Listing, from: number, newestMtime: number): boolean {
  const isRecent = (entry: Entry): boolean => ctimeOf(entry) > from;
  for (const [path, directory] of listing) {
    if (directory.changedAt <= from) continue;
    const parent = path === '' ? undefined : listing.get(parentOf(path));
    if (parent !== undefined && isRecent(ownEntry(parent)) && isRecent(ownEntry(directory))) return true;
    for (const file of filesOf(directory))
      if (file.kind === 'f' && isRecent(file) && mtimeOf(file) <= newestMtime) return true;
  }
  return false;
}

/**
 * The inodes of files that `/proc/PID/maps` shows as shared and writable.
 * @param devices limits them to these file systems, given as in /proc/PID/mountinfo
 */
export const mappedInodes = (maps: string, devices?: readonly string[]): string[] =>
  [...maps.matchAll(/^\S+ .w.s \S+ (\w+):(\w+) ([1-9]\d*) /gm)].flatMap(([, major, minor, inode = '']) =>
    devices?.includes(`${Number(`0x${major}`)}:${Number(`0x${minor}`)}`) === false ? [] : inode,
  );
