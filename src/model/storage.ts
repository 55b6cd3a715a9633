/** What the mounts of one instance or task ask of its cell. The scheduler reads it from the records of the volumes. */
import type { HostMounts, HostPath } from './host-mounts.ts';
import type { CellId } from './ids.ts';
import type { RefusalCause } from './refusal-cause.ts';
import type { VolumeId } from './volume-use.ts';

export interface Storage {
  /** Its volumes that lie on the disk of one cell, or will. */
  readonly volumes: readonly VolumeId[];
  /** The only cell that it may go to, the volume that says so, and what an operator can do while that cell is away. */
  readonly home?:
    | {
        readonly cellId: CellId;
        readonly volume: string;
        readonly remedy: string;
        /** How many standby copies it has. */
        readonly copies?: number;
      }
    | undefined;
  /** Volumes without a home. They get the cell that takes the work. */
  readonly fresh: readonly VolumeId[];
  /** Where `fresh` should go if the work fits there. */
  readonly preferredHome?: CellId | undefined;
  /** The keys of `fresh`, and of other volumes without a home that something mounts together with them. */
  readonly kin: readonly string[];
  readonly drivers: readonly string[];
  /** What it mounts of the host, also through a volume with `o=bind`. */
  readonly folders: readonly HostPath[];
  /** No cell may take it now. */
  readonly wait?: { readonly cause: RefusalCause; readonly change: string } | undefined;
  /** The keys of all its volumes, with the revisions that all this is from. 0: there is no record yet. */
  readonly read: readonly { readonly key: string; readonly revision: number }[];
  /** Equal texts mean equal needs. */
  readonly text: string;
}

/** The host for an application's new volumes. */
export interface CommonHome {
  readonly cellId: CellId;
  readonly volumes: readonly VolumeId[];
}

export interface CellStorage {
  readonly hostMounts?: HostMounts | undefined;
  /** Why its disk takes no new volume. Absent: it does. */
  readonly noNewVolume?: string | undefined;
}
