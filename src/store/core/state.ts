/**
 * The in-memory cluster state: a map for each record kind, plus indexes for common queries. The maps in `ClusterState`
 * are live, but each record object is immutable.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Secret } from '../../model/secret.ts';
import type { Task } from '../../model/task.ts';
import type { ClusterCounts } from './counts.ts';
import type { EdgeState } from './edge-records.ts';
import type { ActualSlot } from './keys.ts';
import type { LrpWatch } from './lrp-watch.ts';
import type { Requests } from './requests.ts';
import type { Flags, SimpleState } from './simple-records.ts';
import type { KeysInOrder } from './sorted-keys.ts';
import type { ActualSlots, Versioned } from './versioned.ts';
import type { VolumeState } from './volume-records.ts';

/** Identifies an instance's record. */
export interface ActualPlace {
  readonly guid: ProcessGuid;
  readonly index: number;
  readonly slot: ActualSlot;
}

export interface ActualRef extends ActualPlace {
  readonly record: Versioned<ActualLrp>;
}

/** The cached cluster state. It also has a property for each `state` in kinds.ts. */
export interface ClusterState extends SimpleState {
  /** The store revision that this state reflects. */
  readonly revision: number;
  readonly desired: ReadonlyMap<ProcessGuid, Versioned<DesiredLrp>>;
  /** LRPs that run one instance on every eligible cell. */
  readonly everyCellLrps: ReadonlySet<ProcessGuid>;
  /** LRPs with autoscaling. */
  readonly autoscaleLrps: ReadonlySet<ProcessGuid>;
  /** LRPs whose image is watched. */
  readonly watchedLrps: ReadonlySet<ProcessGuid>;
  /** LRPs whose desired definition uses secrets or files. */
  readonly secretLrps: ReadonlySet<ProcessGuid>;
  /** Secrets and files by their keys, without values. */
  readonly secrets: ReadonlyMap<string, Versioned<Secret>>;
  /** Definitions by LRP and number. An LRP that was never updated has its only definition inline. */
  readonly definitions: ReadonlyMap<ProcessGuid, ReadonlyMap<number, Versioned<Definition>>>;
  readonly actual: ReadonlyMap<ProcessGuid, ReadonlyMap<number, ActualSlots>>;
  readonly edge: EdgeState;
  readonly volumes: VolumeState;
  readonly tasks: ReadonlyMap<TaskGuid, Versioned<Task>>;
  readonly cells: ReadonlyMap<CellId, Versioned<CellPresence>>;
  /** The event log, oldest first, by event id. */
  readonly events: ReadonlyMap<string, ClusterEvent>;
  /** The latest store backup event for each server. */
  readonly lastBackups: ReadonlyMap<string, ClusterEvent>;
  readonly requests: Requests;
  /** Records that cannot be read, and why. Skep does not touch what they describe. */
  readonly corrupt: ReadonlyMap<string, string>;
  /** The CLAIMED and RUNNING records of each cell, in all slots: `cellId` → key → ref. */
  readonly claimsByCell: ReadonlyMap<CellId, ReadonlyMap<string, ActualRef>>;
  /** The tasks that each cell runs or is going to run. */
  readonly tasksByCell: ReadonlyMap<CellId, ReadonlySet<TaskGuid>>;
  /** Failed tasks whose logs each cell keeps. */
  readonly failedByCell: ReadonlyMap<CellId, ReadonlySet<TaskGuid>>;
  /** The claim of a cell with this instance guid. */
  claimOn(cellId: CellId, instanceGuid: string): ActualRef | undefined;
  readonly counts: ClusterCounts;
  readonly lrpWatch: LrpWatch;
  readonly order: ClusterOrder;
}

/** Sorted keys of the largest maps, for pagination. */
export interface ClusterOrder {
  readonly desired: KeysInOrder<ProcessGuid>;
  readonly actual: KeysInOrder<ProcessGuid>;
  readonly tasks: KeysInOrder<TaskGuid>;
  readonly cells: KeysInOrder<CellId>;
}

/** What a batch of changes touched, so that listeners only do the work that is needed. kinds.ts names more flags. */
export interface Touched extends Readonly<Flags> {
  /** A snapshot replaced the state, so everything may have changed. */
  readonly all: boolean;
  /** LRPs with a changed definition or changed instances: guid → indexes. -1 stands for the definition. */
  readonly lrps: ReadonlyMap<ProcessGuid, ReadonlySet<number>>;
  readonly tasks: ReadonlySet<TaskGuid>;
  /** Cells whose presence or settings changed, or that were forgotten. */
  readonly cells: ReadonlySet<CellId>;
  /** Cells whose assignments changed → keys of those records. A changed definition counts too. */
  readonly assignments: ReadonlyMap<CellId, ReadonlySet<string>>;
  readonly domains: ReadonlySet<string>;
  /** Keys of volumes. When home, data or hold change, their LRPs, tasks and assignments count as touched too. */
  readonly volumes: ReadonlySet<string>;
  /** Cells that hold or held data of these volumes, or whose discards changed. */
  readonly volumeCells: ReadonlySet<CellId>;
  /** Ids of new events. */
  readonly events: readonly string[];
  /** The definition of some LRP was added, changed or removed. */
  readonly definitions: boolean;
}
