/**
 * Finds what a pass of a copy must send, so that its cost follows what changed. Size and mtime do not prove that a file
 * is the same: a write through a shared mapping changes neither. So each file with a new ctime is compared by content.
 */
import { type Content, ContentTally } from './copy-content.ts';

/** The kernel gives files the time of its last tick. */
export const tickMs = 20;
/** Some file systems keep only whole seconds. */
export const coarseTickMs = 1_000;

export interface SurveyOptions {
  /** The target has every change before this time, in ms since 1970. 0: nothing is known about the target. */
  readonly since: number;
  /** The inode of each directory at the last pass. Absent: there was none. */
  readonly known?: ReadonlyMap<string, string> | undefined;
  /** For the first pass: whether the target has this very directory at this path. Absent: that is not known. */
  readonly wasThere?: ((path: string, inode: string) => boolean) | undefined;
  /** Inodes of files that a process has mapped for writing. */
  readonly mapped?: ReadonlySet<string> | undefined;
  /** `true`: programs write meanwhile, so files may vanish. */
  readonly isLive?: boolean | undefined;
}

/** Paths are relative. Each character stands for one byte, because names need not be UTF-8. */
export interface Survey {
  readonly entries: number;
  /** What the files take on a disk. */
  readonly bytes: number;
  /** The newest ctime, in ms since 1970. */
  readonly changedAt: number;
  /** The same for directories with the same names, kinds, sizes and mtimes. Older releases compare nothing else. */
  readonly fingerprint: string;
  /** Some file has several names. */
  readonly hasLinks: boolean;
  readonly folders: ReadonlyMap<string, string>;
  /** Absent: all. */
  readonly changedFiles: readonly string[] | undefined;
  readonly content?: Content;
  /** Their entries may have come or gone. Absent: all. */
  readonly changedFolders: readonly string[] | undefined;
}

/** One run of the copying program. */
export interface CopyRun {
  /** Files, and directories without what their subfolders hold. Absent: everything. */
  readonly paths?: readonly string[] | undefined;
  /** `false`: a file with the same size and mtime is skipped. */
  readonly byContent: boolean;
  /** `true`: changed files are written anew. A write in place would also change the other names of a file. */
  readonly hasLinks: boolean;
  readonly isLive: boolean;
  /** Absent: nothing is known about its files. */
  readonly content?: Content | undefined;
}

/** For `find -printf`: kind, inode, links, size, blocks, mtime, ctime and path. */
export const entryFormat = '%y %i %n %s %b %T@ %C@ %P\\0';
const entryPattern = /^(.) (\d+) (\d+) (\d+) (\d+) (\S+) (\S+) (.*)$/s;

/** Longer lists would take too much memory, and save little. */
const listMax = 100_000;

/** File systems differ in the times that they can hold. */
export const comparableSecond = (mtime: string | undefined): number =>
  Math.min(2 ** 31 - 1, Math.max(0, Math.floor(Number(mtime))));

export class Surveyor {
  readonly #options: SurveyOptions;
  readonly #folders = new Map<string, string>();
  readonly #content = new ContentTally();
  #files: string[] | undefined;
  #changedFolders: string[] | undefined;
  /** The outermost directory around the current entry that is new or was renamed. Its files keep their old ctimes. */
  #moved: string | undefined;
  #entries = 0;
  #bytes = 0;
  #changedAt = 0;
  #sum = 0;
  #hasLinks = false;

  constructor(options: SurveyOptions) {
    this.#options = options;
    this.#files = options.since > 0 ? [] : undefined;
    this.#changedFolders = options.known && [];
  }

  /** Takes one entry in `entryFormat`. A directory comes right before all that it holds. */
  add(entry: string): void {
    const [, kind, inode = '', links, size, blocks, mtime, ctime, path = ''] = entryPattern.exec(entry) ?? [];
    const { since, known, wasThere, mapped } = this.#options;
    const second = comparableSecond(mtime);
    this.#entries += 1;
    this.#changedAt = Math.max(this.#changedAt, Math.floor(Number(ctime) * 1_000));
    this.#bytes += Number(blocks) * 512;
    this.#sum =
      (this.#sum + hashOf(kind === 'f' ? `${size} ${second} ${path}` : `${kind} ${path}`)) % 2 ** 52;
    if (this.#moved !== undefined && !path.startsWith(this.#moved)) this.#moved = undefined;
    const isRecent = Number(ctime) * 1_000 >= since;
    if (kind === 'd' && !(known === undefined ? wasThere?.(path, inode) : known.get(path) === inode))
      this.#moved ??= path === '' ? '' : `${path}/`;
    const isChanged = isRecent || this.#moved !== undefined;
    if (kind === 'd') {
      this.#folders.set(path, inode);
      if (isChanged) this.#changedFolders = listed(this.#changedFolders, path === '' ? './' : `${path}/`);
      return;
    }
    this.#content.add(path, inode, Number(size), Number(blocks) * 512);
    this.#hasLinks ||= links !== '1';
    if (!isChanged && mapped?.has(inode) !== true) return;
    this.#files = listed(this.#files, path);
    // Only a run over everything finds its other names.
    if (links !== '1') this.#changedFolders = undefined;
  }

  get survey(): Survey {
    return {
      entries: this.#entries,
      bytes: this.#bytes,
      changedAt: this.#changedAt,
      fingerprint: `${this.#entries}-${this.#sum}`,
      hasLinks: this.#hasLinks,
      folders: this.#folders,
      changedFiles: this.#files,
      content: this.#content,
      changedFolders: this.#changedFolders,
    };
  }
}

function listed(list: string[] | undefined, path: string): string[] | undefined {
  return list !== undefined && list.push(path) <= listMax ? list : undefined;
}

/** FNV-1a, because older releases make their fingerprints with it. */
function hashOf(text: string): number {
  let hash = 0x811c9dc5;
  for (let at = 0; at < text.length; at++) hash = Math.imul(hash ^ text.charCodeAt(at), 0x01000193);
  return hash >>> 0;
}

/** The files go first. The second run then skips them, and deletes what is gone. */
export function runsFor({
  changedFiles,
  changedFolders,
  content,
}: Survey): Pick<CopyRun, 'paths' | 'byContent' | 'content'>[] {
  if (changedFiles === undefined) return [{ byContent: true, content }];
  const runs = [
    { paths: changedFiles, byContent: true, content },
    { paths: changedFolders, byContent: false },
  ];
  return runs.filter(({ paths }) => paths?.length !== 0);
}

/** For `find -printf`, of the entries with a new ctime. */
export const recentFormat = '%y %T@ %P\\0';

/**
 * Takes the entries that changed in a period. Returns true for one that sizes and mtimes may not show: a file whose mtime
 * lies outside the period, or a directory that may have been renamed, which also changes the directory above it.
 */
export function hiddenChanges(from: number, to: number): (entry: string) => boolean {
  const folders = new Set<string>();
  return (entry) => {
    const [, kind, mtime, path = ''] = /^(.) (\S+) (.*)$/s.exec(entry) ?? [];
    if (kind !== 'd') return kind === 'f' && (Number(mtime) * 1_000 < from || Number(mtime) * 1_000 > to);
    folders.add(path);
    return path !== '' && folders.has(path.slice(0, Math.max(0, path.lastIndexOf('/'))));
  };
}

const livePassesMax = 8;
const shortPassMs = 500;

/** Whether another pass beside the running programs would make the last one shorter. */
export function isWorthAnotherPass(tookMs: readonly number[]): boolean {
  const [last = Infinity, before = Infinity] = tookMs.toReversed();
  return tookMs.length === 0 || (tookMs.length < livePassesMax && last > shortPassMs && last < before * 0.8);
}

/** The inodes of files that `/proc/PID/maps` shows as shared and writable. */
export const mappedInodes = (maps: string): string[] =>
  [...maps.matchAll(/^\S+ .w.s \S+ \S+ ([1-9]\d*) /gm)].flatMap(([, inode]) => inode ?? []);
