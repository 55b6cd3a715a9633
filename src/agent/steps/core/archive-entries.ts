/** Decides which entries of a downloaded archive may be unpacked. */
import { StepError, tooLarge } from './step-error.ts';

export interface ArchiveEntry {
  readonly name: string;
  /** `file`, `directory`, `symlink`, `link` or another tar entry type. */
  readonly type: string;
  readonly size: number;
  readonly mode: number;
  /** The link target. */
  readonly target?: string | undefined;
}

/** Diego's inode limit. */
export const entriesMax = 200_000;
const pathMaxChars = 4_096;
/** Limits the total length of entry names, because the agent holds them all in memory. */
const namesMaxChars = 32 * 2 ** 20;
const blockBytes = 512;

export const wrong = (name: string, why: string): StepError =>
  new StepError(`${JSON.stringify(name.slice(0, 200))} in the archive ${why}`);

const isUsable = (path: string): boolean => path.length <= pathMaxChars && !/[\0\n]/.test(path);

export class ArchiveCheck {
  readonly #maxBytes: number;
  readonly #types = new Map<string, string>();
  #bytes = 0;
  #entries = 0;
  #chars = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  /** All explicit and implied directories, parents first. */
  get directories(): string[] {
    return [...this.#types].flatMap(([path, type]) => (type === 'directory' ? path : []));
  }

  /**
   * Validates and normalizes an entry. Returns undefined if there is nothing to extract, and throws `StepError` if it
   * is rejected.
   */
  admit({ name, type, size, mode, target = '' }: ArchiveEntry): ArchiveEntry | undefined {
    const path = this.#pathOf(name);
    this.#count(type === 'file' ? size : 0);
    if (type === 'sparse') throw wrong(name, 'is a sparse file: recreate the archive without --sparse');
    if (!['file', 'directory', 'symlink', 'link'].includes(type))
      throw wrong(name, 'is not a file, directory or link');
    if (path === '' && type === 'directory') return undefined;
    if (path === '') throw wrong(name, 'points outside the destination directory');
    const linked = type === 'link' ? this.#pathOf(target, name) : target;
    // GNU tar stores a file or a link that is named twice as a hard link to itself.
    if (type === 'link' && linked === path && this.#types.has(path)) return undefined;
    if (type === 'link' && this.#types.get(linked) !== 'file')
      throw wrong(name, 'is a hard link to a file that is not in the archive');
    // A symlink may point anywhere, as in a Python venv, because nothing is written through it.
    if (type === 'symlink' && (target === '' || !isUsable(target)))
      throw wrong(name, 'has an invalid link target');
    this.#note(name, path, type === 'link' ? 'file' : type);
    // Keep directories writable by their owner, and strip the setuid bit.
    const rights = (mode & 0o777) | (type === 'directory' ? 0o700 : 0);
    return { name: path, type, size: type === 'file' ? size : 0, mode: rights, target: linked };
  }

  #pathOf(text: string, name = text): string {
    if (!isUsable(text)) throw wrong(name, 'has an invalid name');
    const parts = text.split('/').filter((part) => part !== '' && part !== '.');
    if (text.startsWith('/') || parts.includes('..'))
      throw wrong(name, 'points outside the destination directory');
    return parts.join('/');
  }

  #count(size: number): void {
    if (!Number.isSafeInteger(size) || size < 0) throw new StepError('the archive is damaged');
    this.#bytes += Math.max(1, Math.ceil(size / blockBytes)) * blockBytes;
    if (this.#bytes > this.#maxBytes) throw tooLarge('the archive unpacks to', this.#maxBytes);
    if (++this.#entries > entriesMax) throw new StepError(`the archive has more than ${entriesMax} files`);
  }

  /** A path cannot change type, so nothing is ever written through a symlink from the archive. */
  #note(name: string, path: string, type: string): void {
    const above = [...path.matchAll(/\//g)].map(({ index }) => [path.slice(0, index), 'directory'] as const);
    for (const [one, wanted] of [...above, [path, type] as const]) {
      const known = this.#types.get(one);
      if (known !== undefined && (known !== wanted || known === 'symlink'))
        throw wrong(name, one === path ? 'appears twice' : 'is nested under a symlink or a file');
      if (known === undefined) this.#chars += one.length;
      this.#types.set(one, wanted);
    }
    if (this.#types.size > entriesMax || this.#chars > namesMaxChars)
      throw new StepError('the archive has too many files, or their names are too long');
  }
}
