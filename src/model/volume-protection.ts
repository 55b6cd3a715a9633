/** How a volume is protected against the loss of its home, derived from its `standby`, `failover` and `mirror` fields. */
import type { CellId } from './ids.ts';
import type { Volume } from './volume.ts';
import type { Failover } from './volume-failover.ts';
import { type Mirror, pairedFollower } from './volume-mirror.ts';
import type { Standby } from './volume-standby.ts';

interface Automatic {
  readonly failover: Failover;
  /** The only host that may take over automatically. */
  readonly pairedHost: CellId | undefined;
}

export type Protection =
  | { readonly kind: 'none' }
  /** A periodic copy, which only a person can activate. */
  | { readonly kind: 'manual'; readonly standby: Standby }
  | ({
      readonly kind: 'copies';
      readonly standby: Standby;
      /** Why the database in the volume cannot be mirrored. */
      readonly fallbackReason: string | undefined;
    } & Automatic)
  | ({ readonly kind: 'mirror'; readonly mirror: Mirror } & Automatic);

type Fields = Pick<Volume, 'standby' | 'failover' | 'mirror' | 'fallback'>;

export function protectionOf({ standby, failover, mirror, fallback }: Fields): Protection {
  if (failover !== undefined && mirror !== undefined)
    return { kind: 'mirror', failover, mirror, pairedHost: pairedFollower(mirror)?.cellId };
  if (!standby) return { kind: 'none' };
  if (failover === undefined) return { kind: 'manual', standby };
  return {
    kind: 'copies',
    standby,
    failover,
    pairedHost: failover.pair?.standby.cellId,
    fallbackReason: fallback?.reason,
  };
}

export const isAutomatic = (protection: Protection): protection is Extract<Protection, Automatic> =>
  protection.kind === 'copies' || protection.kind === 'mirror';

export const isMirrored = (volume: Fields | undefined): boolean =>
  volume !== undefined && protectionOf(volume).kind === 'mirror';

/** The sync settings of a volume that is copied periodically. A mirrored volume stores them too, but is not synced. */
export function periodicSyncOf(volume: Fields): Standby | undefined {
  const protection = protectionOf(volume);
  return protection.kind === 'manual' || protection.kind === 'copies' ? protection.standby : undefined;
}
