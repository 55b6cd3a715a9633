/**
 * The table of all routes, with the schemas of input and output. The server, the client and the reference are made from
 * it.
 */

import { z } from 'zod';
import { domainSchema } from '../model/cell.ts';
import { brainSettingsSchema } from '../model/cell-spec.ts';
import { defaultDomain } from '../model/defaults.ts';
import { desiredLrpSchema, desiredLrpSpecSchema, desiredLrpUpdateSchema } from '../model/desired-lrp.ts';
import { clusterEventSchema } from '../model/event.ts';
import { cellIdSchema, domainNameSchema, processGuidSchema } from '../model/ids.ts';
import { passphraseLockSchema } from '../model/keyring.ts';
import { alertRoutes } from './alerts/alert-routes.ts';
import { applicationRoutes } from './applications/application-routes.ts';
import { authRoutes } from './auth/auth-routes.ts';
import { serverRoutes } from './auth/server-routes.ts';
import { clusterBackupRoutes, passphraseSchema } from './backups/cluster-backup-routes.ts';
import {
  cellReasonSchema,
  drainRequestSchema,
  drainViewSchema,
  labelChangeSchema,
  labelledSchema,
  lostCellSchema,
  settingsChangeSchema,
} from './cells/cell-shapes.ts';
import { usageQuerySchema, usageSchema } from './cells/usage-shapes.ts';
import { followRoutes } from './follow/follow-routes.ts';
import { peerRoutes } from './hosts/peer-routes.ts';
import { upkeepRoutes } from './hosts/upkeep-routes.ts';
import { imageListRoutes } from './images/image-list-routes.ts';
import { registryRoutes } from './images/registry-routes.ts';
import { cellViewSchema, instanceViewSchema, lrpViewSchema, taskViewSchema } from './lrps/row-shapes.ts';
import { taskRoutes } from './lrps/task-routes.ts';
import { meshRoutes } from './mesh/mesh-routes.ts';
import { pathRoutes } from './mesh/path-routes.ts';
import { historyQuerySchema, historySchema } from './metrics/history-shapes.ts';
import { paths } from './paths.ts';
import { recoveryRoutes } from './recovery/recovery-routes.ts';
import { rehearsalRoutes } from './rehearsals/rehearsal-routes.ts';
import { addressRoutes } from './routes/address-routes.ts';
import { edgeRoutes } from './routes/edge-routes.ts';
import { httpsRoutes } from './routes/https-routes.ts';
import { scheduleRoutes } from './schedules/schedule-routes.ts';
import { secretRoutes } from './secrets/secret-routes.ts';
import { serviceQueryShape, serviceTraceSchema, serviceViewSchema } from './services/service-shapes.ts';
import { sinkRoutes } from './sinks/sink-routes.ts';
import { backupViewSchema, doctorSchema, storeMetricsSchema } from './status/doctor-shapes.ts';
import { lackSchema } from './status/in-force.ts';
import { ifShownSchema, planRequestSchema, planSchema } from './status/plan-shapes.ts';
import { statusSchema } from './status/status-shapes.ts';
import { whySchema } from './status/why-shapes.ts';
import { storyQuerySchema, storySchema } from './story/story-shapes.ts';
import { rolloutRoutes } from './updates/rollout-routes.ts';
import { viewRowsSchema } from './views/view-shapes.ts';
import { backupRoutes } from './volumes/backup-routes.ts';
import { undoRoutes } from './volumes/undo-routes.ts';
import { volumeCopyRoutes } from './volumes/volume-copy-routes.ts';
import { volumeRoutes } from './volumes/volume-routes.ts';

export type { CellView, InstanceView, LrpView } from './lrps/row-shapes.ts';

/** Lists come in pages. */
const page = {
  /** How many rows the answer may have. */
  limit: z.coerce.number().int().min(1).max(1_000).default(1_000),
  /** The `next` of the page before. */
  after: z.string().optional(),
};
const paged = <T extends z.ZodType>(row: T) =>
  z.object({ rows: z.array(row), next: z.string().optional(), revision: z.number() });

const indexParam = z.coerce.number().int('must be an integer').min(0, 'must be at least 0');

/** What somebody should know about the change, though it is done. */
const notes = z.array(z.string()).optional();

const written = z.object({ revision: z.number() });
const cellParams = z.object({ id: cellIdSchema });

export const routes = {
  /** The version of the server that answers. */
  version: {
    ...paths.version,
    response: z.object({ version: z.string(), api: z.literal(1), server: z.string() }),
  },
  /** How the cluster is, with everything that is wrong. */
  status: { ...paths.status, response: statusSchema },
  /** LRPs with their counts of instances, by name. */
  listLrps: {
    ...paths.listLrps,
    query: z.object({
      /** Only those of this application. */
      domain: z.string().optional(),
      ...page,
    }),
    response: paged(lrpViewSchema),
  },
  /** Creates an LRP. Its fields: [LRPs and tasks](lrps-and-tasks.md). */
  desireLrp: {
    ...paths.desireLrp,
    body: desiredLrpSpecSchema,
    response: z.object({ revision: z.number(), desired: desiredLrpSchema, notes }),
  },
  /** One LRP with its counts of instances. */
  getLrp: {
    ...paths.getLrp,
    params: z.object({ guid: processGuidSchema }),
    response: lrpViewSchema,
  },
  /** Changes these fields of an LRP, and replaces nothing. `startUpdate` changes what it runs. */
  updateLrp: {
    ...paths.updateLrp,
    params: z.object({ guid: processGuidSchema }),
    query: ifShownSchema,
    body: desiredLrpUpdateSchema,
    response: z.object({ revision: z.number(), desired: desiredLrpSchema, notes }),
  },
  /** Stops all instances of an LRP, then removes it. Its `routes` and `volumes` stay. */
  removeLrp: {
    ...paths.removeLrp,
    params: z.object({ guid: processGuidSchema }),
    query: ifShownSchema,
    response: written.extend({
      routes: z.array(z.string()).optional(),
      volumes: z.array(z.string()).optional(),
    }),
  },
  /** Instances, by name and index. */
  listInstances: {
    ...paths.listInstances,
    query: z.object({
      /** Only those of this LRP. */
      guid: z.string().optional(),
      /** Only those on this cell. */
      cell: z.string().optional(),
      /** Only those of this application. */
      domain: z.string().optional(),
      /** Only those with this index. */
      index: z.coerce.number().int().optional(),
      ...page,
    }),
    response: paged(instanceViewSchema),
  },
  /** Stops one instance. Skep starts a new one in its place. */
  retireInstance: {
    ...paths.retireInstance,
    params: z.object({ guid: processGuidSchema, index: indexParam }),
    response: written,
  },
  /** Explains the state of an LRP, an instance or a task. */
  why: {
    ...paths.why,
    params: z.object({ guid: z.string() }),
    query: z.object({
      /** Only this instance of an LRP. */
      index: indexParam.optional(),
    }),
    response: whySchema,
  },
  /** What happened to an LRP, a task, a schedule or a cell at a time: the page of `skep why --at`. */
  story: {
    ...paths.story,
    params: z.object({ name: z.string().regex(/^[\w.-]{1,256}$/, 'must be a valid name') }),
    query: storyQuerySchema,
    response: storySchema,
  },
  /**
   * What a change or a loss would do. It changes nothing. `kind` is `scale`, `drain`, `loseCells`, `loseZone`,
   * `rebalance` or `update`.
   */
  plan: { ...paths.plan, body: planRequestSchema, response: planSchema },
  /** Tasks that wait, that run, and that ended a short while ago. */
  listTasks: {
    ...paths.listTasks,
    query: z.object({
      /** Only those of this application. */
      domain: z.string().optional(),
      /** Only those on this cell. */
      cell: z.string().optional(),
      ...page,
    }),
    response: paged(taskViewSchema),
  },
  ...taskRoutes,
  /** Cells, and how much of them is used. `lost`: cells that are away. */
  listCells: {
    ...paths.listCells,
    query: z.object({ ...page }),
    response: paged(cellViewSchema).extend({ lost: z.array(lostCellSchema).optional() }),
  },
  /** One cell, and how much of it is used. */
  getCell: {
    ...paths.getCell,
    params: z.object({ id: z.string() }),
    response: cellViewSchema,
  },
  /**
   * Removes a lost cell from the list. `InvalidStateTransition` while the cell is there or an instance waits for it.
   */
  forgetCell: { ...paths.forgetCell, params: cellParams, response: written },
  /** Places nothing new on a cell. What runs there stays. */
  cordonCell: { ...paths.cordonCell, params: cellParams, body: cellReasonSchema, response: written },
  /** Sets and removes labels of a cell. */
  labelCell: { ...paths.labelCell, params: cellParams, body: labelChangeSchema, response: labelledSchema },
  /** Places work on the cell again. `InvalidStateTransition` while it is drained. */
  uncordonCell: { ...paths.uncordonCell, params: cellParams, response: written },
  /**
   * Moves everything off a cell. `InsufficientResources` when an instance would find no other place. `anyway` drains it
   * even then.
   */
  drainCell: { ...paths.drainCell, params: cellParams, body: drainRequestSchema, response: written },
  /** Ends a drain. What has left does not come back by itself. */
  undrainCell: { ...paths.undrainCell, params: cellParams, response: written },
  /** How far a drain is, and how long the rest takes. */
  getDrain: { ...paths.getDrain, params: cellParams, response: drainViewSchema },
  /** Settings of the placement and of the automatic servers. */
  getSettings: { ...paths.getSettings, response: brainSettingsSchema },
  /**
   * Changes settings of the placement. Fields that are left out stay as they are. `stormConfirmForMs` confirms lost
   * cells for that time.
   */
  updateSettings: {
    ...paths.updateSettings,
    body: settingsChangeSchema,
    response: z.object({ revision: z.number(), settings: brainSettingsSchema }),
  },
  /** Says that the LRPs of a domain are up to date, for `ttlSeconds`. 0: for ever. */
  upsertDomain: {
    ...paths.upsertDomain,
    params: z.object({ name: domainNameSchema }),
    body: z.strictObject({
      /** For how long that holds. 0: for ever. */
      ttlSeconds: z.number().int().min(0).max(31_536_000).default(0),
    }),
    response: written,
  },
  /** Domains that are up to date now. */
  listDomains: {
    ...paths.listDomains,
    response: z.object({ rows: z.array(domainSchema), revision: z.number() }),
  },
  /** LRPs with an address, and where their instances are. With `connections`, cells count those that are open now. */
  listServices: {
    ...paths.listServices,
    query: z.object({ ...serviceQueryShape, ...page }),
    response: paged(serviceViewSchema).extend({ lacks: z.array(lackSchema).optional() }),
  },
  /**
   * Follows a connection to `to`, such as `db:5432`, from the name to the instances. `from`: the application of the
   * program that connects.
   */
  traceConnection: {
    ...paths.traceConnection,
    query: z.object({
      /** A name and a port. */
      to: z.string().max(300),
      /** The application of the program that connects. */
      from: domainNameSchema.default(defaultDomain),
    }),
    response: serviceTraceSchema,
  },
  /** What happened, oldest first. If there is more than `limit`, the newest are kept. */
  listEvents: {
    ...paths.listEvents,
    query: z.object({
      /** Only the events about this name. */
      subject: z.string().optional(),
      /** In ms since 1970. Both ends belong to the period. */
      since: z.coerce.number().optional(),
      /** The end of that period. */
      until: z.coerce.number().optional(),
      /** How many events the answer may have. */
      limit: z.coerce.number().int().min(1).max(10_000).default(200),
    }),
    response: z.object({
      rows: z.array(clusterEventSchema.extend({ id: z.string() })),
      /** The time of the oldest event that the cluster has. */
      oldestAt: z.number().optional(),
      revision: z.number(),
    }),
  },
  /**
   * The rows of one page of the terminal UI, for scripts. `q` is a query as JSON: `kind`, `scope`, `filter`, `sort` and
   * `window`.
   */
  view: {
    ...paths.view,
    query: z.object({
      /** The query, as JSON. */
      q: z.string().max(16_384),
    }),
    response: viewRowsSchema,
  },
  /**
   * CPU and memory of containers in the last 15 minutes: of an LRP, one `index` of it, a task or a cell. At most 100,
   * the heaviest first.
   */
  getUsage: { ...paths.getUsage, query: usageQuerySchema, response: usageSchema },
  /** The metrics of instances and tasks, hosts, volumes or routes in a period. Cells keep a row a minute for 30 days. */
  getMetricHistory: { ...paths.getMetricHistory, query: historyQuerySchema, response: historySchema },
  /** All records that this server knows, by key. `skep debug state` writes them to a file. */
  debugState: {
    ...paths.debugState,
    query: z.object({
      /** How many records the answer may have. */
      limit: z.coerce.number().int().min(1).max(100_000).default(10_000),
      /** The `next` of the page before. */
      after: z.string().optional(),
    }),
    response: z.object({
      v: z.literal(1),
      clusterId: z.string(),
      server: z.string(),
      at: z.number(),
      revision: z.number(),
      rows: z.array(z.object({ key: z.string(), value: z.unknown() })),
      next: z.string().optional(),
    }),
  },
  /**
   * What the server finds wrong with its host, its store and its connections to other servers. It takes some seconds.
   */
  doctor: { ...paths.doctor, response: doctorSchema },
  /** Lets the hosts try the ports that they need from each other, and those of the routes. It takes some seconds. */
  tryPorts: { ...paths.tryPorts, response: doctorSchema.pick({ checks: true }) },
  /** Size and speed of the store, as this server measures them. */
  storeFigures: { ...paths.storeFigures, response: storeMetricsSchema },
  /** Backups on the disk of the server that answers, newest first. */
  listBackups: {
    ...paths.listBackups,
    response: z.object({ server: z.string(), rows: z.array(backupViewSchema) }),
  },
  /** Makes a backup on the server that answers, and reads it back. `Busy` while it makes another one. */
  saveBackup: { ...paths.saveBackup, response: backupViewSchema },
  /** Lets a passphrase open the secrets in new backups. `skep backup passphrase` computes `lock`. `null` removes it. */
  setBackupPassphrase: {
    ...paths.setBackupPassphrase,
    body: z.strictObject({
      /** What the client has made of the passphrase. Null: none. */
      lock: passphraseLockSchema.nullable(),
      /** Needed while the cluster has a target, which it opens too. No server stores it. */
      passphrase: passphraseSchema.optional(),
    }),
    response: z.object({}),
  },
  /** Deletes a backup of the server that answers. */
  removeBackup: { ...paths.removeBackup, params: z.object({ name: z.string() }), response: z.object({}) },
  ...imageListRoutes,
  ...httpsRoutes,
  ...alertRoutes,
  ...pathRoutes,
  ...sinkRoutes,
  ...followRoutes,
  ...meshRoutes,
  ...peerRoutes,
  ...upkeepRoutes,
  ...recoveryRoutes,
  ...registryRoutes,
  ...addressRoutes,
  ...rolloutRoutes,
  ...undoRoutes,
  ...edgeRoutes,
  ...backupRoutes,
  ...clusterBackupRoutes,
  ...scheduleRoutes,
  ...secretRoutes,
  ...applicationRoutes,
  ...rehearsalRoutes,
  ...volumeRoutes,
  ...volumeCopyRoutes,
  ...serverRoutes,
  ...authRoutes,
} as const;

export type RouteName = keyof typeof routes;
type Route = {
  readonly params?: z.ZodType;
  readonly query?: z.ZodType;
  readonly body?: z.ZodType;
  readonly response: z.ZodType;
};
/** A part in which everything may be left out may be left out itself. */
type Part<R extends Route, K extends 'params' | 'query' | 'body'> = R[K] extends z.ZodType
  ? {} extends z.input<R[K]>
    ? { readonly [P in K]?: z.input<R[K]> | undefined }
    : { readonly [P in K]: z.input<R[K]> }
  : unknown;
/** The input of a call: params, query and body, before defaults are filled in. */
export type RouteInput<N extends RouteName> = Part<(typeof routes)[N], 'params'> &
  Part<(typeof routes)[N], 'query'> &
  Part<(typeof routes)[N], 'body'>;
export type RouteOutput<N extends RouteName> = z.infer<(typeof routes)[N]['response']>;

export const watchQuerySchema = z.object({
  kind: z.enum(['instances', 'lrps', 'tasks', 'cells']),
  guid: z.string().optional(),
  /** Only the instances or tasks on this cell. One that leaves it is gone. LRPs and cells are not filtered. */
  cell: z.string().optional(),
});
export type WatchQuery = z.infer<typeof watchQuerySchema>;

/** `key` names the row. A change without `row` means that the row is gone. */
export type WatchMessage =
  | {
      readonly type: 'snapshot';
      readonly revision: number;
      readonly rows: readonly { key: string; row: unknown }[];
    }
  | {
      readonly type: 'change';
      readonly revision: number;
      readonly rows: readonly { key: string; row?: unknown }[];
    }
  | { readonly type: 'stale'; readonly reason: string };

export { type StreamQuery, streamQuerySchema } from './cells/stream-query.ts';
