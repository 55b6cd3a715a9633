/** Whose lines a stored log has, and what is known about it without reading them. */
import { z } from 'zod';

const sourceSchema = z.object({
  kind: z.enum(['lrp', 'task']),
  /** Name of the LRP or task. */
  guid: z.string(),
  /** 0 for a task. */
  index: z.number(),
  /** The instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** The domain of the LRP or task. */
  application: z.string().optional(),
  definition: z.string().optional(),
  /** The lines are those of this sidecar of the instance. */
  sidecar: z.string().optional(),
});

export type LogSource = z.infer<typeof sourceSchema>;

/** A log whose `log.json` was damaged passes for a task with the name of its directory. */
export const hasOwner = ({ kind, guid, instanceGuid }: LogSource): boolean =>
  kind !== 'task' || guid !== instanceGuid;

/** The name of a log, and of its directory. */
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
  /** Where the collector continues after the closed files. */
  cursor: z.string(),
  /** The lowest and the highest time of all closed files, also of deleted ones. */
  firstAt: z.number(),
  lastAt: z.number(),
  isEnded: z.boolean(),
});

export type LogNote = z.infer<typeof logNoteSchema>;

export interface StoredLog extends LogSource {
  readonly key: string;
  /** The lowest and the highest time of its lines, also of deleted ones. Until it ends, newer lines may wait in the engine. */
  readonly firstAt: number;
  readonly lastAt: number;
  /** The cell has deleted the lines before this time. Absent: it has deleted none. */
  readonly deletedBefore?: number | undefined;
  /** The position after its last entry so far. */
  readonly next: number;
  /** It gets no more lines. */
  readonly isEnded: boolean;
}
