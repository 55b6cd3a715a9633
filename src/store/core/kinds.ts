/** One row per record kind, which determines its key, its codec and where it is held in the state. */

import type { z } from 'zod';
import { actualLrpSchema } from '../../model/actual-lrp.ts';
import { alertChannelSchema, alertMutesSchema, alertStateSchema } from '../../model/alert.ts';
import { applicationSchema, revisionSchema } from '../../model/application-record.ts';
import { revocationSchema, trustSchema } from '../../model/auth.ts';
import { cellPresenceSchema, domainSchema, leaderSchema, serverSchema } from '../../model/cell.ts';
import { brainSettingsSchema, cellSpecSchema } from '../../model/cell-spec.ts';
import { clusterBackupSchema } from '../../model/cluster-backup.ts';
import { definitionSchema } from '../../model/definition.ts';
import { desiredLrpSchema } from '../../model/desired-lrp.ts';
import { clusterEventSchema } from '../../model/event.ts';
import { followSchema } from '../../model/follow.ts';
import { grantsSchema } from '../../model/grants.ts';
import { imageWatchSchema } from '../../model/image-watch.ts';
import { meshHostSchema } from '../../model/mesh.ts';
import { migrationSchema } from '../../model/migration.ts';
import { publicAddressesSchema } from '../../model/public-address.ts';
import { quorumSchema } from '../../model/quorum.ts';
import { rebalanceSchema } from '../../model/rebalance.ts';
import { recoverySchema } from '../../model/recovery.ts';
import { rehearsalSchema } from '../../model/rehearsal.ts';
import { restoredSchema, strayEndSchema, straysSchema } from '../../model/restored.ts';
import { rolloutSchema } from '../../model/rollout.ts';
import { rosterSchema } from '../../model/roster.ts';
import { edgeSettingsSchema, routeSchema } from '../../model/route.ts';
import { httpsSettingsSchema, routeCertificateSchema } from '../../model/route-certificate.ts';
import { scheduleSchema } from '../../model/schedule.ts';
import { secretSchema } from '../../model/secret.ts';
import { serviceSchema } from '../../model/service.ts';
import { sinkSchema } from '../../model/sink.ts';
import { taskSchema } from '../../model/task.ts';
import { discardSchema, volumeSchema } from '../../model/volume.ts';

export interface KindRow {
  /**
   * The key relative to the root. `:name` is a string field of the record, and `#number` a positive integer. A record
   * that contradicts its key is corrupt. If omitted, keys.ts builds the key by hand.
   */
  readonly path?: string;
  readonly schema: z.ZodType;
  /**
   * The `ClusterState` property for these records: a single record if the path has no fields, a map by field if it has
   * one, or a map by full key. If omitted, fold.ts stores and indexes them.
   */
  readonly state?: string;
  /** The flag of `Touched` that a change sets. */
  readonly touches?: string;
  /** Set for a kind that the previous release does not know, so that its records get the current format. */
  readonly isNew?: true;
  /** Set for a kind that is also parsed without the codec, which only accepts format 1. */
  readonly isUnversioned?: true;
}

export const recordKinds = {
  desired: { path: 'desired/:guid', schema: desiredLrpSchema },
  definition: { path: 'definition/:guid/#number', schema: definitionSchema },
  actual: { schema: actualLrpSchema },
  /** Restarts and updates in progress, and those that ended a short while ago. */
  rollout: { path: 'rollout/:guid', schema: rolloutSchema, state: 'rollouts' },
  /** The latest registry results for an LRP's watched image. */
  imageWatch: { path: 'image-watch/:guid', schema: imageWatchSchema, state: 'imageWatches' },
  /** The addresses of an LRP with ports. */
  service: { path: 'service/:guid', schema: serviceSchema, state: 'services' },
  publicAddresses: { path: 'edge/addresses', schema: publicAddressesSchema, touches: 'edge' },
  route: { schema: routeSchema, touches: 'edge' },
  edgeSettings: { path: 'edge/settings', schema: edgeSettingsSchema, touches: 'edge' },
  task: { path: 'task/:guid', schema: taskSchema },
  schedule: { path: 'schedule/:name', schema: scheduleSchema, state: 'schedules', touches: 'schedules' },
  secret: { schema: secretSchema },
  volume: { path: 'volume/:domain/:name', schema: volumeSchema },
  discard: { path: 'discard/:cellId/:id', schema: discardSchema },
  routeCertificate: { path: 'https/certificate/:name', schema: routeCertificateSchema, touches: 'edge' },
  httpsSettings: { path: 'https/settings', schema: httpsSettingsSchema, touches: 'edge' },
  presence: { path: 'cell/:cellId/presence', schema: cellPresenceSchema },
  /** Operator settings for a cell, even if it is offline. */
  cellSpec: { path: 'cell/:cellId/spec', schema: cellSpecSchema, state: 'cellSpecs' },
  /** Operator settings for the brain. Defaults apply if the record is missing. */
  settings: { path: 'brain/settings', schema: brainSettingsSchema, state: 'settings', touches: 'settings' },
  /** The cells that the brain expects. Absent until a leader has written them. */
  roster: { path: 'brain/roster', schema: rosterSchema, state: 'roster' },
  /** The moves of a rebalance that is under way. */
  rebalance: { path: 'brain/rebalance', schema: rebalanceSchema, state: 'rebalance' },
  /** When the store was restored from a backup, if ever. */
  restored: { path: 'brain/restored', schema: restoredSchema, state: 'restored' },
  /** When the cluster was recovered onto new hosts, if ever. */
  recovery: { path: 'brain/recovery', schema: recoverySchema, state: 'recovery' },
  /** What the brain knows of the servers' health. Absent until a leader has written it. */
  quorum: { path: 'brain/quorum', schema: quorumSchema, state: 'quorum' },
  /** Containers that still run but are unknown to the restored state. */
  strays: { path: 'stray/cell/:cellId', schema: straysSchema, state: 'strays' },
  /** An LRP whose unknown containers are to stop. */
  strayEnd: { path: 'stray/end/:guid', schema: strayEndSchema, state: 'strayEnds' },
  domain: { path: 'domain/:name', schema: domainSchema, state: 'domains' },
  application: {
    path: 'application/:name',
    schema: applicationSchema,
    state: 'applications',
    touches: 'applications',
  },
  /** The Compose project that an application was migrated from. */
  migration: { path: 'migration/:name', schema: migrationSchema, state: 'migrations' },
  rehearsal: { path: 'rehearsal/:name', schema: rehearsalSchema, state: 'rehearsals', touches: 'rehearsals' },
  /** Resources outside an application that its users may access. */
  grants: { path: 'grants/:application', schema: grantsSchema, state: 'grants' },
  alertChannel: {
    path: 'alert/channel/:name',
    schema: alertChannelSchema,
    state: 'alertChannels',
    touches: 'alerts',
  },
  alertMutes: { path: 'alert/mutes', schema: alertMutesSchema, state: 'alertMutes', touches: 'alerts' },
  /** Firing alerts, and their delivery state per channel. */
  alertState: { path: 'alert/state', schema: alertStateSchema, state: 'alertState' },
  follow: { path: 'follow/:name', schema: followSchema, state: 'follows', touches: 'follows' },
  sink: { path: 'sink/:name', schema: sinkSchema, state: 'sinks', touches: 'sinks' },
  /** The cluster backup target and schedule, if configured. */
  clusterBackup: {
    path: 'backup/target',
    schema: clusterBackupSchema,
    state: 'clusterBackup',
    touches: 'clusterBackup',
  },
  meshHost: { path: 'mesh/:name', schema: meshHostSchema, state: 'meshHosts', touches: 'mesh' },
  leader: { path: 'brain/leader', schema: leaderSchema, state: 'leader', touches: 'leader' },
  server: { path: 'server/:server', schema: serverSchema, state: 'servers', touches: 'servers' },
  /** A certificate that was revoked. */
  revoked: { path: 'auth/revoked/:serial', schema: revocationSchema, state: 'revoked', touches: 'revoked' },
  /** The progress of the latest CA rotation, if any. */
  trust: { path: 'auth/trust', schema: trustSchema, state: 'trust', touches: 'trust', isUnversioned: true },
  event: { schema: clusterEventSchema },
  /** Replicas do not hold revisions, so `parseKey` ignores their keys. */
  revision: { schema: revisionSchema },
} as const satisfies Record<string, KindRow>;

type Rows = typeof recordKinds;
export type Kind = keyof Rows;

/** The same table, for code that treats all kinds alike. @alias */
export const kindRows: Readonly<Record<Kind, KindRow>> = recordKinds;

/** The kinds whose row has this column. */
export type KindWith<Column extends keyof KindRow> = {
  [K in Kind]: Column extends keyof Rows[K] ? K : never;
}[Kind];

/** The type of a column in a kind's row. */
export type KindColumn<K extends Kind, Column extends keyof KindRow> = Rows[K][Column & keyof Rows[K]];

export type RecordOf<K extends Kind> = z.infer<Rows[K]['schema']>;

/** The names of the fields in a path, in their order. */
export type FieldsIn<Path> = Path extends `${infer First}/${infer Rest}`
  ? [...FieldsIn<First>, ...FieldsIn<Rest>]
  : Path extends `${':' | '#'}${infer Field}`
    ? [Field]
    : [];

/** The record fields that appear in its key. A field that is not in the schema resolves to `never`. */
export type KeyFields<K extends Kind> = {
  readonly [F in FieldsIn<KindColumn<K, 'path'>>[number] & string]: RecordOf<K>[F & keyof RecordOf<K>];
};

export const isField = (part: string): boolean => part.startsWith(':') || part.startsWith('#');

/** The field names in each kind's path. */
export const fieldsInKey: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(kindRows).map(([kind, { path = '' }]) => [
    kind,
    path
      .split('/')
      .filter(isField)
      .map((part) => part.slice(1)),
  ]),
);
