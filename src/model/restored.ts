/**
 * A restored store is older than what the cells run. This file says what the restore notes, and how servers treat
 * containers that the restored state does not know.
 */
import { z } from 'zod';
import type { ActualLrp } from './actual-lrp.ts';
import { cellIdSchema, instanceGuidSchema, type Millis, processGuidSchema, taskGuidSchema } from './ids.ts';

/** Under `brain/restored`. `survivor`: restored from one server after the majority was lost. */
export const restoredSchema = z.object({
  v: z.literal(1),
  from: z.enum(['backup', 'survivor']),
  /** When it was restored. Cells compare this before they compare revisions. */
  at: z.number(),
  /** When the restored state was written. 0: unknown. */
  asOf: z.number(),
  /** The revision of the state in the old store. */
  revision: z.number(),
  /** Until then, unknown containers keep running. */
  keepUntil: z.number(),
  /** The certificates of users that the restored state knows. Absent: an earlier release has restored it. */
  userSerials: z.array(z.string()).optional(),
});
export type Restored = Readonly<z.infer<typeof restoredSchema>>;

/** The clocks of cells and servers may differ by so much. */
const slackMs = 5 * 60_000;

/**
 * Whether a container without a record may have started after the restored state was written. Then it keeps running:
 * stopping a container that somebody needs is worse than running one that nobody needs.
 *
 * @param startedAt by the cell's clock. Undefined: an older cell does not say
 */
function mayBeUnknown(restored: Restored | undefined, startedAt: number | undefined, now: number): boolean {
  if (restored === undefined || now >= restored.keepUntil) return false;
  if (startedAt === undefined) return true;
  return startedAt >= restored.asOf - slackMs && startedAt <= restored.at + slackMs;
}

/** Whether the restored state may lack what a cell did at this time, by its own clock. */
export function mayBeForgotten({ asOf, keepUntil }: Restored, at: number, now: number): boolean {
  return asOf === 0 ? now < keepUntil : at >= asOf - slackMs;
}

/** How long another instance must have run in its place. */
export const replacedMs = 10 * 60_000;

/** What the restored store says about the index of an unknown container. */
interface IndexNow {
  /** The instance that counts. */
  readonly record: ActualLrp;
  /** Since when its cell itself reports it. Undefined: only the backup says that it runs. */
  readonly vouchedAt: Millis | undefined;
  readonly isCellPresent: boolean;
  /** Its LRP runs one instance on every cell, for no data's sake. */
  readonly isOnEveryCell?: boolean;
  /** `definitionOf` the LRP. */
  readonly definition: string;
}

/**
 * Whether an unknown container is not needed any more, and may stop. It has the definition that its LRP still has, and
 * another instance has been ready in its place for ten minutes. A container with a `home` is kept, because its data may
 * be nowhere else.
 *
 * @param definition that of the container. Undefined: it does not say, and is kept
 */
export function isReplaced(definition: string | undefined, index: IndexNow, now: number): boolean {
  const { record, vouchedAt, isCellPresent, isOnEveryCell } = index;
  if (definition !== index.definition || vouchedAt === undefined || !isCellPresent) return false;
  if (record.state !== 'RUNNING' || !record.routable || record.retire !== undefined) return false;
  return (record.home === undefined || isOnEveryCell === true) && now - vouchedAt >= replacedMs;
}

/** How long unknown containers keep running after a restore. */
export const keepUnknownMs = 24 * 60 * 60_000;

/** How long the brain waits after a restore before it replaces instances on cells that have not connected. */
export const rejoinGraceMs = 2 * 60_000;

// A stray is a container that the restored state does not know, because it started after that state was written. When a
// cell first reports what it runs, the server decides which containers are strays and writes them down. No container
// becomes a stray later.

export const straysSchema = z.object({
  v: z.literal(1),
  cellId: cellIdSchema,
  /** The restore that it belongs to: `Restored.at`. Records of another restore are ignored. */
  epoch: z.number(),
  /**
   * Instance guids and attempts that the restored state had on the cell. Removed when the cell has reported all that it
   * runs.
   */
  known: z.array(z.string()).optional(),
  /** When it had first said all that. */
  saidAt: z.number().optional(),
  instances: z
    .array(
      z.object({
        guid: processGuidSchema,
        index: z.number().int().min(0),
        instanceGuid: instanceGuidSchema,
        /** The cell was told to stop it, but it still runs. */
        isEnding: z.boolean().optional(),
      }),
    )
    .default([]),
  tasks: z.array(z.object({ guid: taskGuidSchema, attempt: z.string() })).default([]),
});
export type Strays = Readonly<z.infer<typeof straysSchema>>;

/** An LRP that was removed after the restore. Its strays stop too, also those that are found later. */
export const strayEndSchema = z.object({ v: z.literal(1), guid: processGuidSchema, at: z.number() });
export type StrayEnd = Readonly<z.infer<typeof strayEndSchema>>;

/**
 * Whether a container without a record is a stray and keeps running.
 *
 * @param unique its instance guid, or the attempt of a task
 *
 * @param strays the record of its cell, if there is one
 *
 * @param startedAt by the cell's clock, if it is known
 */
export function isStray(
  unique: string,
  restored: Restored | undefined,
  strays: Strays | undefined,
  startedAt: Millis | undefined,
  now: Millis,
): boolean {
  if (restored === undefined || now >= restored.keepUntil) return false;
  if (strays?.epoch !== restored.at) return mayBeUnknown(restored, startedAt, now);
  const { instances, tasks, known } = strays;
  if (instances.some(({ instanceGuid }) => instanceGuid === unique)) return true;
  if (tasks.some(({ attempt }) => attempt === unique)) return true;
  return known !== undefined && !known.includes(unique) && mayBeUnknown(restored, startedAt, now);
}
