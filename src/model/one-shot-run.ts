/** A cell records one-shot runs on disk, because a restored store is missing the most recent ones. */
import { z } from 'zod';
import { processGuidSchema } from './ids.ts';

/** Capped to keep the presence record small. */
export const runsMax = 48;
const runsPerLrpMax = 16;

export const runSchema = z.object({
  guid: processGuidSchema,
  index: z.number().int().min(0),
  instanceGuid: z.string().max(128),
  /** A hash of its definition, because definition numbers can repeat after a restore. */
  hash: z.string().max(64),
  /** False if the run has only started. */
  hasCompleted: z.boolean(),
  /** When it completed or started, by the host's clock. */
  at: z.number(),
  /** The store's last restore time as of this run, or 0 if it had never been restored. */
  restoredAt: z.number(),
});
export type Run = Readonly<z.infer<typeof runSchema>>;

/** A server's instructions to a cell for a one-shot instance. */
export const runOrderSchema = z.object({
  hash: runSchema.shape.hash,
  /** When it completed, before the store was restored. The host reports the completion instead of starting it. */
  completedAt: z.number().optional(),
  /** It may have run before the store was restored and no rerun has been requested, so the host does not start it. */
  isHeld: z.boolean().optional(),
});
export type RunOrder = Readonly<z.infer<typeof runOrderSchema>>;

/** Appends a run to the history. A per-LRP cap stops one busy LRP from evicting all others. */
export function withRun(runs: readonly Run[], run: Run): Run[] {
  const isSame = ({ guid, index, hash }: Run) =>
    guid === run.guid && index === run.index && hash === run.hash;
  const all = [...runs.filter((run) => !isSame(run)), run];
  const surplus = all.filter(({ guid }) => guid === run.guid).slice(0, -runsPerLrpMax);
  return all.filter((run) => !surplus.includes(run)).slice(-runsMax);
}
