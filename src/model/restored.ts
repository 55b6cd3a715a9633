/**
 * A restored store is older than what the cells are running. Defines the restore records, and how servers treat
 * containers that are missing from the restored state.
 */
import { z } from 'zod';
import type { ActualLrp } from './actual-lrp.ts';
import { cellIdSchema, instanceGuidSchema, type Millis, processGuidSchema, taskGuidSchema } from './ids.ts';

/** Stored at `brain/restored`. `survivor` means restored from one server after quorum was lost. */
export const restoredSchema = z.object({
  v: z.literal(1),
  from: z.enum(['backup', 'survivor']),
  /** When the store was restored. Hosts compare this before comparing revisions. */
  at: z.number(),
  /** When the restored state was written, or 0 if unknown. */
  asOf: z.number(),
  /** The revision of the state in the old store. */
  revision: z.number(),
  /** Unknown containers keep running until this time. */
  keepUntil: z.number(),
  /** Serials of the user certificates in the restored state. Omitted if an older release performed the restore. */
  userSerials: z.array(z.string()).optional(),
  /** Those users are refused until the leader has read the revocations in the backup target. */
  awaitsRevocations: z.literal(true).optional(),
});
export type Restored = Readonly<z.infer<typeof restoredSchema>>;

/** Allowed clock skew between cells and servers. */
const slackMs = 5 * 60_000;

/**
 * Whether a container without a record may have started after the restored state was written. If so it keeps running,
 * because stopping a needed container is worse than running an unneeded one.
 *
 * @param startedAt by the cell's clock
 */
function mayBeUnknown(restored: Restored | undefined, startedAt: number | undefined, now: number): boolean {
  if (restored === undefined || now >= restored.keepUntil) return false;
  if (startedAt === undefined) return true;
  return startedAt >= restored.asOf - slackMs && startedAt <= restored.at + slackMs;
}

/** Whether the restored state may be missing what a cell did at time `at`, by the cell's clock. */
export function mayBeForgotten({ asOf, keepUntil }: Restored, at: number, now: number): boolean {
  return asOf === 0 ? now < keepUntil : at >= asOf - slackMs;
}

/** How long a replacement must run before an unknown container is stopped. */
export const replacedMs = 10 * 60_000;

/** The restored store's state for an unknown container's index. */
interface IndexNow {
  /** The index's current instance. */
  readonly record: ActualLrp;
  /** When its cell began reporting it. Undefined if only the backup shows it as running. */
  readonly vouchedAt: Millis | undefined;
  readonly isCellPresent: boolean;
  /** Whether its home is only due to running one instance per cell, and not to its data. */
  readonly isOnEveryCell?: boolean;
  /** The result of `definitionOf` for the LRP. */
  readonly definition: string;
}

/**
 * Whether an unknown container can be stopped: it runs the LRP's current definition, and a replacement has been ready
 * for ten minutes. A container with a `home` is kept, because it may have the only copy of its data.
 *
 * @param definition the container's definition. If undefined, the container is kept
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

// A stray is a container that started after the restored state was written, and so is missing from it. The server
// records a cell's strays when the cell first reports its containers. No container becomes a stray later.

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
  /** When the cell first reported all its containers. */
  saidAt: z.number().optional(),
  instances: z
    .array(
      z.object({
        guid: processGuidSchema,
        index: z.number().int().min(0),
        instanceGuid: instanceGuidSchema,
        /** Whether a stop was requested but it is still running. */
        isEnding: z.boolean().optional(),
      }),
    )
    .default([]),
  tasks: z.array(z.object({ guid: taskGuidSchema, attempt: z.string() })).default([]),
});
export type Strays = Readonly<z.infer<typeof straysSchema>>;

/** An LRP removed after the restore. Its strays are stopped too, including any found later. */
export const strayEndSchema = z.object({ v: z.literal(1), guid: processGuidSchema, at: z.number() });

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
