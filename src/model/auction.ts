/** The input and the output of the auction, which chooses cells for work (scheduler/core/auction.ts). */

import type { Refusal } from './actual-lrp.ts';
import type { CellPresence } from './cell.ts';
import type { Allowed } from './container-rights.ts';
import type { DeviceCounts } from './devices.ts';
import type { CellId, ProcessGuid, TaskGuid } from './ids.ts';
import type { Needs } from './needs.ts';
import type { PlacementRules } from './placement.ts';
import type { Resources } from './resources.ts';
import type { Rootless, RootNeed } from './rootless.ts';
import type { CellStorage, Storage } from './storage.ts';

/** One cell as the auction sees it. */
export interface AuctionCell {
  readonly cellId: CellId;
  readonly zone: string;
  readonly capacity: Resources;
  /** MiB of memory that are left to Docker Swarm, and so are not in `capacity`. */
  readonly swarmMb?: number | undefined;
  /** Kept free for services that may fail over to this cell. */
  readonly reserved?: Resources | undefined;
  /** The same including manual standby copies, if it has any. Work that fits nowhere else may use the difference. */
  readonly softReserved?: Resources | undefined;
  /** MiB of memory that each container needs here on top of its own limit. Absent: none. */
  readonly overheadMemoryMb?: number | undefined;
  /** What all claims on the cell take, with that overhead. */
  readonly used: Resources;
  /** Claimed but not running yet. */
  readonly startingCount: number;
  /** Instances of each process on this cell. */
  readonly instancesByProcess: ReadonlyMap<ProcessGuid, number>;
  /**
   * Instances that run only until their replacements are ready. They take room and count for limits, but others are
   * spread without regard to them. Absent: none.
   */
  readonly leavingByProcess?: ReadonlyMap<ProcessGuid, number> | undefined;
  readonly taskCount: number;
  readonly os: string;
  readonly arch: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly isServer?: boolean;
  readonly requiredTags: readonly string[];
  readonly optionalTags: readonly string[];
  readonly volumeDrivers: readonly string[];
  readonly runtimes: readonly string[];
  readonly rootless?: Rootless | undefined;
  /** Absent: its agent is older. */
  readonly allowed?: Allowed | undefined;
  readonly hasServiceAddresses?: boolean;
  /** Absent: its release does not know them. */
  readonly runsSidecars?: boolean;
  /** Its release knows steps, and its host has what they need. */
  readonly runsSteps?: boolean;
  readonly devices?: CellPresence['devices'];
  /** What all claims on the cell take of them. */
  readonly usedDevices?: DeviceCounts | undefined;
  /** What it offers to mounts. Absent: its agent is older. */
  readonly storage?: CellStorage | undefined;
  /** Only in plans: the keys of volumes that would get their home here. */
  readonly newVolumes?: readonly string[] | undefined;
  /** Host ports that instances here have reserved. */
  readonly fixedPorts: ReadonlySet<number>;
  /** Why nothing can be placed here now, such as "the container engine is down". */
  readonly unusable?: string | undefined;
  /** The command that makes it usable again, if an operator made it unusable. */
  readonly undo?: string | undefined;
  /** LRPs that must not come here, because an instance here names them in its `notWith`. */
  readonly repels?: ReadonlySet<ProcessGuid> | undefined;
  /** Instances that preemption may stop, and those that stop already. Absent while preemption is off. */
  readonly evictable?: readonly Evictable[] | undefined;
}

/** An instance that preemption may stop. Tasks are never stopped, because they run at most once. */
export interface Evictable {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly priority: number;
  /** What becomes free when it stops, with the cell's overhead. */
  readonly resources: Resources;
  readonly devices?: DeviceCounts | undefined;
  /** It was told to stop already. */
  readonly leaving: boolean;
}

export interface LrpWork {
  readonly kind: 'lrp';
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly resources: Resources;
  /** All instances of one LRP share this object. */
  readonly rules: PlacementRules;
  readonly needs?: Needs | undefined;
  readonly storage?: Storage | undefined;
  readonly priority: number;
  /** It replaces an instance of a rollout, which may have stopped to make room. So it comes before others. */
  readonly isRenewal?: boolean;
  /** The old instance has stopped for it. So the room is its own, and no work of higher priority comes before it. */
  readonly ownsRoom?: boolean;
  /** In a plan: it would start on its standby host, in the reserved capacity, after all other replacements. */
  readonly isFailingOver?: boolean;
  /** Host ports that it must have. */
  readonly fixedPorts: readonly number[];
  /** The number of the definition that all this is from. Absent: 1. */
  readonly definition?: number;
  /** The only cell that it may go to: the home of a sticky instance, its own cell, or the target of a move. */
  readonly home?: CellId | undefined;
  /** Its LRP runs one instance on every cell, and `home` is the cell of this one. */
  readonly isOnEveryCell?: boolean;
  /** The cell that has its data in a `VOLUME` of the image. It goes elsewhere only when that cell cannot take it. */
  readonly dataOn?: CellId | undefined;
  /** Cells where it crashed again and again. It goes there only when no other cell can take it. */
  readonly lastResort?: ReadonlySet<CellId> | undefined;
}

export interface TaskWork {
  readonly kind: 'task';
  readonly guid: TaskGuid;
  readonly rootNeeds?: readonly RootNeed[] | undefined;
  readonly resources: Resources;
  readonly rules: PlacementRules;
  readonly needs?: Needs | undefined;
  readonly storage?: Storage | undefined;
}

export type Work = LrpWork | TaskWork;

export interface Placement {
  readonly work: Work;
  readonly cellId: CellId;
  /** Only when the caller asked for reasons. */
  readonly why?: PlacementWhy;
}

/** One cell as the auction scored it for one piece of work; the lowest score wins. */
export interface ScoredCell {
  readonly cellId: CellId;
  readonly zone: string;
  /** The cell's value of the label that instances are spread by, and how many instances have this value. */
  readonly label?: string;
  readonly inLabel?: number;
  /** Instances of the LRP in the cell's zone. */
  readonly inZone: number;
  readonly terms: {
    readonly fill: number;
    readonly starting: number;
    readonly locality: number;
    readonly binPack: number;
  };
  readonly score: number;
}

/** The chosen cell as it was before the placement, and the second best. */
export interface PlacementWhy {
  readonly chosen: ScoredCell;
  readonly runnerUp?: ScoredCell;
}

export interface Unplaced {
  readonly work: Work;
  readonly refusal: Refusal;
}

/** An instance that must stop, so that work of higher priority gets its room. */
export interface Eviction {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly cellId: CellId;
  /** Who needs the room. */
  readonly work: LrpWork;
}

export interface AuctionResult {
  readonly placements: readonly Placement[];
  readonly unplaced: readonly Unplaced[];
  /** Empty unless preemption is on. */
  readonly evictions: readonly Eviction[];
}
