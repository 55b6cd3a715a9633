/** A cell notes the runs of one-shot instances on its disk, because a restored store has forgotten the last ones. */
import { z } from 'zod';
import { processGuidSchema } from './ids.ts';

/** They are a part of the presence, which must stay small. */
export const runsMax = 48;
const runsPerLrpMax = 16;

export const runSchema = z.object({
  guid: processGuidSchema,
  index: z.number().int().min(0),
  instanceGuid: z.string().max(128),
  /** A hash of its definition. Numbers of definitions repeat after a restore. */
  hash: z.string().max(64),
  /** False: it has only begun. */
  hasCompleted: z.boolean(),
  /** When it completed or began, by the clock of the cell. */
  at: z.number(),
  /** When the store that knew of it was restored. 0: never. */
  restoredAt: z.number(),
});
export type Run = Readonly<z.infer<typeof runSchema>>;

/** What a server tells a cell about an instance that may end for good. */
export const runOrderSchema = z.object({
  hash: runSchema.shape.hash,
  /** It has completed at this time, before the store was restored. The cell reports that, and starts nothing. */
  completedAt: z.number().optional(),
  /** It may have run before the store was restored, and nobody has asked for it since. The cell starts nothing. */
  isHeld: z.boolean().optional(),
});
export type RunOrder = Readonly<z.infer<typeof runOrderSchema>>;

/** The notes with one more, which comes last. One busy LRP does not push out all others. */
export function withRun(runs: readonly Run[], run: Run): Run[] {
  const isSame = ({ guid, index, hash }: Run) =>
    guid === run.guid && index === run.index && hash === run.hash;
  const all = [...runs.filter((run) => !isSame(run)), run];
  const surplus = all.filter(({ guid }) => guid === run.guid).slice(0, -runsPerLrpMax);
  return all.filter((run) => !surplus.includes(run)).slice(-runsMax);
}
