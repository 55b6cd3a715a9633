/**
 * The protocol between cells and servers. A cell opens a WebSocket to every server. Messages are JSON objects with a
 * `type`. Each request has an `id`, which the `response` echoes. A cell may retry any request on any server.
 */

import { z } from 'zod';
import type { ErrorBody } from '../../base/core/errors.ts';
import { actualLrpSchema, netInfoSchema } from '../../model/actual-lrp.ts';
import { cellPresenceSchema } from '../../model/cell.ts';
import { reportedCauseSchema } from '../../model/crash-cause.ts';
import { defaults } from '../../model/defaults.ts';
import { desiredLrpSchema } from '../../model/desired-lrp.ts';
import { hostnameSchema } from '../../model/hostname.ts';
import { cellIdSchema, instanceGuidSchema, processGuidSchema, taskGuidSchema } from '../../model/ids.ts';
import { imageDirectoriesSchema } from '../../model/image-data.ts';
import { runOrderSchema } from '../../model/one-shot-run.ts';
import { certificateRequest } from '../../model/route-certificate.ts';
import { secretRequest } from '../../model/secret.ts';
import { taskSchema } from '../../model/task.ts';
import { upgradeActionSchema } from '../auth/server-shapes.ts';
import { rebootRequest } from '../hosts/reboot-question.ts';
import { imageMaxChars, imageQuestions, sourcesRequest } from '../images/image-shapes.ts';
import { sinkListSchema, sinkRequest, sinkTestRequest } from '../log-sinks/sink-protocol.ts';
import { logSearchRequestSchema } from '../logs/log-search.ts';
import { historyAskSchema } from '../metrics/history-shapes.ts';
import { useQuestions } from '../networking/listener-shapes.ts';
import { servicesMessageSchema } from '../networking/service-list.ts';
import { edgeMessageSchema } from '../routes/edge-shapes.ts';
import { portQuestions } from '../status/port-tries.ts';
import { volumeAskSchema } from '../volumes/volume-asks.ts';
import { assignedVolumesSchema, volumeRequests } from '../volumes/volume-protocol.ts';
import { callbackRequestSchema } from './callback-shapes.ts';
import { consoleSessionSchema, sizeSchema } from './console-shapes.ts';
import { copyForwardRequests } from './copy-forward.ts';
import { execProcessSchema } from './exec-process.ts';
import { prepareRequest } from './preparation.ts';
import { usageRowsMax } from './usage-shapes.ts';

/** 0.5.0 servers require this parameter. The version gate uses the `skep-release` header instead. */
export const cellProtocolVersion = 1;

/** The path where cells connect: `GET /v1/cell/session?cell=ID&protocol=1`, upgraded to a WebSocket. */
export const cellLinkPath = '/v1/cell/session';

/** WebSocket close codes. `goingAway` signals a deliberate close, so the peer need not wait for a timeout. */
export const linkCodes = { replaced: 4001, malformed: 4400, unready: 4503, goingAway: 1001 } as const;
/** The path where a cell opens a stream that it was asked for: `…/ID`. */
export const cellStreamPath = '/v1/cell/streams/';

const instanceRef = {
  guid: processGuidSchema,
  index: z.number().int().min(0),
  instanceGuid: instanceGuidSchema,
};

/** The container's start time by the cell's clock. */
const startedAt = z.number().optional();
/** The LRP's `definitionOf` value when the container was created. */
const definition = z.string().max(256).optional();

/** The machine-readable reason. */
const crashCause = reportedCauseSchema.optional();

/** The parameters and result of each cell request. */
export const cellRequests = {
  /**
   * Writes the presence under a new lease, or under the given one if it is still valid. `ttlMs` asks for a longer
   * lease, because the agent is about to restart.
   */
  register: {
    params: z.object({
      presence: cellPresenceSchema,
      leaseId: z.string().optional(),
      ttlMs: z.number().int().min(defaults.presenceTtlMs).max(defaults.upgradePresenceTtlMs).optional(),
    }),
    result: z.object({ leaseId: z.string(), ttlMs: z.number(), revision: z.number() }),
  },
  /**
   * Extends the lease. Fails with `ResourceNotFound` if the lease has expired, or if a delayed older `register`
   * replaced the presence at `revision`. The cell must then register again.
   */
  heartbeat: { params: z.object({ leaseId: z.string(), revision: z.number() }), result: z.object({}) },
  /** Used after a store restore. Fails with `ResourceConflict` and a reason if the instance must wait. */
  mayStart: { params: z.object(instanceRef), result: z.object({}) },
  /** Asks what an instance with a `dependencyDepth` must wait for. Without a `reason`, it can start. */
  unmetDependency: {
    params: z.object({
      ...instanceRef,
      /** Ignores dependencies that are down, and not just starting. */
      onlyStarting: z.boolean().optional(),
    }),
    result: z.object({ reason: z.string().optional() }),
  },
  /** Reports that the instance is running or has changed. On `ActualLRPCannotBeStarted`, the cell must stop it. */
  started: {
    params: z.object({
      ...instanceRef,
      netInfo: netInfoSchema,
      containerId: z.string(),
      routable: z.boolean(),
      checkOutput: z.string().optional(),
      crashCount: z.number().int().optional(),
      crashReason: z.string().optional(),
      crashCause,
      /** The instance's hostname, sent until the servers have recorded it with its volumes. */
      hostname: hostnameSchema.optional(),
      imageFolders: imageDirectoriesSchema.optional(),
      endedSidecars: z.array(z.string().max(63)).max(16).optional(),
    }),
    result: z.object({}),
  },
  /**
   * Reports that the instance exited or failed to start. On `ActualLRPCannotBeCrashed` or `ResourceNotFound`, the cell
   * only removes the container.
   */
  crashed: { params: z.object({ ...instanceRef, reason: z.string(), crashCause }), result: z.object({}) },
  /** Reports that the container was stopped as requested, so its record can be deleted. */
  stopped: {
    params: z.object({
      ...instanceRef,
      /** Set if it was killed because it did not exit within this time after SIGTERM. */
      killedAfterMs: z.number().optional(),
    }),
    result: z.object({}),
  },
  /** Fetches the value of a secret or file referenced by an instance or task on this cell. */
  secret: secretRequest,
  /** PENDING → RUNNING. The cell must wait for the response before creating the container. */
  startTask: { params: z.object({ guid: taskGuidSchema, attempt: z.string() }), result: z.object({}) },
  completeTask: {
    params: z.object({
      guid: taskGuidSchema,
      failed: z.boolean(),
      failureReason: z.string().optional(),
      exitCode: z.number().int().optional(),
      result: z.string().optional(),
      crashCause,
    }),
    result: z.object({}),
  },
  /** The task failed before its process started, so it can be retried on another cell. */
  rejectTask: {
    params: z.object({
      guid: taskGuidSchema,
      attempt: z.string().optional(),
      reason: z.string(),
      crashCause,
    }),
    result: z.object({}),
  },
  /**
   * Asks which containers to keep, using a quorum read. The cell stops and removes any that the response omits. After a
   * restore, unknown containers are kept too.
   * `epoch`: the time of the last restore. Omitted if the list may be incomplete.
   * `kept`: crashed containers retained for their logs. The response lists those whose LRP exists.
   * `images`: images that the cell would remove to free disk space. The response lists those still needed, or omits the
   * field if the server cannot tell.
   */
  confirm: {
    params: z.object({
      instances: z.array(z.object({ ...instanceRef, startedAt, definition })).max(1_000),
      tasks: z
        .array(
          z.object({
            guid: taskGuidSchema,
            attempt: z.string(),
            startedAt,
            /** Only the task's log remains. */
            hasEnded: z.boolean().optional(),
          }),
        )
        .max(1_000),
      epoch: z.number().optional(),
      kept: z
        .array(z.object({ ...instanceRef, definition, hasFiles: z.boolean().optional() }))
        .max(1_000)
        .optional(),
      images: z.array(z.string().max(imageMaxChars)).max(10_000).optional(),
    }),
    result: z.object({
      instances: z.array(z.string()),
      tasks: z.array(z.string()),
      kept: z.array(z.string()).optional(),
      /** Those with `hasFiles` whose index is running again. `isOutdated` means that it has another definition. */
      replaced: z.array(z.object({ instanceGuid: z.string(), isOutdated: z.boolean() })).optional(),
      images: z.array(z.string()).optional(),
      /** Images that only older definitions reference. They are removed after unreferenced images. */
      olderImages: z.array(z.string()).optional(),
    }),
  },
  certificate: certificateRequest,
  /** Asks whether a routed request may still be in flight to a stopping instance of this LRP. */
  openRequests: {
    params: z.object({ guid: processGuidSchema, stoppingForMs: z.number().min(0) }),
    /** `count` is omitted if an edge host does not report it. */
    result: z.object({ isOpen: z.boolean(), waitMs: z.number(), count: z.number().optional() }),
  },
  sources: sourcesRequest,
  sink: sinkRequest,
  ...volumeRequests,
  /** Reports that a console was opened, resumed or closed. Retries do not create duplicate events. */
  consoleEvent: {
    params: z.object({
      type: z.enum(['console.opened', 'console.resumed', 'console.closed']),
      session: consoleSessionSchema,
      at: z.number(),
      /** `web/0`, or the name of a task. */
      subject: z.string().min(1).max(300),
      message: z.string().max(1_024),
      by: z.string().max(200),
    }),
    result: z.object({}),
  },
} as const;

export type CellRequestName = keyof typeof cellRequests;
export type CellRequestParams<N extends CellRequestName> = z.infer<(typeof cellRequests)[N]['params']>;
export type CellRequestResult<N extends CellRequestName> = z.infer<(typeof cellRequests)[N]['result']>;

export const cellMessageSchema = z.object({
  type: z.literal('request'),
  id: z.number().int(),
  method: z.enum(Object.keys(cellRequests) as [CellRequestName, ...CellRequestName[]]),
  params: z.unknown(),
});
/** A request from a cell. */
export type CellMessage = z.infer<typeof cellMessageSchema>;

/** An instance that the cell must run, with its definition. With `actual.retire` the cell must stop it. */
export const assignedLrpSchema = z.object({
  actual: actualLrpSchema,
  desired: desiredLrpSchema,
  /** When it changes, the cell rewrites the secrets and files that have a signal. */
  secretsStamp: z.string().optional(),
  /** Set only for services with `completes`. */
  run: runOrderSchema.optional(),
  /** The definition may be older than its data, so the cell calls `mayStart` first. */
  asksFirst: z.boolean().optional(),
  /** Set if it writes to volumes: the hostname recorded with them, and whether all of them have it. */
  hostname: z.object({ name: hostnameSchema.optional(), isRecorded: z.boolean() }).optional(),
  /** The length of its longest `depends_on` chain. Omitted while a server does not support `unmetDependency`. */
  dependencyDepth: z.number().int().optional(),
  /** During an update, the TCP ports that must accept connections before the instance is ready. */
  awaitedPorts: z.array(z.number().int()).optional(),
});
export type AssignedLrp = z.infer<typeof assignedLrpSchema>;

export const isSameHostname = (a: AssignedLrp['hostname'], b: AssignedLrp['hostname']): boolean =>
  a?.name === b?.name && a?.isRecorded === b?.isRecorded;

/** Which stream to open. An instance guid or an attempt names the container. */
export const streamRequestSchema = z.discriminatedUnion('kind', [
  z.object({
    kind: z.literal('logs'),
    instanceGuid: z.string(),
    follow: z.boolean(),
    tail: z.number().int().min(0).optional(),
    since: z.number().optional(),
    /** The container that crashed before this one, if the cell still has it. */
    previous: z.boolean().default(false),
    /** The instance whose log to read. If `instanceGuid` is '', it currently has only a crashed container. */
    instance: z.object({ guid: z.string(), index: z.number().int().min(0) }).optional(),
    sidecar: z.string().optional(),
  }),
  z.object({
    kind: z.literal('exec'),
    instanceGuid: z.string(),
    sidecar: z.string().optional(),
    ...execProcessSchema.shape,
    tty: z.boolean(),
    stdin: z.boolean(),
    user: z.string().optional(),
    size: sizeSchema.optional(),
  }),
  z.object({ kind: z.literal('attach'), instanceGuid: z.string(), stdin: z.boolean() }),
  /**
   * Streams metrics until the client disconnects. Without `instanceGuid`, covers the host and all its containers. With
   * `kept`, sends one frame with the last few minutes for the containers in `of`, or else the busiest ones.
   */
  z.object({
    kind: z.literal('stats'),
    instanceGuid: z.string().optional(),
    kept: z.object({ of: z.array(z.string()).max(usageRowsMax).optional() }).optional(),
    /** One frame with the metrics of a period. */
    history: historyAskSchema.optional(),
  }),
  /** Starts a console. With `session`, attaches to an existing one and ignores most other fields. */
  z.object({
    kind: z.literal('console'),
    instanceGuid: z.string(),
    session: consoleSessionSchema.optional(),
    watch: z.boolean(),
    /** Empty for a login shell. */
    args: z.array(z.string()),
    user: z.string().optional(),
    size: sizeSchema.optional(),
    /** Opens a login shell on the host itself, if its settings allow that. */
    host: z.boolean().optional(),
    /** Whether the caller may use host shells. Required to start, attach to or list them. */
    mayEnterHost: z.boolean().optional(),
    /** The caller and the server they connected through, for the event log. */
    by: z.string(),
    via: z.string(),
  }),
  /**
   * One frame with an instance's consoles, or the whole cell's without `instanceGuid`. With `doing`, reports the cell's
   * current activity for the instance, identified by `instance` if it has no container.
   */
  z.object({
    kind: z.literal('consoles'),
    instanceGuid: z.string().optional(),
    doing: z.boolean().optional(),
    instance: z.object({ guid: z.string(), index: z.number().int().min(0) }).optional(),
  }),
  /** Upgrades this host. `action` and `by` are the action and user in the event log. */
  z.object({ kind: z.literal('upgrade'), action: upgradeActionSchema, by: z.string() }),
  /**
   * Asks an eligible host to become a server. It obtains server certificates with `token` (omitted without TLS), joins
   * through `servers`, and responds once it has started doing so.
   */
  z.object({
    kind: z.literal('serve'),
    token: z.string().max(200).optional(),
    servers: z.array(z.string()).max(64),
    by: z.string(),
  }),
  /** Asks a former server to delete its cluster state. Sent only to a host that reports some. */
  z.object({ kind: z.literal('deleteOldState') }),
  /** One frame with the results of the cell's doctor checks. */
  z.object({ kind: z.literal('doctor') }),
  /** Streams the results of a search of stored logs, as JSON lines. */
  logSearchRequestSchema,
  ...imageQuestions,
  ...useQuestions,
  ...portQuestions,
  ...copyForwardRequests,
  callbackRequestSchema,
  sinkTestRequest,
  rebootRequest,
  prepareRequest,
  /**
   * `list` returns one frame with the images that the cell has. The other actions transfer one image: see
   * base/image-wire.ts.
   */
  z.object({
    kind: z.literal('imageCopy'),
    action: z.enum(['list', 'send', 'receive']),
    images: z.array(z.string().max(imageMaxChars)),
  }),
  /** One frame with the number of open connections to each instance of the cell. */
  z.object({ kind: z.literal('connections') }),
  /** One frame with the requests that are open on this edge host. */
  z.object({ kind: z.literal('requests') }),
  /** One frame with the file systems. Waits up to `waitMs` for a scan in progress. */
  z.object({ kind: z.literal('disks'), waitMs: z.number() }),
  z.object({ kind: z.literal('processes'), withCommands: z.boolean() }),
  /** Requests the ports that the container is listening on, as a single frame. */
  z.object({ kind: z.literal('listening'), instanceGuid: z.string() }),
  z.object({ kind: z.literal('volume'), ask: volumeAskSchema }),
  /** A request that the cell cannot read, because the server is newer. The cell refuses only this stream. */
  z.object({ kind: z.literal('unknown') }),
]);
export type StreamRequest = z.infer<typeof streamRequestSchema>;

const measureOrder = z.object({
  of: z.array(z.string()),
  host: z.boolean(),
  forMs: z.number().int().min(0).max(60_000),
});
export type MeasureOrder = Readonly<z.infer<typeof measureOrder>>;

export const serverMessageSchema = z.discriminatedUnion('type', [
  /**
   * The first message of every connection. `servers`: the addresses to connect to. It is sent again when they change.
   */
  z.object({
    type: z.literal('welcome'),
    clusterId: z.string(),
    server: z.string(),
    servers: z.array(z.string()),
    /** The cluster's trust epoch, 0 by default. A cell with an older certificate renews it. */
    trust: z.number().int().optional(),
    /** True if the server wants `figures` messages. */
    figures: z.boolean().optional(),
    /** Always true. A 0.5.0 host does not use these features otherwise. */
    services: z.boolean().optional(),
    openRequests: z.boolean().optional(),
    sinks: sinkListSchema.optional(),
  }),
  z.object({
    type: z.literal('response'),
    id: z.number().int(),
    result: z.unknown().optional(),
    error: z.custom<ErrorBody>((value) => typeof value === 'object' && value !== null).optional(),
  }),
  /**
   * What the cell must run as of a store revision. With `full`, replaces all assignments. Otherwise `lrps` and `tasks`
   * are new or changed, and `gone` lists removals. The cell ignores revisions lower than one it has seen from any
   * server, unless `epoch` is higher. `epoch` is the time of the last restore, which resets revisions, and defaults to
   * 0.
   */
  z.object({
    type: z.literal('assignments'),
    revision: z.number(),
    epoch: z.number().optional(),
    full: z.boolean(),
    lrps: z.array(assignedLrpSchema),
    tasks: z.array(taskSchema),
    gone: z.array(z.string()),
    /** If omitted, volumes are unchanged or, with `full`, empty. */
    volumes: assignedVolumesSchema.optional(),
    /** The requests that have changed these LRPs and tasks lately. */
    requests: z
      .array(z.object({ kind: z.enum(['lrp', 'task']), name: z.string(), id: z.string() }))
      .optional(),
  }),
  /**
   * Asks the cell to temporarily measure these containers or its host every 2 s, because a user is watching. Sent only
   * to cells that have sent `figures` on this connection, because others would disconnect.
   */
  z.object({ type: z.literal('measure'), ...measureOrder.shape }),
  servicesMessageSchema,
  edgeMessageSchema,
  /** Asks the cell to open a stream: it connects to `cellStreamPath + streamId` on this server. */
  z.object({
    type: z.literal('open'),
    streamId: z.string(),
    request: streamRequestSchema.catch({ kind: 'unknown' }),
  }),
]);
export type ServerMessage = z.infer<typeof serverMessageSchema>;
export type Assignments = Extract<ServerMessage, { type: 'assignments' }>;

/** Identifies the connecting cell. */
export const cellLinkQuerySchema = z.object({ cell: cellIdSchema, protocol: z.coerce.number().optional() });
