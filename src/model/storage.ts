/** What an instance's or task's mounts require of its cell. The scheduler derives this from the volume records. */
import type { HostMounts, HostPath } from './host-mounts.ts';
import type { CellId } from './ids.ts';
import type { RefusalCause } from './refusal-cause.ts';
import type { VolumeId } from './volume-use.ts';

export interface Storage {
  /** Its volumes that are, or will be, stored on a cell's local disk. */
  readonly volumes: readonly VolumeId[];
  /** The cell that it is pinned to, the volume that pins it, and what an operator can do while that cell is offline. */
  readonly home?:
    | {
        readonly cellId: CellId;
        readonly volume: string;
        readonly remedy: string;
        /** The number of standby copies. */
        readonly copies?: number;
      }
    | undefined;
  /** Volumes without a home. They are placed on the cell that gets the workload. */
  readonly fresh: readonly VolumeId[];
  /** The preferred home for the volumes in `fresh`, if the workload fits there. */
  readonly preferredHome?: CellId | undefined;
  /** The keys of `fresh`, and of other unplaced volumes that are mounted together with them. */
  readonly kin: readonly string[];
  readonly drivers: readonly string[];
  /** Its bind mounts, including volumes with `o=bind`. */
  readonly folders: readonly HostPath[];
  /** Set if it cannot be placed on any cell yet. */
  readonly wait?: { readonly cause: RefusalCause; readonly change: string } | undefined;
  /** The key and revision of each volume record that was read. Revision 0 means that there is no record yet. */
  readonly read: readonly { readonly key: string; readonly revision: number }[];
  /** Equal strings mean equal requirements. */
  readonly text: string;
}

/** The host for an application's new volumes. */
export interface CommonHome {
  readonly cellId: CellId;
  readonly volumes: readonly VolumeId[];
}

export interface CellStorage {
  readonly hostMounts?: HostMounts | undefined;
  /** Why the disk cannot accept new volumes. Unset if it can. */
  readonly noNewVolume?: string | undefined;
}
