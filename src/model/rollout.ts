/**
 * A rollout replaces the instances of one LRP, a few at a time. The brain carries it out. This record holds everything
 * that the next leader must know, so the rollout survives every server and every terminal.
 */

import { z } from 'zod';
import type { ActualLrp } from './actual-lrp.ts';
import { definitionNumberSchema } from './definition.ts';
import { type CellId, cellIdSchema, processGuidSchema, taskGuidSchema } from './ids.ts';
import { portAliasSchema } from './port-alias.ts';
import { preparationSchema } from './preparation.ts';

export const rolloutAtOnceMax = 50;
/** One record must stay well below the size that the store accepts in one write. */
export const rolloutIndexesMax = 1_000;

/** Servers say that they know this kind of record. An older leader would undo each replacement. */
export const rolloutRecords = 'rollout';

const indexSchema = z.number().int().min(0);

export const rolloutProblemSchema = z.object({
  /** One of `RolloutProblemCode`, or a code of a later release. */
  code: z.string(),
  /** The instance that is the reason. */
  index: indexSchema.optional(),
  /** The same for people. */
  text: z.string(),
});
export type RolloutProblem = Readonly<z.infer<typeof rolloutProblemSchema>>;

/**
 * Why a rollout ends, returns or pauses before everything is replaced. `aborted`: an operator rolled back. `before`: the
 * command that runs first has failed. `canary`: the first instances are new, and an operator decides.
 * `unprepared`: a cell cannot get what the replacement needs, so the old instance has not stopped.
 */
export type RolloutProblemCode =
  | 'crashed'
  | 'late'
  | 'no-place'
  | 'unprepared'
  | 'stopped'
  | 'earlier'
  | 'older-server'
  | 'restored'
  | 'aborted'
  | 'before'
  | 'canary';

/** What is absent stays as it was on the way to the new definition. */
export const backPaceSchema = z.strictObject({
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax).optional(),
  steadyMs: z.number().int().min(0).max(3_600_000).optional(),
  noOverlap: z.boolean().optional(),
  /** Absent: the rollback ends when the last instance is replaced. */
  watchMs: z.number().int().min(0).max(86_400_000).optional(),
});

/** What an update or a rollback changes, and how carefully. */
export const changeSchema = z.object({
  /** The definition that is known to work. The LRP returns to it when the new one fails. */
  from: definitionNumberSchema,
  to: definitionNumberSchema,
  /** Time a new instance must stay healthy before the next is replaced, in ms. */
  steadyMs: z.number().int().min(0),
  /** For so long all new instances are watched after the last replacement, in ms. */
  watchMs: z.number().int().min(0),
  /** An old instance may stop first even when the LRP has only one. */
  stopFirst: z.boolean(),
  /** Each old instance stops before its replacement starts. */
  noOverlap: z.boolean().optional(),
  /** Cells that do not have the new image, when no registry gave it. There no old instance stops first. */
  withoutImage: z.array(cellIdSchema).optional(),
  /** TCP ports on which a new instance without a health check must accept connections. */
  awaitedPorts: z.array(z.number().int()).optional(),
  /** Redirects traffic between the old and new container ports during the update. */
  portAliases: z.array(portAliasSchema).optional(),
  /** So many instances are replaced first. Then the update waits for an operator. Absent: it does not wait. */
  canary: z.number().int().min(1).optional(),
  /** The task that runs once with the new image before any instance is replaced. */
  before: z
    .object({ task: taskGuidSchema, args: z.array(z.string()), isDone: z.boolean().optional() })
    .optional(),
  /** Nothing new is replaced until an operator says so. `by` is absent when the brain paused it. */
  pause: z
    .object({ at: z.number(), by: z.string().optional(), problem: rolloutProblemSchema.optional() })
    .optional(),
  /** When the last instance became new. */
  replacedAt: z.number().optional(),
  /**
   * It rises when the LRP returns, and when an operator lets it continue after a problem. Crashes from before do not count
   * any more.
   */
  round: z.number().int().optional(),
  /** How fast the LRP returns to `from`. */
  backPace: backPaceSchema.optional(),
  /** Set when the LRP returns to `from`. */
  back: z.object({ at: z.number(), by: z.string().optional(), problem: rolloutProblemSchema }).optional(),
});
export type RolloutChange = Readonly<z.infer<typeof changeSchema>>;

const countsShape = {
  /** Instances that are new. */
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
   * Drawn at random. Every instance that is claimed while the rollout is in progress gets it. So nobody compares the clocks of
   * two servers to find out which instances are old.
   */
  id: z.string().min(1),
  kind: z.enum(['restart', 'update', 'rollback']),
  by: z.string(),
  at: z.number(),
  /** How many instances may be replaced at one time. */
  atOnce: z.number().int().min(1).max(rolloutAtOnceMax),
  /** What an update or a rollback changes. A restart has none: it replaces every instance by one that is the same. */
  change: changeSchema.optional(),
  /** Absent: all instances, with those that are added meanwhile. */
  indexes: z.array(indexSchema).max(rolloutIndexesMax).optional(),
  /** Timeout for each replacement to become ready, in ms. */
  timeoutMs: z.number().int().min(1),
  /** It begins when this rollout of another LRP has ended well. */
  after: z.object({ guid: processGuidSchema, id: z.string() }).optional(),
  /** The instances that are being replaced, and since when. */
  turns: z.array(
    z.object({
      index: indexSchema,
      since: z.number(),
      /** It had no place when its turn began. So it may have none with the new definition either. */
      hadNone: z.boolean().optional(),
      /** The old instance must stop first. Before that, this cell gets what the replacement needs. */
      preparation: preparationSchema.optional(),
    }),
  ),
  /** Since when no replacement has found a place, although nothing else is stopping. */
  crowdedSince: z.number().optional(),
  /** There is no room for an old instance and its replacement, so the old one stops first. */
  stopsFirst: z.boolean().optional(),
  /** Set when it has ended. The record is kept for a while, so that everybody can see how it ended. */
  ended: z.object({ at: z.number(), ...countsShape, problem: rolloutProblemSchema.optional() }).optional(),
});
export type Rollout = Readonly<z.infer<typeof rolloutSchema>>;

/** The definition that the instances are to have. Undefined for a restart. */
export function targetOf({ change }: Rollout): number | undefined {
  return change?.back === undefined ? change?.to : change.from;
}

/**
 * Whether the instance must be replaced. A restart replaces those that began before it, but nothing without a container.
 * An update replaces those with another definition.
 */
export function isOutdated(rollout: Rollout, lrp: ActualLrp): boolean {
  const target = targetOf(rollout);
  if (target !== undefined) return (lrp.definition ?? 1) !== target;
  return lrp.state !== 'UNCLAIMED' && lrp.rollout !== rollout.id;
}

/** What is in progress, in one word for programs. */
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

/** When the watch of an update ends. Undefined: more than the watch is left of it, or nothing. */
export function watchEndOf(rollout: Rollout | undefined): number | undefined {
  if (rollout?.change?.replacedAt === undefined || rollout.turns.length > 0) return undefined;
  return phaseOf(rollout) === 'watching' ? rollout.change.replacedAt + rollout.change.watchMs : undefined;
}

/** What an instance gets as its `rollout` when it is claimed while this one is in progress. */
export function markOf({ id, change }: Rollout): string {
  return change?.round === undefined ? id : `${id}/${change.round}`;
}

/** Whether an instance that the rollout started has crashed since. Its crash count began with the mark. */
export function isBroken(rollout: Rollout, lrp: ActualLrp): boolean {
  return lrp.rollout === markOf(rollout) && !isOutdated(rollout, lrp) && lrp.crashCount > 0;
}

export const hasTurn = ({ turns }: Rollout, index: number): boolean =>
  turns.some((turn) => turn.index === index);

/** The cells that still prepare for a replacement. */
export const openPreparations = ({ turns }: Rollout): CellId[] =>
  turns.flatMap(({ preparation }) =>
    preparation === undefined || preparation.isDone ? [] : preparation.cellId,
  );

/** The time of these turns begins again, because a long download says nothing about the new definition. */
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

/** Ends it. What has been replaced stays so, and the rest stays as it is. */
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
