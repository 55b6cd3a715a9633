/**
 * All routes with their request and response schemas. The server, client and API reference are derived from this table.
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
import { composeProjectSchema } from './applications/compose-projects.ts';
import { migrationRoutes } from './applications/migration-routes.ts';
import { authRoutes } from './auth/auth-routes.ts';
import { serverRoutes } from './auth/server-routes.ts';
import { appRestoreRoutes } from './backups/app-restore-routes.ts';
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
import { hostDisksSchema, hostProcessesSchema } from './cells/host-inspection.ts';
import { usageQuerySchema, usageSchema } from './cells/usage-shapes.ts';
import { checkableRoutes } from './checkable-routes.ts';
import { failoverRoutes } from './failover/routes.ts';
import { followRoutes } from './gitops/follow-routes.ts';
import { peerRoutes } from './hosts/peer-routes.ts';
import { upkeepRoutes } from './hosts/upkeep-routes.ts';
import { imageListRoutes } from './images/image-list-routes.ts';
import { registryRoutes } from './images/registry-routes.ts';
import { sinkRoutes } from './log-sinks/sink-routes.ts';
import { meshRoutes } from './mesh/mesh-routes.ts';
import { pathRoutes } from './mesh/path-routes.ts';
import { historyQuerySchema, historySchema } from './metrics/history-shapes.ts';
import { serviceQueryShape, serviceTraceSchema, serviceViewSchema } from './networking/service-shapes.ts';
import { paths } from './paths.ts';
import { recoveryRoutes } from './recovery/recovery-routes.ts';
import { rehearsalRoutes } from './rehearsals/rehearsal-routes.ts';
import { addressRoutes } from './routes/address-routes.ts';
import { edgeRoutes } from './routes/edge-routes.ts';
import { httpsRoutes } from './routes/https-routes.ts';
import { scheduleRoutes } from './schedules/schedule-routes.ts';
import { secretRoutes } from './secrets/secret-routes.ts';
import { backupViewSchema, doctorSchema, storeMetricsSchema } from './status/doctor-shapes.ts';
import { lackSchema } from './status/in-force.ts';
import { ifShownSchema, planRequestSchema, planSchema } from './status/plan-shapes.ts';
import { statusSchema } from './status/status-shapes.ts';
import { whySchema } from './status/why-shapes.ts';
import { storyQuerySchema, storySchema } from './timeline/story-shapes.ts';
import { rolloutRoutes } from './updates/rollout-routes.ts';
import { viewRowsSchema } from './views/view-shapes.ts';
import { backupRoutes } from './volumes/backup-routes.ts';
import { pointRoutes } from './volumes/point-routes.ts';
import { undoRoutes } from './volumes/undo-routes.ts';
import { volumeCopyRoutes } from './volumes/volume-copy-routes.ts';
import { volumeRoutes } from './volumes/volume-routes.ts';
import { cellViewSchema, instanceViewSchema, lrpViewSchema, taskViewSchema } from './workloads/row-shapes.ts';
import { taskRoutes } from './workloads/task-routes.ts';

export type { CellView, InstanceView, LrpView } from './workloads/row-shapes.ts';

/** Pagination parameters. */
const page = {
  /** Maximum number of results. */
  limit: z.coerce.number().int().min(1).max(1_000).default(1_000),
  /** The `next` value from the previous page. */
  after: z.string().optional(),
};
const paged = <T extends z.ZodType>(row: T) =>
  z.object({ rows: z.array(row), next: z.string().optional(), revision: z.number() });

const indexParam = z.coerce.number().int('must be an integer').min(0, 'must be at least 0');

/** Notes for the user about a successful change. */
const notes = z.array(z.string()).optional();

const written = z.object({ revision: z.number() });
const cellParams = z.object({ id: cellIdSchema });

export const routes = {
  /** Returns this server's version. */
  version: {
    ...paths.version,
    response: z.object({ version: z.string(), api: z.literal(1), server: z.string() }),
  },
  /** Returns the cluster's health and any problems. */
  status: { ...paths.status, response: statusSchema },
  /** Lists services by name, with their instance counts. */
  listLrps: {
    ...paths.listLrps,
    query: z.object({
      /** Filters by application. */
      domain: z.string().optional(),
      ...page,
    }),
    response: paged(lrpViewSchema),
  },
  /** Creates a service. See the [field reference](lrps-and-tasks.md). */
  desireLrp: {
    ...paths.desireLrp,
    body: desiredLrpSpecSchema,
    response: z.object({ revision: z.number(), desired: desiredLrpSchema, notes }),
  },
  /** Returns a service and its instance counts. */
  getLrp: {
    ...paths.getLrp,
    params: z.object({ guid: processGuidSchema }),
    response: lrpViewSchema,
  },
  /** Changes service settings without replacing instances. Use `startUpdate` to change the container configuration. */
  updateLrp: {
    ...paths.updateLrp,
    params: z.object({ guid: processGuidSchema }),
    query: ifShownSchema,
    body: desiredLrpUpdateSchema,
    response: z.object({ revision: z.number(), desired: desiredLrpSchema, notes }),
  },
  /** Stops and removes a service. Its `routes` and `volumes` are kept. */
  removeLrp: {
    ...paths.removeLrp,
    params: z.object({ guid: processGuidSchema }),
    query: ifShownSchema,
    response: written.extend({
      routes: z.array(z.string()).optional(),
      volumes: z.array(z.string()).optional(),
    }),
  },
  /** Lists instances by name and index. */
  listInstances: {
    ...paths.listInstances,
    query: z.object({
      /** Filters by service. */
      guid: z.string().optional(),
      /** Filters by host. */
      cell: z.string().optional(),
      /** Filters by application. */
      domain: z.string().optional(),
      /** Filters by instance index. */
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
  /** Explains the state of a service, instance or task. */
  why: {
    ...paths.why,
    params: z.object({ guid: z.string() }),
    query: z.object({
      /** Selects one instance of a service. */
      index: indexParam.optional(),
    }),
    response: whySchema,
  },
  /** Returns the incident report that `skep why --at` shows for a service, task, schedule or host. */
  story: {
    ...paths.story,
    params: z.object({ name: z.string().regex(/^[\w.-]{1,256}$/, 'must be a valid name') }),
    query: storyQuerySchema,
    response: storySchema,
  },
  /** Simulates a change or failure. `kind` is `scale`, `drain`, `loseCells`, `loseZone`, `rebalance` or `update`. */
  plan: { ...paths.plan, body: planRequestSchema, response: planSchema },
  /** Lists pending, running and recently finished tasks. */
  listTasks: {
    ...paths.listTasks,
    query: z.object({
      /** Filters by application. */
      domain: z.string().optional(),
      /** Filters by host. */
      cell: z.string().optional(),
      ...page,
    }),
    response: paged(taskViewSchema),
  },
  ...taskRoutes,
  /** Lists hosts and their resource usage. `lost` lists those that are down. */
  listCells: {
    ...paths.listCells,
    query: z.object({ ...page }),
    response: paged(cellViewSchema).extend({ lost: z.array(lostCellSchema).optional() }),
  },
  /** Returns a host and its resource usage. */
  getCell: {
    ...paths.getCell,
    params: z.object({ id: z.string() }),
    response: cellViewSchema,
  },
  /**
   * Removes a lost host from the list. Fails with `InvalidStateTransition` if it is connected or an instance is
   * waiting for it.
   */
  forgetCell: { ...paths.forgetCell, params: cellParams, response: written },
  /** Marks a host as unschedulable. Existing workloads keep running. */
  cordonCell: { ...paths.cordonCell, params: cellParams, body: cellReasonSchema, response: written },
  /** Sets or removes host labels. */
  labelCell: { ...paths.labelCell, params: cellParams, body: labelChangeSchema, response: labelledSchema },
  /** Marks a host as schedulable. Fails with `InvalidStateTransition` if it is drained. */
  uncordonCell: { ...paths.uncordonCell, params: cellParams, response: written },
  /**
   * Moves all workloads off a host. Fails with `InsufficientResources` if any cannot be rescheduled, unless `anyway`
   * is set.
   */
  drainCell: { ...paths.drainCell, params: cellParams, body: drainRequestSchema, response: written },
  /** Returns a drained host to service. Instances do not move back automatically. */
  undrainCell: { ...paths.undrainCell, params: cellParams, response: written },
  /** Returns a drain's progress and estimated time remaining. */
  getDrain: { ...paths.getDrain, params: cellParams, response: drainViewSchema },
  /** Returns a host's file systems, their free space and what uses them. */
  getHostDisks: { ...paths.getHostDisks, params: cellParams, response: hostDisksSchema },
  /** Lists the Docker Compose projects on a host that Skep does not manage. */
  listComposeProjects: {
    ...paths.listComposeProjects,
    params: cellParams,
    response: z.object({ rows: z.array(composeProjectSchema) }),
  },
  /** Lists the processes that use the most CPU and memory on a host, including those outside containers. */
  listHostProcesses: { ...paths.listHostProcesses, params: cellParams, response: hostProcessesSchema },
  /** Returns the scheduling and server management settings. */
  getSettings: { ...paths.getSettings, response: brainSettingsSchema },
  /**
   * Changes scheduling settings. Omitted fields are unchanged. `stormConfirmForMs` confirms a mass host failure for
   * that duration.
   */
  updateSettings: {
    ...paths.updateSettings,
    body: settingsChangeSchema,
    response: z.object({ revision: z.number(), settings: brainSettingsSchema }),
  },
  /** Marks an application's service records as up to date for `ttlSeconds`, or indefinitely with 0. */
  upsertDomain: {
    ...paths.upsertDomain,
    params: z.object({ name: domainNameSchema }),
    body: z.strictObject({
      /** Lifetime in seconds, or 0 for no expiry. */
      ttlSeconds: z.number().int().min(0).max(31_536_000).default(0),
    }),
    response: written,
  },
  /** Lists the applications currently marked as up to date. */
  listDomains: {
    ...paths.listDomains,
    response: z.object({ rows: z.array(domainSchema), revision: z.number() }),
  },
  /** Lists service addresses and their instances. Set `connections` to include open connection counts. */
  listServices: {
    ...paths.listServices,
    query: z.object({ ...serviceQueryShape, ...page }),
    response: paged(serviceViewSchema).extend({ lacks: z.array(lackSchema).optional() }),
  },
  /** Traces a connection from the application `from` to a destination such as `db:5432`. */
  traceConnection: {
    ...paths.traceConnection,
    query: z.object({
      /** The destination, as `NAME:PORT`. */
      to: z.string().max(300),
      /** The application that makes the connection. */
      from: domainNameSchema.default(defaultDomain),
    }),
    response: serviceTraceSchema,
  },
  /** Lists the most recent `limit` events, oldest first. */
  listEvents: {
    ...paths.listEvents,
    query: z.object({
      /** Filters events by resource name. */
      subject: z.string().optional(),
      /** Start of the inclusive time range, in Unix milliseconds. */
      since: z.coerce.number().optional(),
      /** End of the time range. */
      until: z.coerce.number().optional(),
      /** Maximum number of events. */
      limit: z.coerce.number().int().min(1).max(10_000).default(200),
    }),
    response: z.object({
      rows: z.array(clusterEventSchema.extend({ id: z.string() })),
      /** The time of the oldest retained event. */
      oldestAt: z.number().optional(),
      revision: z.number(),
    }),
  },
  /** Returns the rows of a terminal UI page. `q` is a JSON query with `kind`, `scope`, `filter`, `sort` and `window`. */
  view: {
    ...paths.view,
    query: z.object({
      /** The query, as JSON. */
      q: z.string().max(16_384),
    }),
    response: viewRowsSchema,
  },
  /**
   * Returns the last 15 minutes of CPU and memory usage for a service, instance, task or host, limited to the 100
   * busiest containers.
   */
  getUsage: { ...paths.getUsage, query: usageQuerySchema, response: usageSchema },
  /** Returns historical metrics for instances, tasks, hosts, volumes or routes, at up to one-minute resolution. */
  getMetricHistory: { ...paths.getMetricHistory, query: historyQuerySchema, response: historySchema },
  /** Lists this server's cached records by key, as used by `skep debug state`. */
  debugState: {
    ...paths.debugState,
    query: z.object({
      /** Maximum number of records. */
      limit: z.coerce.number().int().min(1).max(100_000).default(10_000),
      /** The `next` value from the previous page. */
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
  /** Diagnoses this server's host, etcd and connections to other servers. This takes a few seconds. */
  doctor: { ...paths.doctor, response: doctorSchema },
  /** Tests the cluster and route ports between hosts. This takes a few seconds. */
  tryPorts: { ...paths.tryPorts, response: doctorSchema.pick({ checks: true }) },
  /** Returns etcd's size and latency, as measured by this server. */
  storeFigures: { ...paths.storeFigures, response: storeMetricsSchema },
  /** Lists the backups stored on this server, newest first. */
  listBackups: {
    ...paths.listBackups,
    response: z.object({ server: z.string(), rows: z.array(backupViewSchema) }),
  },
  /** Creates and verifies a backup on this server. Fails with `Busy` if one is already running. */
  saveBackup: { ...paths.saveBackup, response: backupViewSchema },
  /** Sets the passphrase for secrets in new backups. `skep backup passphrase` computes `lock`, and `null` removes it. */
  setBackupPassphrase: {
    ...paths.setBackupPassphrase,
    body: z.strictObject({
      /** Key material that the client derived from the passphrase, or `null` to remove it. */
      lock: passphraseLockSchema.nullable(),
      /** Required if the cluster has a backup target, which it also unlocks. Never stored. */
      passphrase: passphraseSchema.optional(),
    }),
    response: z.object({}),
  },
  /** Deletes a backup from this server. */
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
  ...pointRoutes,
  ...edgeRoutes,
  ...backupRoutes,
  ...clusterBackupRoutes,
  ...appRestoreRoutes,
  /** Validates a request that deletes or replaces data, without applying it. Fails as the request itself would. */
  checkRequest: {
    ...paths.checkRequest,
    body: z.strictObject({
      /** The endpoint's name, or `volumeImport` for that WebSocket. */
      route: z.enum([...checkableRoutes, 'volumeImport']),
      /** The request's path parameters. */
      params: z.unknown().optional(),
      /** The request's query parameters. */
      query: z.unknown().optional(),
      /** The request's body. */
      body: z.unknown().optional(),
    }),
    response: z.object({}),
  },
  ...scheduleRoutes,
  ...secretRoutes,
  ...applicationRoutes,
  ...migrationRoutes,
  ...rehearsalRoutes,
  ...volumeRoutes,
  ...volumeCopyRoutes,
  ...failoverRoutes,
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
/** A request part is optional if all its fields are. */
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
  /**
   * Filters instances or tasks by host. One that leaves the host is reported as removed. Does not apply to services or
   * hosts.
   */
  cell: z.string().optional(),
});
export type WatchQuery = z.infer<typeof watchQuerySchema>;

/** `key` identifies the row. A change without `row` is a deletion. */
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
