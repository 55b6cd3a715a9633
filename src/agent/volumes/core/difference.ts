/** Finds the files in a copy that are missing or different in the active data. */
import type { Difference, IndexBatch } from '../../../api/volumes/copy-comparison.ts';
import { filesMax, type VolumeFile } from '../../../api/volumes/restore-points.ts';
import { textHash } from '../../core/text-hash.ts';
import { versionOf } from './fingerprinter.ts';
import type { Entry } from './listing.ts';
import { NumberTable } from './number-table.ts';

type Status = NonNullable<VolumeFile['inActiveData']>;

export const indexEntry = (file: Entry): IndexBatch[number] => [
  textHash(file.path),
  textHash(versionOf(file)),
];

export class DifferenceFinder {
  readonly #active = new NumberTable();
  readonly #totals = { missing: { files: 0, bytes: 0 }, different: { files: 0, bytes: 0 } };
  readonly #rows: Record<Status, VolumeFile[]> = { missing: [], different: [] };

  addActive(batch: IndexBatch): void {
    for (const [path, version] of batch) this.#active.set(path, version);
  }

  /** Call it only after the whole index has been added. */
  compare(file: Entry, name: string): void {
    const [path, version] = indexEntry(file);
    const active = this.#active.get(path);
    if (active === version) return;

    const status = active === undefined ? 'missing' : 'different';
    const row = describeFile(file, name, status);
    this.#totals[status].files += 1;
    this.#totals[status].bytes += row.bytes;
    if (this.#rows[status].length < filesMax) this.#rows[status].push(row);
  }

  /** Missing files come first, so that truncation drops them last. */
  get difference(): Difference {
    const { missing, different } = this.#totals;
    const rows = [this.#rows.missing, this.#rows.different]
      .flatMap((files) => files.toSorted((a, b) => (a.name < b.name ? -1 : 1)))
      .slice(0, filesMax);
    return { missing, different, rows, isTruncated: missing.files + different.files > rows.length };
  }
}

function describeFile({ kind, size, rights, mtime }: Entry, name: string, inActiveData: Status): VolumeFile {
  const [mode = '', uid, gid] = rights.split(/[,:]/);
  return {
    name,
    type: kind === 'f' ? 'file' : kind === 'l' ? 'symlink' : 'other',
    bytes: kind === 'f' ? size : 0,
    mode: Number.parseInt(mode, 8),
    uid: Number(uid),
    gid: Number(gid),
    modifiedAt: Math.floor(Number(mtime) * 1_000),
    inActiveData,
  };
}
