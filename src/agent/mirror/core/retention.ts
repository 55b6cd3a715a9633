/** How much write-ahead log a primary retains. It is a fraction of the free space, so no follower can fill the disk. */

export interface WalRetention {
  /** Always retained, for a follower that has to reconnect or has no slot. */
  readonly keepMb: number;
  /** The limit for the temporary slot of a clone or a connected follower. */
  readonly slotMb: number;
}

export interface RetentionInput {
  readonly isPaired: boolean;
  /** The largest recent lag of any follower. */
  readonly lagBytes: number;
  readonly volumeBytes: number;
  readonly freeBytes: number;
}

const mb = 2 ** 20;

/** Rounding down to a power of two avoids most reloads. */
const roundedMb = (bytes: number): number => (bytes < 16 * mb ? 0 : 2 ** Math.floor(Math.log2(bytes / mb)));

export function walRetention({ isPaired, lagBytes, volumeBytes, freeBytes }: RetentionInput): WalRetention {
  const base = isPaired ? 128 * mb : Math.max(1_024 * mb, volumeBytes / 4);
  const slotMb = roundedMb(freeBytes / 8);
  return { keepMb: Math.min(roundedMb(Math.max(base, 8 * lagBytes)), slotMb), slotMb };
}
