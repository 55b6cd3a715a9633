/** The results of the doctor, the metrics of the store, and the list of backups. */
import { z } from 'zod';

export const storeMetricsSchema = z.object({
  /** The server that answers. `own` is about its own member. */
  server: z.string(),
  /** Absent with an etcd of your own, and when the member does not answer. `problem` says why. */
  own: z
    .object({
      version: z.string(),
      dbBytes: z.number(),
      /** How much of it is used. A defragmentation frees the rest. */
      dbBytesInUse: z.number(),
      quotaBytes: z.number(),
      /** 99 of 100 writes took at most this time since the start, in ms. Absent: too few writes. */
      fsyncP99Ms: z.number().optional(),
      commitP99Ms: z.number().optional(),
      /** `NOSPACE` or `CORRUPT`. */
      alarms: z.array(z.string()),
    })
    .optional(),
  problem: z.string(),
  /** Every member that answers. */
  members: z.array(z.object({ server: z.string(), dbBytes: z.number() })),
});
export type StoreMetrics = z.infer<typeof storeMetricsSchema>;

export const backupViewSchema = z.object({
  name: z.string(),
  /** The file on the disk of that server. */
  path: z.string(),
  bytes: z.number(),
  /** When it was made, by the clock of that server. */
  at: z.number().optional(),
  revision: z.number().optional(),
  records: z.number().optional(),
  /** The release that made it. */
  version: z.string().optional(),
  /** Why it cannot be restored. '' when nothing is wrong. */
  problem: z.string(),
  /** Only for a backup that was just saved. `true`: it holds secrets, and no passphrase opens them. */
  needsServerKey: z.boolean().optional(),
});
export type BackupView = z.infer<typeof backupViewSchema>;

const checkSchema = z.object({
  /** A name for programs that does not change, such as `docker.live-restore`. */
  id: z.string(),
  /** `unknown`: it could not be checked, and `value` says why. */
  verdict: z.enum(['ok', 'warn', 'bad', 'unknown']),
  /** What was found. */
  value: z.string(),
  /** What to do. Absent when nothing needs to be done. */
  remedy: z.string().optional(),
});
export type Check = Readonly<z.infer<typeof checkSchema>>;
export type CheckLevel = Check['verdict'];

/** What a server finds about its host, its etcd, its backups and its connections to the other servers. */
export const doctorSchema = z.object({
  server: z.string(),
  version: z.string(),
  /** By the clock of that server. */
  now: z.number(),
  checks: z.array(checkSchema),
});
export type Doctor = z.infer<typeof doctorSchema>;

/** What a cell finds about its host. The one frame of a `doctor` stream. */
export const cellDoctorSchema = z.object({ cellId: z.string(), checks: z.array(checkSchema) });
export type CellDoctor = z.infer<typeof cellDoctorSchema>;

/** A check. The remedy is left out when nothing is wrong. */
export function check(id: string, verdict: CheckLevel, value: string, remedy?: string): Check {
  return { id, verdict, value, ...(verdict === 'ok' || remedy === undefined ? {} : { remedy }) };
}

/** Compares a figure with two limits. Above the first it is a warning, above the second it is bad. */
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
