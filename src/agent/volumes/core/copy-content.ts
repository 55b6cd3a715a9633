/** What the files of a volume are like. Looking for holes and compressing each read every byte, and not all data needs them. */

export interface SamplePosition {
  readonly path: string;
  readonly inode: string;
  readonly at: number;
}

export interface Content {
  readonly hasHoles: boolean;
  readonly largestBytes: number;
  /** Evenly spread over all bytes. A few megabytes have none. */
  readonly spots: readonly SamplePosition[];
}

/** A smaller file may lie in its inode, and take no block. */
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

  /** From the beginning of the current file. */
  get #nextAt(): number {
    return (this.spots.length + 1) * this.#stride - this.#bytes;
  }
}

/** @param shares for each spot that could be read: which part of its size is left after compression */
export const isWorthCompressing = (shares: readonly number[]): boolean =>
  shares.reduce((sum, share) => sum + share, 0) <= 0.9 * shares.length;
