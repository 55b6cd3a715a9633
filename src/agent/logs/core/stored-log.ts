/** The source and metadata of a stored log. */
import { z } from 'zod';

const sourceSchema = z.object({
  kind: z.enum(['lrp', 'task']),
  /** Name of the LRP or task. */
  guid: z.string(),
  /** The instance index, or 0 for a task. */
  index: z.number(),
  /** The instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** The domain of the LRP or task. */
  application: z.string().optional(),
  definition: z.string().optional(),
  /** Set if the log belongs to a sidecar of the instance. */
  sidecar: z.string().optional(),
});

export type LogSource = z.infer<typeof sourceSchema>;

/** False if `log.json` was damaged. Such a log is listed as a task named after its directory. */
export const hasOwner = ({ kind, guid, instanceGuid }: LogSource): boolean =>
  kind !== 'task' || guid !== instanceGuid;

/** Returns a log's key, which is also its directory name. */
export function logKey({ instanceGuid, sidecar }: LogSource): string {
  const safe = (name: string): string => name.replace(/[^\w-]/g, (char) => `%${char.charCodeAt(0)}%`);
  return sidecar === undefined ? safe(instanceGuid) : `${safe(instanceGuid)}.${safe(sidecar)}`;
}

/** `log.json`. It is written when a log begins, when one of its files is closed, and when it ends. */
export const logNoteSchema = z.object({
  source: sourceSchema,
  /** Absent for lines that are not from the engine. */
  containerId: z.string().optional(),
  /** The position after the closed files. */
  next: z.number(),
  /** The collector's resume position after the closed files. */
  cursor: z.string(),
  /** Earliest and latest timestamps across all closed files, including deleted ones. */
  firstAt: z.number(),
  lastAt: z.number(),
  isEnded: z.boolean(),
});

export type LogNote = z.infer<typeof logNoteSchema>;

export interface StoredLog extends LogSource {
  readonly key: string;
  /** Earliest and latest timestamps, including deleted lines. Until the log ends, the engine may hold newer lines. */
  readonly firstAt: number;
  readonly lastAt: number;
  /** Lines before this time have been deleted. Undefined if none were. */
  readonly deletedBefore?: number | undefined;
  /** The position after the log's latest entry. */
  readonly next: number;
  /** True once the log receives no more lines. */
  readonly isEnded: boolean;
}
