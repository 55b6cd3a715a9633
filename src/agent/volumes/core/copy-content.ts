/**
 * Profiles the files of a volume. Hole detection and compression each read every byte, and not all data benefits from
 * them.
 */

export interface SamplePosition {
  readonly path: string;
  readonly inode: string;
  readonly at: number;
}

export interface Content {
  readonly hasHoles: boolean;
  readonly largestBytes: number;
  /** Sample positions, spread evenly over the data. Empty if there are only a few megabytes. */
  readonly spots: readonly SamplePosition[];
}

/** A smaller file may be stored in its inode and use no blocks. */
const holeMinBytes = 4_096;
const spotsMax = 64;

export const hasHoles = (size: number, diskBytes: number): boolean => size - diskBytes >= holeMinBytes;

export class ContentTally implements Content {
  hasHoles = false;
  largestBytes = 0;
  spots: SamplePosition[] = [];
  #bytes = 0;
  #stride = 4 * 2 ** 20;

  add(path: string, inode: string, size: number, diskBytes: number): void {
    this.hasHoles ||= hasHoles(size, diskBytes);
    this.largestBytes = Math.max(this.largestBytes, size);
    while (this.#nextAt < size) {
      if (this.spots.push({ path, inode, at: this.#nextAt }) < spotsMax) continue;
      this.spots = this.spots.filter((_, place) => place % 2 === 1);
      this.#stride *= 2;
    }
    this.#bytes += size;
  }

  /** The offset of the next sample within the current file. */
  get #nextAt(): number {
    return (this.spots.length + 1) * this.#stride - this.#bytes;
  }
}

/** @param shares the compressed size of each readable sample, as a fraction of its original size */
export const isWorthCompressing = (shares: readonly number[]): boolean =>
  shares.reduce((sum, share) => sum + share, 0) <= 0.9 * shares.length;
