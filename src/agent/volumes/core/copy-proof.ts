/**
 * The proof of a directory is a hash of its names, kinds, owners, modes, links, and the times and content of its files. Both
 * ends of a copy make one from their own disks. A digest is kept while the inode and ctime of its file stay the same, so
 * a proof reads only what has changed.
 */
import { coarseTickMs, comparableSecond } from './copy-survey.ts';
import { NumberTable } from './number-table.ts';
import { textHash, withText } from './text-hash.ts';

/** For `find -printf`. No path holds two slashes in a row. */
export const proofFormat = '%y %i %n %s %T@ %C@ %m,%U:%G %P//%l\\0';
const entryPattern = /^(.) (\d+) (\d+) (\d+) (\S+) (\S+) (\S+) (.*?)\/\/(.*)$/s;

export interface ProofOptions {
  /** Files with an older ctime do not change without getting a new one. */
  readonly settledAt: number;
  /** `true`: programs write meanwhile. So nothing is proved, and only settled files are read. */
  readonly isLive: boolean;
  /** Inodes of files that a process has mapped for writing. */
  readonly mapped?: ReadonlySet<string> | undefined;
}

export interface UnreadFile {
  readonly path: string;
  readonly inode: string;
  readonly size: number;
  /** Takes the digest of its content. */
  add(digest: number): void;
}

const folderKey = (path: string, inode: string): number => textHash(`d ${inode} ${path}`);

/** Whether this very directory was at this path in every proof since that time. */
export const wasThere = (memory: NumberTable, since: number, path: string, inode: string): boolean =>
  (memory.get(folderKey(path, inode)) ?? Infinity) <= since;

export class Proof {
  /** For the next proof: the digest of each file, and since when each directory is at its path. */
  readonly memory = new NumberTable();
  readonly #before: NumberTable;
  readonly #options: ProofOptions;
  /** By inode. */
  readonly #linked = new Map<string, { names: number; sum: number }>();
  #entries = 0;
  #sum = 0;

  constructor(before: NumberTable, options: ProofOptions) {
    this.#before = before;
    this.#options = options;
  }

  /** Takes one entry in `proofFormat`. The caller reads the file that this returns. */
  add(entry: string): UnreadFile | undefined {
    const [, kind, inode = '', links, size, mtime, ctime, rights, path = '', target] =
      entryPattern.exec(entry) ?? [];
    const { settledAt, isLive, mapped } = this.#options;
    this.#entries += 1;
    if (kind === 'd') this.#noteFolder(folderKey(path, inode));
    if (kind !== 'f') {
      this.#count(`${kind} ${rights} ${path}//${target}`);
      return undefined;
    }
    if (links !== '1') {
      const { names = 0, sum = 0 } = this.#linked.get(inode) ?? {};
      this.#linked.set(inode, { names: names + 1, sum: withText(sum, path) });
    }
    const key = textHash(`f ${inode} ${size} ${ctime}`);
    const changedBy = Number(ctime) * 1_000 + (Number.isInteger(Number(ctime)) ? coarseTickMs : 0);
    const isSettled = changedBy < settledAt && mapped?.has(inode) !== true;
    const add = (digest: number): void => {
      if (isSettled) this.memory.set(key, digest);
      this.#count(`f ${rights} ${size} ${comparableSecond(mtime)} ${digest} ${path}`);
    };
    const known = mapped?.has(inode) === true ? undefined : (this.#before.get(key) ?? this.memory.get(key));
    if (known !== undefined) add(known);
    return known !== undefined || (isLive && !isSettled)
      ? undefined
      : { path, inode, size: Number(size), add };
  }

  get text(): string {
    let all = this.#sum;
    // The other names of a file may lie outside the directory.
    for (const { names, sum } of this.#linked.values()) if (names > 1) all = withText(all, `linked ${sum}`);
    return `${this.#entries}-${all}`;
  }

  #count(text: string): void {
    this.#sum = withText(this.#sum, text);
  }

  #noteFolder(key: number): void {
    const { isLive, settledAt } = this.#options;
    const since = this.#before.get(key) ?? (isLive ? undefined : settledAt);
    if (since !== undefined) this.memory.set(key, since);
  }
}
