/** Encodes and decodes records. Decoding never throws, and returns a reason for invalid input. */

import { parseReasons } from '../../model/quoted-options.ts';
import { currentFormat } from '../../model/release.ts';
import { formatOf } from './formats.ts';
import { type Key, parseKey } from './keys.ts';
import { type Kind, kindRows, type RecordOf } from './kinds.ts';
import { quickReads } from './quick-records.ts';

/** The type of record that a kind of key holds. */
export type RecordValue<K extends Kind = Key['kind']> = RecordOf<K>;

export type Decoded<K extends Kind> =
  | { readonly ok: true; readonly value: RecordValue<K> }
  | { readonly ok: false; readonly reason: string };

export const encode = <K extends Kind>(kind: K, value: Readonly<RecordValue<K>>): string =>
  JSON.stringify({ ...value, v: formatOf(kind, value) });

/** Releases up to 0.5.0 stored some routes inside a deny-all route. */
function wholeRoute(json: unknown): unknown {
  const whole = (json as { whole?: unknown } | null)?.whole;
  return whole === undefined || laterFormatOf(whole) !== undefined ? json : whole;
}

/** Like `encode`, but derives the record kind from the key. */
export function encodeAt(key: string, value: RecordValue): string {
  const kind = parseKey(key)?.kind;
  if (kind === undefined) throw new Error(`${key} is not a valid record key`);
  return encode(kind, value);
}

/** Releases up to 0.5.0 also stored the digest in the image name. */
function withShortImage(json: unknown): void {
  const record = json as { image?: unknown; imageDigest?: unknown } | null;
  if (typeof record?.image !== 'string' || typeof record.imageDigest !== 'string') return;
  const end = `@${record.imageDigest}`;
  if (record.image.endsWith(end)) record.image = record.image.slice(0, -end.length);
}

/** Returns the format if it is too new for this release. Otherwise resets `v` to 1, as the schemas expect. */
function laterFormatOf(json: unknown): number | undefined {
  const record = json as { v?: unknown } | null;
  if (typeof record?.v !== 'number' || !Number.isInteger(record.v) || record.v <= 1) return undefined;
  if (record.v > currentFormat) return record.v;
  record.v = 1;
  return undefined;
}

export function decode<K extends Kind>(kind: K, text: string): Decoded<K> {
  let json: unknown;
  try {
    json = kind === 'desired' ? JSON.parse(text) : parseReasons(text);
  } catch {
    return { ok: false, reason: 'is not JSON' };
  }

  if (kind === 'route') json = wholeRoute(json);
  const later = laterFormatOf(json);
  if (later !== undefined)
    return { ok: false, reason: `v: written by a newer Skep version, in format ${later}` };

  if (kind === 'desired') withShortImage(json);
  const quick = quickReads[kind]?.(json);
  if (quick !== undefined) return { ok: true, value: quick as RecordValue<K> };

  const parsed = kindRows[kind].schema.safeParse(json);
  if (parsed.success) return { ok: true, value: parsed.data as RecordValue<K> };
  const issue = parsed.error.issues[0];
  return { ok: false, reason: `${issue?.path.join('.') || 'record'}: ${issue?.message ?? 'is malformed'}` };
}
