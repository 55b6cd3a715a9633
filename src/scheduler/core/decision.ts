/**
 * The decisions of the converger: what to change, and why. mutations.ts turns them into writes, and brain-events.ts into
 * lines of the event log.
 */

import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import type { Definition } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { MoveCause } from '../../model/move-cause.ts';
import type { Preparation } from '../../model/preparation.ts';
import type { Rebalance, RequestedMove } from '../../model/rebalance.ts';
import type { Rollout } from '../../model/rollout.ts';
import type { Task } from '../../model/task.ts';
import type { UpdateStep } from '../../store/core/updates.ts';
import type { Versioned } from '../../store/core/versioned.ts';

type Actual = Versioned<ActualLrp>;

interface Because {
  /** Decisions about one LRP with equal causes share one line of the event log. */
  readonly because: MoveCause;
  /** The decision depends on this cell being lost. The write checks that it still is. */
  readonly lostCell?: CellId | undefined;
  /** The decision depends on this drain. The write checks that it has not changed. */
  readonly drainedBy?: Versioned<CellSpec> | undefined;
}

export type LrpDecision = Because &
  (
    | {
        /** The index has no ordinary record. It gets one, which needs a place. */
        readonly kind: 'create';
        readonly guid: ProcessGuid;
        readonly index: number;
        readonly domain: string;
        /** The number of the definition that it is to run. */
        readonly definition: number;
        /** The suspect that it replaces. The new record continues its crash count. */
        readonly former?: ActualLrp | undefined;
      }
    /** Nothing runs for this record, or its cell is lost and cannot be told to stop. */
    | { readonly kind: 'delete'; readonly record: Actual }
    /** The cell must stop the instance. The record is deleted after the container. */
    | { readonly kind: 'retire'; readonly record: Actual }
    /** The cell is lost. The instance becomes suspect, and a new ordinary record needs a place. */
    | { readonly kind: 'replace'; readonly record: Actual }
    /** The cell was lost together with many others. The instance becomes suspect, and nothing replaces it yet. */
    | { readonly kind: 'suspect'; readonly record: Actual }
    /**
     * The cell is being drained. The instance moves to the evacuating slot, and a new ordinary record needs a place. A
     * suspect already has that new record, so only its slot changes.
     */
    | { readonly kind: 'evacuate'; readonly record: Actual }
    /** It must stop before its replacement starts, so the leader lets the next cell prepare. */
    | { readonly kind: 'prepare'; readonly record: Actual; readonly preparation: Preparation }
    /** Its replacement is ready. Clients turn away from the old instance before it stops. */
    | { readonly kind: 'turnAway'; readonly record: Actual }
    /** Nothing replaces the instance after all, so clients may use it again. */
    | { readonly kind: 'welcomeBack'; readonly record: Actual }
    /** Its LRP runs one instance on every cell from now on, or not any more. So it belongs to its cell, or to none. */
    | { readonly kind: 'bind'; readonly record: Actual }
    /** The cell did not stop it in time. The event log says so once, and the cell is asked again. */
    | { readonly kind: 'remind'; readonly record: Actual }
    /** The cell came back, or its drain was cancelled, before a replacement ran. The old instance counts again. */
    | { readonly kind: 'recover'; readonly suspect: Actual; readonly ordinary: Actual | undefined }
    /** The LRP returns to the definition of the old instance, which still runs. Both instances change places. */
    | { readonly kind: 'exchange'; readonly old: Actual; readonly ordinary: Actual }
    /** The claimed instance did not start. It needs another place. */
    | { readonly kind: 'unclaim'; readonly record: Actual }
    /** A crashed instance has waited long enough. `isAfresh`: its crashes are forgotten. */
    | { readonly kind: 'restart'; readonly record: Actual; readonly isAfresh?: boolean }
    /** The LRP returns to a definition that has completed before. */
    | {
        readonly kind: 'complete';
        readonly record: Actual;
        readonly completed: NonNullable<ActualLrp['completed']>;
      }
    /** Nothing is left of a removed LRP. */
    | {
        readonly kind: 'forget';
        readonly desired: Versioned<DesiredLrp>;
        readonly definitions: readonly Versioned<Definition>[];
      }
  );

export type TaskDecision = Because & { readonly task: Versioned<Task> } & (
    | { readonly kind: 'failTask' }
    /** The cell was lost before it started the task. Another cell may take it. */
    | { readonly kind: 'unassignTask' }
    | { readonly kind: 'deleteTask' }
  );

/** `finishDrain`: nothing is left on a drained cell. `undrain`: it was drained for a reboot, and is back. */
export type CellDecision = Because & { readonly spec: Versioned<CellSpec> } & (
    | { readonly kind: 'finishDrain' }
    | { readonly kind: 'undrain' }
  );

/** Some moves of the rebalance have ended. `moves` are left. */
export type RebalanceDecision = Because & {
  readonly kind: 'progressRebalance';
  readonly rebalance: Versioned<Rebalance>;
  readonly moves: readonly RequestedMove[];
};

/** A rollout makes a step. Without `next`, its record is deleted. */
export type RolloutDecision = Because & {
  readonly kind: 'stepRollout';
  readonly rollout: Versioned<Rollout>;
  readonly next: Rollout | undefined;
  /** The LRP gets another definition with the step. */
  readonly redefined?: { readonly record: Versioned<DesiredLrp>; readonly value: DesiredLrp };
  /** The definition that has failed. */
  readonly failed?: UpdateStep['failed'];
};

/** Cells come or go for an LRP that runs one instance on every cell. `cells`: the new cell of each index. */
export type CellsDecision = Because & {
  readonly kind: 'assignCells';
  readonly desired: Versioned<DesiredLrp>;
  readonly cells: readonly (CellId | null)[];
};

export type Decision =
  | LrpDecision
  | TaskDecision
  | CellDecision
  | RebalanceDecision
  | RolloutDecision
  | CellsDecision;
export type DecisionOf<K extends Decision['kind']> = Extract<Decision, { kind: K }>;
