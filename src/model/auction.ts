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

/** The auction's view of a cell. */
export interface AuctionCell {
  readonly cellId: CellId;
  readonly zone: string;
  readonly capacity: Resources;
  /** Memory reserved for Docker Swarm, in MiB. Excluded from `capacity`. */
  readonly swarmMb?: number | undefined;
  /** Kept free for services that may fail over to this cell. */
  readonly reserved?: Resources | undefined;
  /**
   * Like `reserved`, but includes any manual standby copies. Workloads that fit nowhere else may use the difference.
   */
  readonly softReserved?: Resources | undefined;
  /** Memory overhead per container on top of its limit, in MiB. Defaults to 0. */
  readonly overheadMemoryMb?: number | undefined;
  /** Resources used by all claims on the cell, including overhead. */
  readonly used: Resources;
  /** The number of containers that are claimed but not yet running. */
  readonly startingCount: number;
  /** Instances of each process on this cell. */
  readonly instancesByProcess: ReadonlyMap<ProcessGuid, number>;
  /**
   * Instances that run only until their replacements are ready. They use capacity and count toward limits, but are
   * ignored for spreading.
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
  readonly allowed?: Allowed | undefined;
  readonly hasServiceAddresses?: boolean;
  /** Whether the host has the tools that steps need. */
  readonly runsSteps?: boolean;
  readonly devices?: CellPresence['devices'];
  /** Devices used by all claims on the cell. */
  readonly usedDevices?: DeviceCounts | undefined;
  /** Storage available for mounts. */
  readonly storage?: CellStorage | undefined;
  /** Keys of volumes that would be placed here. Only set in plans. */
  readonly newVolumes?: readonly string[] | undefined;
  /** Host ports that instances here have reserved. */
  readonly fixedPorts: ReadonlySet<number>;
  /** Why nothing can be placed here now, such as "the container engine is down". */
  readonly unusable?: string | undefined;
  /** The command that makes it usable again, if an operator made it unusable. */
  readonly undo?: string | undefined;
  /** LRPs excluded from this cell because an instance here lists them in `notWith`. */
  readonly repels?: ReadonlySet<ProcessGuid> | undefined;
  /** Instances that can be preempted or are already stopping. Unset if preemption is disabled. */
  readonly evictable?: readonly Evictable[] | undefined;
}

/** An instance that preemption may stop. Tasks are never stopped, because they run at most once. */
export interface Evictable {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly priority: number;
  /** Resources freed when it stops, including the cell's overhead. */
  readonly resources: Resources;
  readonly devices?: DeviceCounts | undefined;
  /** Whether a stop has already been requested. */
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
  /** A rollout replacement. Placed ahead of others, because the old instance may have stopped to free capacity. */
  readonly isRenewal?: boolean;
  /**
   * The old instance has stopped to free capacity for this one, so even higher-priority workloads cannot take it first.
   */
  readonly ownsRoom?: boolean;
  /** In a plan: it would start on its standby host, in the reserved capacity, after all other replacements. */
  readonly isFailingOver?: boolean;
  /** Required host ports. */
  readonly fixedPorts: readonly number[];
  /** The definition that these fields come from. Defaults to 1. */
  readonly definition?: number;
  /** The only eligible cell: a sticky instance's home, an every-cell instance's own cell, or a move's target. */
  readonly home?: CellId | undefined;
  /** Whether the LRP runs on every cell, in which case `home` is this instance's cell. */
  readonly isOnEveryCell?: boolean;
  /** The cell with its image `VOLUME` data, or that it is migrated on. It is placed elsewhere only if that cell cannot run it. */
  readonly dataOn?: CellId | undefined;
  /** Cells where it crashed repeatedly. Used only if no other cell can run it. */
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
  /** Only set if the caller requested explanations. */
  readonly why?: PlacementWhy;
}

/** A cell's auction score for one workload. The lowest score wins. */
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

/** An instance that must stop to free capacity for a higher-priority workload. */
export interface Eviction {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly cellId: CellId;
  /** The workload that needs the capacity. */
  readonly work: LrpWork;
}

export interface AuctionResult {
  readonly placements: readonly Placement[];
  readonly unplaced: readonly Unplaced[];
  /** The instances to evict. Empty unless preemption is enabled. */
  readonly evictions: readonly Eviction[];
}
