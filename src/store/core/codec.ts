/** Encodes and decodes records. Decoding never throws, and returns a reason for invalid input. */

import { allCapabilities, newestFormat } from '../../model/capabilities.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { imageToRun } from '../../model/image-name.ts';
import { parseReasons } from '../../model/quoted-options.ts';
import type { Route } from '../../model/route.ts';
import { formatsOf } from './formats.ts';
import { type Key, parseKey } from './keys.ts';
import { type Kind, kindRows, type RecordOf } from './kinds.ts';
import { quickReads } from './quick-records.ts';

/** The type of record that a kind of key holds. */
export type RecordValue<K extends Kind = Key['kind']> = RecordOf<K>;

export type Decoded<K extends Kind> =
  | { readonly ok: true; readonly value: RecordValue<K> }
  | { readonly ok: false; readonly reason: string };

export const formatOf = formatsOf(allCapabilities);

export function encode<K extends Kind>(kind: K, value: Readonly<RecordValue<K>>): string {
  const stored = kind === 'desired' ? withExactImage(value as DesiredLrp) : value;
  const v = formatOf(kind, value);
  if (v === 1) return JSON.stringify(stored);
  const whole = { ...stored, v };
  return JSON.stringify(kind === 'route' ? { ...closedRoute(value as Route), whole } : whole);
}

/**
 * The deny-all route that older releases see instead of one in a later format. If they skipped the record, a route with
 * a shorter path would serve its requests and bypass authentication.
 */
const closedRoute = ({ protocol, host, path, listen, https, endsTls, targets, at, by }: Route): Route => ({
  v: 1,
  protocol,
  host,
  path,
  listen,
  https,
  endsTls,
  at,
  by,
  targets: targets.map((target) => ({ ...target, weight: 0 })),
  allowFrom: ['0.0.0.0/32'],
});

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

/**
 * Releases that only support format 1 drop `imageDigest` when they rewrite an LRP. Embedding it in the image name keeps
 * them on the same image.
 */
const withExactImage = (lrp: DesiredLrp): DesiredLrp =>
  lrp.imageDigest === undefined ? lrp : { ...lrp, image: imageToRun(lrp) };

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
  if (record.v > newestFormat) return record.v;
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
