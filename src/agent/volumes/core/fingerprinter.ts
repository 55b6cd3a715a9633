/** Computes a copy's fingerprint, and decides whether the copy is damaged. */

import { plural } from '../../../base/core/text.ts';
import { type Fingerprint, sampleSize } from '../../../model/volume-fingerprint.ts';
import { textHash, withText } from '../../core/text-hash.ts';
import { type Directory, type Entry, filesOf, ownEntry } from './listing.ts';
import type { SetLabel } from './set-label.ts';

/** Identifies a file's content from its metadata. It omits the inode and ctime, so it survives `cp -a`. */
export const versionOf = ({ kind, size, mtime, target }: Entry): string =>
  kind === 'f' ? `f ${size} ${mtime.replace(/(\.\d{3})\d+$/, '$1')}` : `${kind} ${target}`;

export class Fingerprinter {
  readonly fingerprint = { files: 0, bytes: 0, hash: 0, sample: [] as number[] };
  /** The paths in the earlier sample that have not been seen. */
  readonly missing: Set<number>;

  constructor(earlierSample: readonly number[] = []) {
    this.missing = new Set(earlierSample);
  }

  add(directory: Directory): void {
    this.#hash(ownEntry(directory));

    for (const file of filesOf(directory)) {
      this.fingerprint.files += 1;
      this.fingerprint.bytes += file.size;
      this.#hash(file);
      this.#sample(textHash(file.path));
    }
  }

  #hash(entry: Entry): void {
    const { fingerprint } = this;
    fingerprint.hash = withText(fingerprint.hash, `${entry.path}\0${entry.rights} ${versionOf(entry)}`);
  }

  /** The smallest hashes are a uniform sample, whatever the order of the files. */
  #sample(pathHash: number): void {
    const { fingerprint } = this;
    this.missing.delete(pathHash);
    if (pathHash < (fingerprint.sample[sampleSize - 1] ?? Infinity))
      fingerprint.sample = [...fingerprint.sample, pathHash].sort((a, b) => a - b).slice(0, sampleSize);
  }
}

export function mismatchOf(found: Fingerprint, expected: Fingerprint): string | undefined {
  if (found.files !== expected.files)
    return `it has ${plural(found.files, 'file')} instead of ${expected.files}`;
  return found.hash === expected.hash ? undefined : 'its files were modified outside Skep';
}

/**
 * Checks a copy that has no fingerprint yet, such as a new snapshot or a copy from 0.4.0.
 * @param changedAt the latest ctime in the copy
 */
export function changeSinceCompletion(label: SetLabel, changedAt: number): string | undefined {
  // Containers keep writing to active copies and mirrors after their labels are saved.
  if (label.hasCounted === true || label.isSealed === true) return undefined;
  return changedAt > label.at ? 'its files were modified or deleted outside Skep' : undefined;
}
