/**
 * Where an instance crashed recently. An LRP that keeps crashing on a cell only returns there as a last resort. The
 * history is stored in the record, so it survives a leader change.
 */
import { z } from 'zod';
import { defaults } from './defaults.ts';
import { type CellId, cellIdSchema, type Millis } from './ids.ts';

export const crashHistorySchema = z.array(z.object({ cellId: cellIdSchema, at: z.number() }));
/** Oldest first. Capped at the number of crashes needed to mark a cell as faulty. */
export type CrashHistory = z.infer<typeof crashHistorySchema>;

/** Adds a crash and prunes expired or excess entries. */
export function withCrash(
  history: Readonly<CrashHistory> | undefined,
  cellId: CellId,
  now: Millis,
): CrashHistory {
  const recent = (history ?? []).filter(({ at }) => now - at <= defaults.faultyCellWindowMs);
  return [...recent, { cellId, at: now }].slice(-defaults.faultyCellCrashes);
}

/**
 * Returns the cells where an LRP has recently crashed too often, with their crash counts.
 *
 * @param histories the crash history of each instance
 */
export function faultyCells(
  histories: Iterable<Readonly<CrashHistory> | undefined>,
  now: Millis,
): ReadonlyMap<CellId, number> {
  const counts = new Map<CellId, number>();
  for (const history of histories) {
    for (const { cellId, at } of history ?? []) {
      if (now - at <= defaults.faultyCellWindowMs) counts.set(cellId, (counts.get(cellId) ?? 0) + 1);
    }
  }
  for (const [cellId, count] of counts) if (count < defaults.faultyCellCrashes) counts.delete(cellId);
  return counts;
}
