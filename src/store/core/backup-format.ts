/**
 * What a backup file is, as data: a line that names the format, a line of JSON (the header), the compressed
 * records, and a line of JSON (the trailer) with a checksum over everything before it and over itself. Used by
 * backup-writer.ts, backup-file.ts and whoever lists or restores. docs/reference/backups.md tells operators of it.
 *
 *     SKEP-BACKUP 1
 *     {"clusterId":…,"revision":…}
 *     compressed lines, one a record: ["key","value"] or ["key","value",1] for one that was under a lease
 *     {"records":…,"sha256":…}
 */
import { z } from 'zod';
import { decode } from './codec.ts';
import { parseKey, root } from './keys.ts';
import { misplaced } from './misplaced.ts';

/** The first line of every backup file. Another number means another format. */
export const backupMagic = 'SKEP-BACKUP 1\n';

const count = z.number().int().min(0);

export const backupHeaderSchema = z.object({
  clusterId: z.string().min(1),
  /** The server that wrote it. */
  server: z.string(),
  /** Version of the program that wrote it. */
  version: z.string(),
  /** When it was made, in Unix milliseconds, by that server's clock. */
  at: z.number(),
  /** The revision of the store at which all records were read. */
  revision: count,
  compression: z.literal('zstd'),
});
export type BackupHeader = Readonly<z.infer<typeof backupHeaderSchema>>;

export const backupTrailerSchema = z.object({
  records: count,
  /** Records by kind, such as `desired`, `actual`, `event`. */
  counts: z.record(z.string(), count),
  /** Records with a lease that are useless later, by kind: the leader and domains that expire. */
  leftOut: z.record(z.string(), count),
  /** Bytes between the header line and the trailer line, without the line break before the trailer. */
  bodyBytes: count,
  /** SHA-256 of everything before the trailer line, and of the trailer without this field. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
});
export type BackupTrailer = Readonly<z.infer<typeof backupTrailerSchema>>;
export type UnsignedTrailer = Omit<BackupTrailer, 'sha256'>;

/** Stands in place of the trailer when the server could not finish the backup. Such a file is useless. */
export const backupFailureSchema = z.object({ failed: z.string() });

/** The text of the trailer that goes into the checksum. The order of the fields is fixed. */
export function unsignedText({ records, counts, leftOut, bodyBytes }: UnsignedTrailer): string {
  return JSON.stringify({ records, counts, leftOut, bodyBytes });
}

export interface BackupRecord {
  readonly key: string;
  readonly value: string;
  readonly leased: boolean;
}

/** One line of the body, with its line break. */
export function recordLine({ key, value, leased }: BackupRecord): string {
  return `${JSON.stringify(leased ? [key, value, 1] : [key, value])}\n`;
}

const lineSchema = z.union([
  z.tuple([z.string(), z.string()]),
  z.tuple([z.string(), z.string(), z.literal(1)]),
]);

/** The record of a line. Undefined when the line is not a record. */
export function parseRecordLine(line: string): BackupRecord | undefined {
  let json: unknown;
  try {
    json = JSON.parse(line);
  } catch {
    // Returns undefined instead of throwing, so that the caller can name the file.
    return undefined;
  }

  const parsed = lineSchema.safeParse(json);
  if (!parsed.success) return undefined;
  const [key, value, leased] = parsed.data;
  return { key, value, leased: leased === 1 };
}

/** The kind of the key. For an unknown kind, the first word after the root. */
export function kindOf(key: string): string {
  return parseKey(key)?.kind ?? (key.slice(root.length).split('/')[0] || 'other');
}

/**
 * Whether a record belongs in a backup. A record with a lease only says that somebody was alive at that moment, so it
 * is left out. Cell presences are kept and marked: a restore then knows which cells were there and waits for them.
 */
export function belongsInBackup({ key, leased }: BackupRecord): boolean {
  const kind = kindOf(key);
  return kind !== 'leader' && (!leased || kind === 'presence');
}

/** Why a record cannot be read. Undefined when it can, or when its kind is newer than this program. */
export function faultOf({ key, value }: BackupRecord): string | undefined {
  if (!key.startsWith(root)) return 'its etcd key is not a Skep key';
  const parsed = parseKey(key);
  if (parsed === undefined) return undefined;
  const decoded = decode(parsed.kind, value);
  return decoded.ok ? misplaced(parsed, decoded.value) : decoded.reason;
}
