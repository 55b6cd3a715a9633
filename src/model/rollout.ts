/**
 * A rollout replaces an LRP's instances a few at a time. The brain runs it and stores all progress in this record, so
 * it survives leader changes and client disconnects.
 */

import { z } from 'zod';
import type { ActualLrp } from './actual-lrp.ts';
import { definitionNumberSchema } from './definition.ts';
import { type CellId, cellIdSchema, processGuidSchema, taskGuidSchema } from './ids.ts';
import { portAliasSchema } from './port-alias.ts';
import { preparationSchema } from './preparation.ts';

export const rolloutAtOnceMax = 50;
/** Keeps the record well below the store's write size limit. */
export const rolloutIndexesMax = 1_000;

const indexSchema = z.number().int().min(0);

export const rolloutProblemSchema = z.object({
  /** One of `RolloutProblemCode`, or a code of a later release. */
  code: z.string(),
  /** The instance that caused the problem. */
  index: indexSchema.optional(),
  /** Human-readable description. */
  text: z.string(),
});
export type RolloutProblem = Readonly<z.infer<typeof rolloutProblemSchema>>;

/**
 * Why a rollout ends, rolls back or pauses early. `aborted`: an operator rolled back. `before`: the pre-update command
 * failed. `canary`: the first instances are updated and await an operator's decision. `unprepared`: a cell cannot fetch
 * what the replacement needs, so the old instance was not stopped.
 */
export type RolloutProblemCode =
  | 'crashed'
  | 'late'
  | 'no-place'
  | 'unprepared'
  | 'stopped'
  | 'earlier'
  | 'restored'
  | 'aborted'
  | 'before'
  | 'canary';

/** Rollback pacing. Omitted fields use the update's values. */
export const backPaceSchema = z.strictObject({
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  steadyMs: z.number().int().min(0).max(3_600_000).optional(),
  noOverlap: z.boolean().optional(),
  /** If omitted, the rollback ends when the last instance is replaced. */
  watchMs: z.number().int().min(0).max(86_400_000).optional(),
});

export const failureActionSchema = z.enum(['rollback', 'pause']);

/** The definitions and safety settings of an update or rollback. */
export const changeSchema = z.object({
  /** The known good definition, which the service rolls back to if the new one fails. */
  from: definitionNumberSchema,
  to: definitionNumberSchema,
  /** Time a new instance must stay healthy before the next is replaced, in ms. */
  steadyMs: z.number().int().min(0),
  /** Monitoring period after the last replacement, in ms. */
  watchMs: z.number().int().min(0),
  /** Lets an old instance stop first even if it is the service's only one. */
  stopFirst: z.boolean(),
  /** Each old instance stops before its replacement starts. */
  noOverlap: z.boolean().optional(),
  /** Hosts missing a new image that did not come from a registry. Old instances never stop first on them. */
  withoutImage: z.array(cellIdSchema).optional(),
  /** TCP ports on which a new instance without a health check must accept connections. */
  awaitedPorts: z.array(z.number().int()).optional(),
  /** Redirects traffic between the old and new container ports during the update. */
  portAliases: z.array(portAliasSchema).optional(),
  /** Number of instances to replace before waiting for an operator. If omitted, the update does not wait. */
  canary: z.number().int().min(1).optional(),
  /** The task that runs once with the new image before any instance is replaced. */
  before: z
    .object({ task: taskGuidSchema, args: z.array(z.string()), isDone: z.boolean().optional() })
    .optional(),
  /** Set while paused, until an operator resumes it. `by` is omitted for automatic pauses. */
  pause: z
    .object({ at: z.number(), by: z.string().optional(), problem: rolloutProblemSchema.optional() })
    .optional(),
  /** When the last instance was replaced. */
  replacedAt: z.number().optional(),
  /** Incremented on rollback, and when an operator resumes after a problem. Crashes from earlier rounds are ignored. */
  round: z.number().int().optional(),
  /** What a failure does. By default, the update rolls back unless it has `changedData`. */
  onFailure: failureActionSchema.optional(),
  /** Why `from` must not start automatically. With `isPerInstance`, that applies only to replaced instances. */
  changedData: z
    .object({ text: z.string(), isPerInstance: z.boolean().optional(), byOneShot: z.boolean().optional() })
    .optional(),
  /** Set with `changedData` once a new instance has received traffic. */
  wasHealthy: z.boolean().optional(),
  /** Pacing for a rollback to `from`. */
  backPace: backPaceSchema.optional(),
  /** Set when the service rolls back to `from`. */
  back: z.object({ at: z.number(), by: z.string().optional(), problem: rolloutProblemSchema }).optional(),
});
export type RolloutChange = Readonly<z.infer<typeof changeSchema>>;

const countsShape = {
  /** Number of instances replaced. */
  done: z.number().int(),
  /** Instances that had no container, so there was nothing to replace. */
  skipped: z.number().int(),
  of: z.number().int(),
};
export type RolloutCounts = Readonly<z.infer<z.ZodObject<typeof countsShape>>>;

export const rolloutSchema = z.object({
  v: z.literal(1),
  guid: processGuidSchema,
  /**
   * Random ID, copied to every instance scheduled during the rollout. This identifies old instances without comparing
   * server clocks.
   */
  id: z.string().min(1),
  kind: z.enum(['restart', 'update', 'rollback']),
  by: z.string(),
  at: z.number(),
  /** How many instances may be replaced at one time. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax),
  /** What an update or rollback changes. Omitted for a restart, which keeps the definition. */
  change: changeSchema.optional(),
  /** Defaults to all instances, including any added during the rollout. */
  indexes: z.array(indexSchema).max(rolloutIndexesMax).optional(),
  /** Timeout for each replacement to become ready, in ms. */
  timeoutMs: z.number().int().min(1),
  /** Waits for this rollout of another service to succeed first. */
  after: z.object({ guid: processGuidSchema, id: z.string() }).optional(),
  /** The instances that are being replaced, and since when. */
  turns: z.array(
    z.object({
      index: indexSchema,
      since: z.number(),
      /**
       * The instance was already unschedulable when its replacement began, so it may remain so with the new definition.
       */
      hadNone: z.boolean().optional(),
      /** The host that prepares the replacement, if the old instance must stop first. */
      preparation: preparationSchema.optional(),
    }),
  ),
  /** When replacements became unschedulable with no other instance stopping. */
  crowdedSince: z.number().optional(),
  /** The old instance stops first, because there is no capacity for both or its replacement needs its files. */
  stopsFirst: z.boolean().optional(),
  /** Set when the rollout ends. The record is retained for a while so that the result stays visible. */
  ended: z.object({ at: z.number(), ...countsShape, problem: rolloutProblemSchema.optional() }).optional(),
});
export type Rollout = Readonly<z.infer<typeof rolloutSchema>>;

/** Returns the target definition, or undefined for a restart. */
export function targetOf({ change }: Rollout): number | undefined {
  return change?.back === undefined ? change?.to : change.from;
}

/**
 * Whether the instance must be replaced. A restart replaces older instances, except those without a container. An
 * update replaces those with a different definition.
 */
export function isOutdated(rollout: Rollout, lrp: ActualLrp): boolean {
  const target = targetOf(rollout);
  if (target !== undefined) return (lrp.definition ?? 1) !== target;
  return lrp.state !== 'UNCLAIMED' && lrp.rollout !== rollout.id;
}

/** A rollout's machine-readable phase. */
export type RolloutPhase =
  | 'preparing'
  | 'replacing'
  | 'canary'
  | 'watching'
  | 'paused'
  | 'returning'
  | 'ended';

export function phaseOf({ ended, change }: Rollout): RolloutPhase {
  if (ended !== undefined) return 'ended';
  if (change?.pause !== undefined) return change.pause.problem?.code === 'canary' ? 'canary' : 'paused';
  if (change?.back !== undefined) return 'returning';
  if (change?.before !== undefined && change.before.isDone !== true) return 'preparing';
  return change?.replacedAt === undefined ? 'replacing' : 'watching';
}

/** Returns the failure that paused an update instead of rolling it back. */
export function haltOf(rollout: Rollout | undefined): RolloutProblem | undefined {
  const { pause, back, changedData, onFailure } = openRollout(rollout)?.change ?? {};
  const isFailure = !['canary', 'restored', 'older-server'].includes(pause?.problem?.code ?? '');
  return back === undefined && isFailure && (changedData || onFailure === 'pause')
    ? pause?.problem
    : undefined;
}

/** Returns when an update's monitoring period ends, or undefined if it is not in that phase. */
export function watchEndOf(rollout: Rollout | undefined): number | undefined {
  if (rollout?.change?.replacedAt === undefined || rollout.turns.length > 0) return undefined;
  return phaseOf(rollout) === 'watching' ? rollout.change.replacedAt + rollout.change.watchMs : undefined;
}

/** The `rollout` value for instances claimed during this rollout. */
export function markOf({ id, change }: Rollout): string {
  return change?.round === undefined ? id : `${id}/${change.round}`;
}

/** Whether an instance started by this rollout has crashed. Its crash count was reset when it was marked. */
export function isBroken(rollout: Rollout, lrp: ActualLrp): boolean {
  return lrp.rollout === markOf(rollout) && !isOutdated(rollout, lrp) && lrp.crashCount > 0;
}

export const hasTurn = ({ turns }: Rollout, index: number): boolean =>
  turns.some((turn) => turn.index === index);

/** Returns the cells that are still preparing a replacement. */
export const openPreparations = ({ turns }: Rollout): CellId[] =>
  turns.flatMap(({ preparation }) =>
    preparation === undefined || preparation.isDone ? [] : preparation.cellId,
  );

/**
 * Records a cell's preparation result and restarts the timeout, because a slow download is not the new definition's
 * fault.
 */
export function withPrepared(
  rollout: Rollout,
  cellId: CellId,
  failure: string | undefined,
  now: number,
): Rollout {
  const turns = rollout.turns.map((turn) =>
    turn.preparation?.cellId === cellId && turn.preparation.isDone !== true
      ? { ...turn, since: now, preparation: { cellId, isDone: true, failure } }
      : turn,
  );
  return { ...rollout, turns };
}

/** Ends the rollout and leaves all instances as they are. */
export function endRollout(
  rollout: Rollout,
  counts: RolloutCounts,
  now: number,
  problem?: RolloutProblem,
): Rollout {
  const { done, skipped, of } = counts;
  const ended = { at: now, done, skipped, of, ...(problem === undefined ? {} : { problem }) };
  return { ...rollout, turns: [], ended };
}

/** The rollout, unless it has ended. */
export const openRollout = (rollout: Rollout | undefined): Rollout | undefined =>
  rollout?.ended === undefined ? rollout : undefined;
