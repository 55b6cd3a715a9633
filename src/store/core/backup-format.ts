/**
 * The backup file format, documented in docs/reference/backups.md:
 * 1. The magic line, `SKEP-BACKUP 1`.
 * 2. A JSON header line: `{"clusterId":…,"revision":…}`.
 * 3. Compressed records, one per line: `["key","value"]`, or `["key","value",1]` if leased.
 * 4. A JSON trailer line, `{"records":…,"sha256":…}`, whose checksum covers the whole file.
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
  /** The server that wrote the backup. */
  server: z.string(),
  /** The Skep version that wrote the backup. */
  version: z.string(),
  /** When the backup was created, in Unix milliseconds by the server's clock. */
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
  /** Counts of omitted leased records by kind: the leader and expiring domains. */
  leftOut: z.record(z.string(), count),
  /** Bytes between the header line and the trailer line, without the line break before the trailer. */
  bodyBytes: count,
  /** SHA-256 of everything before the trailer line, and of the trailer without this field. */
  sha256: z.string().regex(/^[0-9a-f]{64}$/),
});
export type BackupTrailer = Readonly<z.infer<typeof backupTrailerSchema>>;
export type UnsignedTrailer = Omit<BackupTrailer, 'sha256'>;

/** Replaces the trailer if the server could not finish the backup. Such a file cannot be restored. */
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

/** Parses one line of the body. Returns undefined if it is not a record. */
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
 * Leased records only indicate liveness, so backups omit them. Cell presences are the exception, so that a restore
 * knows which cells to wait for.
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
