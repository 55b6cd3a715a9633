/** One row per record kind, which determines its key, its codec and where it is held in the state. */

import type { z } from 'zod';
import { type ActualLrp, actualLrpSchema } from '../../model/actual-lrp.ts';
import { alertChannelSchema, alertMutesSchema, alertStateSchema } from '../../model/alert.ts';
import { applicationSchema, revisionSchema } from '../../model/application-record.ts';
import { revocationSchema, trustSchema } from '../../model/auth.ts';
import { cellPresenceSchema, domainSchema, leaderSchema, serverSchema } from '../../model/cell.ts';
import { type BrainSettings, brainSettingsSchema, cellSpecSchema } from '../../model/cell-spec.ts';
import { clusterBackupSchema } from '../../model/cluster-backup.ts';
import { definitionSchema } from '../../model/definition.ts';
import { type DesiredLrp, desiredLrpSchema } from '../../model/desired-lrp.ts';
import { clusterEventSchema } from '../../model/event.ts';
import { followSchema } from '../../model/follow.ts';
import { grantsSchema } from '../../model/grants.ts';
import { imageWatchSchema } from '../../model/image-watch.ts';
import { laterOptionOf } from '../../model/later-options.ts';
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
import { hasSecrets } from '../../model/secret-use.ts';
import { defaultServiceRange, serviceSchema } from '../../model/service.ts';
import { sinkSchema } from '../../model/sink.ts';
import { type Task, taskSchema } from '../../model/task.ts';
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
  /**
   * The record's format before capabilities raise it. Defaults to 1. New kinds need none, because older releases do not
   * read their keys.
   */
  readonly format?: (record: never) => number;
  /** The format of the first release that reads this kind, from 3 on. A rollback to an earlier one would lose it. */
  readonly since?: number;
  /** Why it is safe for an older release to ignore these records. If omitted, they block a rollback. */
  readonly olderMayIgnore?: string;
}

const twoIf = (isLater: boolean): number => (isLater ? 2 : 1);

const hasLaterWork = (work: DesiredLrp | Task): boolean =>
  hasSecrets(work) ||
  (work.mounts ?? work.pull ?? work.entrypoint) !== undefined ||
  laterOptionOf(work) !== undefined;

export const recordKinds = {
  desired: {
    path: 'desired/:guid',
    schema: desiredLrpSchema,
    format: (lrp: DesiredLrp) =>
      twoIf(
        hasLaterWork(lrp) ||
          lrp.generation > 1 ||
          lrp.everyCell === true ||
          (lrp.autoscale ?? lrp.service ?? lrp.expose) !== undefined,
      ),
  },
  definition: {
    path: 'definition/:guid/#number',
    schema: definitionSchema,
    olderMayIgnore: 'the LRP has what runs now',
  },
  actual: {
    schema: actualLrpSchema,
    format: (instance: ActualLrp) => twoIf(instance.definition !== undefined),
  },
  /** Restarts and updates in progress, and those that ended a short while ago. */
  rollout: { path: 'rollout/:guid', schema: rolloutSchema, state: 'rollouts' },
  /** The latest registry results for an LRP's watched image. */
  imageWatch: {
    path: 'image-watch/:guid',
    schema: imageWatchSchema,
    olderMayIgnore: 'the LRP has the watch',
    since: 3,
    state: 'imageWatches',
  },
  /** The addresses of an LRP with ports. */
  service: { path: 'service/:guid', schema: serviceSchema, state: 'services' },
  publicAddresses: { path: 'edge/addresses', schema: publicAddressesSchema, touches: 'edge' },
  route: { schema: routeSchema, touches: 'edge' },
  edgeSettings: { path: 'edge/settings', schema: edgeSettingsSchema, touches: 'edge' },
  task: { path: 'task/:guid', schema: taskSchema, format: (task: Task) => twoIf(hasLaterWork(task)) },
  schedule: {
    path: 'schedule/:name',
    schema: scheduleSchema,
    since: 3,
    state: 'schedules',
    touches: 'schedules',
  },
  secret: { schema: secretSchema },
  volume: { path: 'volume/:domain/:name', schema: volumeSchema },
  discard: { path: 'discard/:cellId/:id', schema: discardSchema },
  routeCertificate: { path: 'https/certificate/:name', schema: routeCertificateSchema, touches: 'edge' },
  httpsSettings: { path: 'https/settings', schema: httpsSettingsSchema, touches: 'edge' },
  presence: { path: 'cell/:cellId/presence', schema: cellPresenceSchema },
  /** Operator settings for a cell, even if it is offline. */
  cellSpec: {
    path: 'cell/:cellId/spec',
    schema: cellSpecSchema,
    state: 'cellSpecs',
    format: (spec: object) => twoIf('labels' in spec),
  },
  /** Operator settings for the brain. Defaults apply if the record is missing. */
  settings: {
    path: 'brain/settings',
    schema: brainSettingsSchema,
    state: 'settings',
    touches: 'settings',
    format: (settings: BrainSettings) =>
      twoIf(settings.serviceRange !== defaultServiceRange || settings.networks !== undefined),
  },
  /** The cells that the brain expects. Absent until a leader has written them. */
  roster: { path: 'brain/roster', schema: rosterSchema, state: 'roster' },
  /** The moves of a rebalance that is under way. */
  rebalance: { path: 'brain/rebalance', schema: rebalanceSchema, state: 'rebalance' },
  /** When the store was restored from a backup, if ever. */
  restored: { path: 'brain/restored', schema: restoredSchema, state: 'restored' },
  /** When the cluster was recovered onto new hosts, if ever. */
  recovery: { path: 'brain/recovery', schema: recoverySchema, since: 4, state: 'recovery' },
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
  migration: { path: 'migration/:name', schema: migrationSchema, since: 6, state: 'migrations' },
  rehearsal: {
    path: 'rehearsal/:name',
    schema: rehearsalSchema,
    olderMayIgnore: 'a copy that runs has LRPs',
    since: 3,
    state: 'rehearsals',
    touches: 'rehearsals',
  },
  /** Resources outside an application that its users may access. */
  grants: {
    path: 'grants/:application',
    schema: grantsSchema,
    olderMayIgnore: 'older releases refuse these users',
    since: 3,
    state: 'grants',
  },
  alertChannel: {
    path: 'alert/channel/:name',
    schema: alertChannelSchema,
    since: 3,
    state: 'alertChannels',
    touches: 'alerts',
  },
  alertMutes: {
    path: 'alert/mutes',
    schema: alertMutesSchema,
    olderMayIgnore: 'it only serves the channels',
    since: 3,
    state: 'alertMutes',
    touches: 'alerts',
  },
  /** Firing alerts, and their delivery state per channel. */
  alertState: {
    path: 'alert/state',
    schema: alertStateSchema,
    olderMayIgnore: 'it only serves the channels',
    since: 3,
    state: 'alertState',
  },
  follow: { path: 'follow/:name', schema: followSchema, since: 3, state: 'follows', touches: 'follows' },
  sink: { path: 'sink/:name', schema: sinkSchema, since: 3, state: 'sinks', touches: 'sinks' },
  /** The cluster backup target and schedule, if configured. */
  clusterBackup: {
    path: 'backup/target',
    schema: clusterBackupSchema,
    since: 4,
    state: 'clusterBackup',
    touches: 'clusterBackup',
  },
  meshHost: { path: 'mesh/:name', schema: meshHostSchema, since: 3, state: 'meshHosts', touches: 'mesh' },
  leader: { path: 'brain/leader', schema: leaderSchema, state: 'leader', touches: 'leader' },
  server: { path: 'server/:server', schema: serverSchema, state: 'servers', touches: 'servers' },
  /** A certificate that was revoked. */
  revoked: { path: 'auth/revoked/:serial', schema: revocationSchema, state: 'revoked', touches: 'revoked' },
  /** The progress of the latest CA rotation, if any. */
  trust: { path: 'auth/trust', schema: trustSchema, state: 'trust', touches: 'trust' },
  event: { schema: clusterEventSchema, olderMayIgnore: 'it is history' },
  /** Replicas do not hold revisions, so `parseKey` ignores their keys. */
  revision: { schema: revisionSchema, olderMayIgnore: 'the LRPs have what runs now' },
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
