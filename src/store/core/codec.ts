/** Turns records into text and back. It never throws: a text that is not a valid record gives the reason. */

import type { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { applicationSchema } from '../../model/application-record.ts';
import { revocationSchema, trustSchema } from '../../model/auth.ts';
import { cellPresenceSchema, domainSchema, leaderSchema, serverSchema } from '../../model/cell.ts';
import { brainSettingsSchema, cellSpecSchema } from '../../model/cell-spec.ts';
import { definitionSchema } from '../../model/definition.ts';
import { type DesiredLrp, desiredLrpSchema } from '../../model/desired-lrp.ts';
import { journalEventSchema } from '../../model/event.ts';
import { imageToRun } from '../../model/image-name.ts';
import { laterOptionOf } from '../../model/later-options.ts';
import { publicAddressesSchema } from '../../model/public-address.ts';
import { quorumSchema } from '../../model/quorum.ts';
import { rebalanceSchema } from '../../model/rebalance.ts';
import { restoredSchema, strayEndSchema, straysSchema } from '../../model/restored.ts';
import { rolloutSchema } from '../../model/rollout.ts';
import { rosterSchema } from '../../model/roster.ts';
import { edgeSettingsSchema, routeSchema } from '../../model/route.ts';
import { httpsSettingsSchema, routeCertificateSchema } from '../../model/route-certificate.ts';
import { secretSchema } from '../../model/secret.ts';
import { hasSecrets } from '../../model/secret-use.ts';
import { defaultServiceRange, serviceSchema } from '../../model/service.ts';
import { taskSchema } from '../../model/task.ts';
import { discardSchema, volumeSchema } from '../../model/volume.ts';
import type { Key } from './keys.ts';
import { quickReads } from './quick-nouns.ts';

const schemas = {
  desired: desiredLrpSchema,
  definition: definitionSchema,
  actual: actualLrpSchema,
  rollout: rolloutSchema,
  service: serviceSchema,
  publicAddresses: publicAddressesSchema,
  route: routeSchema,
  edgeSettings: edgeSettingsSchema,
  task: taskSchema,
  secret: secretSchema,
  volume: volumeSchema,
  discard: discardSchema,
  routeCertificate: routeCertificateSchema,
  httpsSettings: httpsSettingsSchema,
  presence: cellPresenceSchema,
  cellSpec: cellSpecSchema,
  settings: brainSettingsSchema,
  roster: rosterSchema,
  rebalance: rebalanceSchema,
  restored: restoredSchema,
  quorum: quorumSchema,
  strays: straysSchema,
  strayEnd: strayEndSchema,
  domain: domainSchema,
  application: applicationSchema,
  leader: leaderSchema,
  server: serverSchema,
  revoked: revocationSchema,
  trust: trustSchema,
  event: journalEventSchema,
} as const satisfies Record<Key['kind'], z.ZodType>;

/** The type of record that a kind of key holds. */
export type Noun<K extends Key['kind'] = Key['kind']> = z.infer<(typeof schemas)[K]>;

export type Decoded<K extends Key['kind']> =
  | { readonly ok: true; readonly value: Noun<K> }
  | { readonly ok: false; readonly reason: string };

/**
 * Releases that know only format 1 would drop the number of a definition, an entrypoint, `everyCell` or `service`, and run
 * something else. A record that depends on such a field says format 2, so they leave it alone. In memory it is format 1.
 * The same holds for settings with another `serviceRange`.
 */
const twoFormats: ReadonlySet<Key['kind']> = new Set(['desired', 'actual', 'task', 'settings', 'cellSpec']);

function needsFormat2(value: Noun): boolean {
  if ('number' in value) return false;
  if ('env' in value && (hasSecrets(value) || value.mounts !== undefined)) return true;
  if ('cellId' in value && 'labels' in value && !('bootId' in value || 'env' in value)) return true;
  if ('serviceRange' in value)
    return value.serviceRange !== defaultServiceRange || value.networks !== undefined;
  if ('definition' in value && value.definition !== undefined) return true;
  if ('privileged' in value && laterOptionOf(value) !== undefined) return true;
  if ('generation' in value) {
    if (value.autoscale !== undefined) return true;
    const { generation, everyCell, service, expose } = value;
    if (generation > 1 || everyCell === true || service !== undefined || expose !== undefined) return true;
  }
  if ('pull' in value && value.pull !== undefined) return true;
  return 'entrypoint' in value && value.entrypoint !== undefined;
}

export function encode(value: Noun): string {
  const stored = 'generation' in value && value.imageDigest !== undefined ? withExactImage(value) : value;
  return JSON.stringify(needsFormat2(value) ? { ...stored, v: 2 } : stored);
}

/**
 * Releases that know only format 1 drop the digest when they write the record of an LRP again. So the name of the image
 * has it, too, and these releases run the same image.
 */
const withExactImage = (lrp: DesiredLrp): DesiredLrp => ({ ...lrp, image: imageToRun(lrp) });

function withShortImage(json: unknown): void {
  const record = json as { image?: unknown; imageDigest?: unknown } | null;
  if (typeof record?.image !== 'string' || typeof record.imageDigest !== 'string') return;
  const end = `@${record.imageDigest}`;
  if (record.image.endsWith(end)) record.image = record.image.slice(0, -end.length);
}

function asFormat1(kind: Key['kind'], json: unknown): void {
  if (!twoFormats.has(kind) || typeof json !== 'object' || json === null) return;
  const record = json as { v?: unknown };
  if (record.v === 2) record.v = 1;
}

export function decode<K extends Key['kind']>(kind: K, text: string): Decoded<K> {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    return { ok: false, reason: 'is not JSON' };
  }
  asFormat1(kind, json);
  if (kind === 'desired') withShortImage(json);
  const quick = quickReads[kind]?.(json);
  if (quick !== undefined) return { ok: true, value: quick as Noun<K> };
  const parsed = schemas[kind].safeParse(json);
  if (parsed.success) return { ok: true, value: parsed.data as Noun<K> };
  const issue = parsed.error.issues[0];
  return { ok: false, reason: `${issue?.path.join('.') || 'record'}: ${issue?.message ?? 'is malformed'}` };
}
