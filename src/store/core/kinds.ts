/** One row for each kind of record. Its key, its codec and its place in the state follow from the row. */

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
   * The key below the root. `:name` is a text field of the record, and `#number` a whole number from 1 on. A record
   * whose fields contradict its key counts as corrupt. Absent: keys.ts spells the key by hand.
   */
  readonly path?: string;
  readonly schema: z.ZodType;
  /**
   * The property of `ClusterState` that holds the records. A path without fields gives one record or undefined. One
   * field gives a map by that field, and more give a map by the whole key. Absent: fold.ts keeps them, with indexes.
   */
  readonly state?: string;
  /** The flag of `Touched` that a change sets. */
  readonly touches?: string;
  /**
   * The format of a record before capabilities raise it. Absent: 1. A new kind needs none, because older releases do
   * not read its keys.
   */
  readonly format?: (record: never) => number;
  /** The format of the first release that reads this kind, from 3 on. A rollback to an earlier one would lose it. */
  readonly since?: number;
  /** Why nothing breaks when an older release cannot read such a record. Absent: the record stops a rollback. */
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
  /** What the registry has said about the watched image of an LRP. */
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
  /** Operators' settings of a cell, also of one that is not present. */
  cellSpec: {
    path: 'cell/:cellId/spec',
    schema: cellSpecSchema,
    state: 'cellSpecs',
    format: (spec: object) => twoIf('labels' in spec),
  },
  /** Operators' settings of the brain. Absent: the defaults. */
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
  /** When the store was restored from a backup. Absent: never. */
  restored: { path: 'brain/restored', schema: restoredSchema, state: 'restored' },
  /** When the cluster came back on new hosts. Absent: never. */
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
  rehearsal: {
    path: 'rehearsal/:name',
    schema: rehearsalSchema,
    olderMayIgnore: 'a copy that runs has LRPs',
    since: 3,
    state: 'rehearsals',
    touches: 'rehearsals',
  },
  /** What the users of one application may use beyond its own things. */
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
  /** What fires, and which channel has got which message. */
  alertState: {
    path: 'alert/state',
    schema: alertStateSchema,
    olderMayIgnore: 'it only serves the channels',
    since: 3,
    state: 'alertState',
  },
  follow: { path: 'follow/:name', schema: followSchema, since: 3, state: 'follows', touches: 'follows' },
  sink: { path: 'sink/:name', schema: sinkSchema, since: 3, state: 'sinks', touches: 'sinks' },
  /** Where and when the whole cluster is backed up. Absent: nowhere. */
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
  /** How far a change of the CAs is. Absent: there was none. */
  trust: { path: 'auth/trust', schema: trustSchema, state: 'trust', touches: 'trust' },
  event: { schema: clusterEventSchema, olderMayIgnore: 'it is history' },
  /** No server's copy holds revisions, so `parseKey` does not know their keys. */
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

/** What the row of a kind says in a column. */
export type KindColumn<K extends Kind, Column extends keyof KindRow> = Rows[K][Column & keyof Rows[K]];

export type RecordOf<K extends Kind> = z.infer<Rows[K]['schema']>;

/** The names of the fields in a path, in their order. */
export type FieldsIn<Path> = Path extends `${infer First}/${infer Rest}`
  ? [...FieldsIn<First>, ...FieldsIn<Rest>]
  : Path extends `${':' | '#'}${infer Field}`
    ? [Field]
    : [];

/** The fields of a record that its key has. A name that the schema lacks gets a type that no value has. */
export type KeyFields<K extends Kind> = {
  readonly [F in FieldsIn<KindColumn<K, 'path'>>[number] & string]: RecordOf<K>[F & keyof RecordOf<K>];
};

export const isField = (part: string): boolean => part.startsWith(':') || part.startsWith('#');

/** By kind: the names of the fields in its path. */
export const fieldsInKey: ReadonlyMap<string, readonly string[]> = new Map(
  Object.entries(kindRows).map(([kind, { path = '' }]) => [
    kind,
    path
      .split('/')
      .filter(isField)
      .map((part) => part.slice(1)),
  ]),
);
