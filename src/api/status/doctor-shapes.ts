/** Schemas for doctor results, etcd metrics and the backup list. */
import { z } from 'zod';

export const storeMetricsSchema = z.object({
  /** The responding server. `own` describes its etcd member. */
  server: z.string(),
  /** Omitted for an external etcd, or if the member does not respond. `problem` gives the reason. */
  own: z
    .object({
      version: z.string(),
      dbBytes: z.number(),
      /** Bytes in use. Defragmentation reclaims the rest. */
      dbBytesInUse: z.number(),
      quotaBytes: z.number(),
      /** 99th percentile write latency since startup, in ms. Omitted if there were too few writes. */
      fsyncP99Ms: z.number().optional(),
      commitP99Ms: z.number().optional(),
      /** `NOSPACE` or `CORRUPT`. */
      alarms: z.array(z.string()),
    })
    .optional(),
  problem: z.string(),
  /** All responding members. */
  members: z.array(z.object({ server: z.string(), dbBytes: z.number() })),
});
export type StoreMetrics = z.infer<typeof storeMetricsSchema>;

export const backupViewSchema = z.object({
  name: z.string(),
  /** The path of the backup file on the server. */
  path: z.string(),
  bytes: z.number(),
  /** When the backup was created, by the server's clock. */
  at: z.number().optional(),
  revision: z.number().optional(),
  records: z.number().optional(),
  /** The Skep version that created the backup. */
  version: z.string().optional(),
  /** Why the backup cannot be restored. Empty if it is valid. */
  problem: z.string(),
  /** Set only for a newly saved backup. True if it contains secrets that no passphrase can unlock. */
  needsServerKey: z.boolean().optional(),
});
export type BackupView = z.infer<typeof backupViewSchema>;

const checkSchema = z.object({
  /** A stable, machine-readable ID, such as `docker.live-restore`. */
  id: z.string(),
  /** `unknown`: it could not be checked, and `value` says why. */
  verdict: z.enum(['ok', 'warn', 'bad', 'unknown']),
  /** The result of the check. */
  value: z.string(),
  /** A suggested fix. Omitted if none is needed. */
  remedy: z.string().optional(),
});
export type Check = Readonly<z.infer<typeof checkSchema>>;
export type CheckLevel = Check['verdict'];

/** A server's checks of its host, etcd, backups and connections to other servers. */
export const doctorSchema = z.object({
  server: z.string(),
  version: z.string(),
  /** The server's current time. */
  now: z.number(),
  checks: z.array(checkSchema),
});
export type Doctor = z.infer<typeof doctorSchema>;

/** A cell's checks of its host, sent as the single frame of a `doctor` stream. */
export const cellDoctorSchema = z.object({ cellId: z.string(), checks: z.array(checkSchema) });
export type CellDoctor = z.infer<typeof cellDoctorSchema>;

/** Builds a check result, omitting the remedy if the check passed. */
export function check(id: string, verdict: CheckLevel, value: string, remedy?: string): Check {
  return { id, verdict, value, ...(verdict === 'ok' || remedy === undefined ? {} : { remedy }) };
}

/** Grades a value against upper limits for `warn` and `bad`. */
export function atMost(figure: number, limits: { readonly warn: number; readonly bad: number }): CheckLevel {
  if (figure > limits.bad) return 'bad';
  return figure > limits.warn ? 'warn' : 'ok';
}

export function atLeast(figure: number, limits: { readonly warn: number; readonly bad: number }): CheckLevel {
  if (figure < limits.bad) return 'bad';
  return figure < limits.warn ? 'warn' : 'ok';
}

/** A fact, or why it could not be found. */
export type Found<T> = { readonly found: T } | { readonly missing: string };

export function asked<T>(id: string, fact: Found<T>, verdict: (found: T) => Check): Check {
  return 'found' in fact ? verdict(fact.found) : check(id, 'unknown', fact.missing);
}
