/**
 * The converger's decisions: what to change, and why. mutations.ts turns them into writes, and brain-events.ts into
 * events.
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
  /** Decisions for one LRP with the same cause share one event. */
  readonly because: MoveCause;
  /** The decision depends on this cell being lost. The write checks that it still is. */
  readonly lostCell?: CellId | undefined;
  /** The decision depends on this drain. The write checks that it has not changed. */
  readonly drainedBy?: Versioned<CellSpec> | undefined;
}

export type LrpDecision = Because &
  (
    | {
        /** Creates an UNCLAIMED record for an index that has no ordinary record. */
        readonly kind: 'create';
        readonly guid: ProcessGuid;
        readonly index: number;
        readonly domain: string;
        /** The definition number to run. */
        readonly definition: number;
        /** The suspect being replaced. The new record inherits its crash count. */
        readonly former?: ActualLrp | undefined;
      }
    /** Nothing runs for this record, or its cell is lost and cannot be told to stop. */
    | { readonly kind: 'delete'; readonly record: Actual }
    /** The cell must stop the instance. The record is deleted after the container. */
    | { readonly kind: 'retire'; readonly record: Actual }
    /** The cell is lost. The instance becomes suspect, and an UNCLAIMED replacement is created. */
    | { readonly kind: 'replace'; readonly record: Actual }
    /** The cell was lost together with many others. The instance becomes suspect, and nothing replaces it yet. */
    | { readonly kind: 'suspect'; readonly record: Actual }
    /**
     * The cell is draining. The instance moves to the evacuating slot, and an UNCLAIMED replacement is created. A
     * suspect already has a replacement, so only its slot changes.
     */
    | { readonly kind: 'evacuate'; readonly record: Actual }
    /** The instance must stop before its replacement starts, so the target cell prepares first. */
    | { readonly kind: 'prepare'; readonly record: Actual; readonly preparation: Preparation }
    /** The replacement is ready, so the old instance is taken out of rotation before it stops. */
    | { readonly kind: 'turnAway'; readonly record: Actual }
    /** The instance is no longer being replaced, so it receives traffic again. */
    | { readonly kind: 'welcomeBack'; readonly record: Actual }
    /** Pins the instance to its cell or unpins it, after `everyCell` was enabled or disabled. */
    | { readonly kind: 'bind'; readonly record: Actual }
    /** The cell did not stop it in time. Logs one event and repeats the stop request. */
    | { readonly kind: 'remind'; readonly record: Actual }
    /**
     * Reinstates the old instance, because its cell reconnected or its drain was cancelled before a replacement ran.
     */
    | { readonly kind: 'recover'; readonly suspect: Actual; readonly ordinary: Actual | undefined }
    /**
     * The LRP is rolling back to the definition of the old instance, which is still running. The two instances swap
     * slots.
     */
    | { readonly kind: 'exchange'; readonly old: Actual; readonly ordinary: Actual }
    /** The claimed instance did not start and must be rescheduled. */
    | { readonly kind: 'unclaim'; readonly record: Actual }
    /** A crashed instance's backoff has ended. `isAfresh` resets its crashes. */
    | { readonly kind: 'restart'; readonly record: Actual; readonly isAfresh?: boolean }
    /** The LRP is rolling back to a definition that has already completed. */
    | {
        readonly kind: 'complete';
        readonly record: Actual;
        readonly completed: NonNullable<ActualLrp['completed']>;
      }
    /** Deletes a removed LRP once all of its instances are gone. */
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

/** Records the progress of a rebalance. `moves` lists the remaining moves. */
export type RebalanceDecision = Because & {
  readonly kind: 'progressRebalance';
  readonly rebalance: Versioned<Rebalance>;
  readonly moves: readonly RequestedMove[];
};

/** Advances a rollout. Without `next`, its record is deleted. */
export type RolloutDecision = Because & {
  readonly kind: 'stepRollout';
  readonly rollout: Versioned<Rollout>;
  readonly next: Rollout | undefined;
  /** Set if the step also changes the LRP's definition. */
  readonly redefined?: { readonly record: Versioned<DesiredLrp>; readonly value: DesiredLrp };
  /** The definition that has failed. */
  readonly failed?: UpdateStep['failed'];
};

/** Changes the cells of an `everyCell` LRP. `cells` has the new cell for each index. */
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
