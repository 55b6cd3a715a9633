/**
 * The messages between a cell and a server. The cell connects to every server over a WebSocket. Messages are JSON
 * objects with a `type`. A request of the cell has an `id`, which the `response` repeats. The cell may send every
 * request again, to any server.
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

export const cellProtocolVersion = 1;

/** The path where cells connect: `GET /v1/cell/session?cell=ID&protocol=1`, upgraded to a WebSocket. */
export const cellLinkPath = '/v1/cell/session';

/**
 * Codes for the end of a connection. `goingAway` says that it ends on purpose, so the other end need not wait to notice
 * it.
 */
export const linkCodes = { replaced: 4001, malformed: 4400, unready: 4503, goingAway: 1001 } as const;
/** The path where a cell opens a stream that it was asked for: `…/ID`. */
export const cellStreamPath = '/v1/cell/streams/';

const instanceRef = {
  guid: processGuidSchema,
  index: z.number().int().min(0),
  instanceGuid: instanceGuidSchema,
};

/** When the container started, by the clock of the cell. Older cells do not send it. */
const startedAt = z.number().optional();
/** `definitionOf` the LRP when the container was created. */
const definition = z.string().max(256).optional();

/** The reason for programs. Older releases ignore it. */
const crashCause = reportedCauseSchema.optional();

/** Parameters and result of each request of a cell. */
export const cellRequests = {
  /**
   * Writes the presence under a new lease, or under the given one if it is still valid. `ttlMs` asks for a longer
   * lease, because the agent is about to restart. Older servers ignore it.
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
   * Extends the lease. Answers `ResourceNotFound` when the lease has ended, or when the stored presence is not the one
   * of `revision`, because an older `register` arrived later. Then the cell must register again.
   */
  heartbeat: { params: z.object({ leaseId: z.string(), revision: z.number() }), result: z.object({}) },
  /** After a restore of the store. `ResourceConflict`: the instance must wait, and the message says why. */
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
  /** The instance runs, or something about it changed. `ActualLRPCannotBeStarted`: the cell must stop it. */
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
      /** Sent until the servers have recorded it with the instance's volumes. */
      hostname: hostnameSchema.optional(),
      imageFolders: imageDirectoriesSchema.optional(),
      endedSidecars: z.array(z.string().max(63)).max(16).optional(),
    }),
    result: z.object({}),
  },
  /**
   * It ended by itself or never ran. `ActualLRPCannotBeCrashed` or `ResourceNotFound`: the cell only removes the
   * container.
   */
  crashed: { params: z.object({ ...instanceRef, reason: z.string(), crashCause }), result: z.object({}) },
  /** The container was stopped as told, so the record can be deleted. */
  stopped: {
    params: z.object({
      ...instanceRef,
      /** It did not end within this time after SIGTERM, so it was killed. */
      killedAfterMs: z.number().optional(),
    }),
    result: z.object({}),
  },
  /** The value of a secret or file, as an instance or a task of this cell names it. */
  secret: secretRequest,
  /** PENDING → RUNNING. The cell may create the container only after the answer. */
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
  /** The task failed before its process started. Another cell may try it. */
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
   * Asks which of these containers the cell should keep. The answer comes from a majority of the servers. The cell
   * stops and removes those that are not listed. After a restore, unknown containers are listed too. `epoch` is the time
   * of the last restore, if the list is complete. Absent: there may be more, or the cell is older. `kept`: crashed containers
   * that are there only for their logs. The answer names those whose LRP exists. Older servers do not answer that.
   * `images`: what the cell would remove, because its disk is full. The answer names those that are needed. Absent there:
   * the server cannot tell.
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
            /** Only its log is left. Older cells do not say so. */
            hasEnded: z.boolean().optional(),
          }),
        )
        .max(1_000),
      epoch: z.number().optional(),
      kept: z
        .array(z.object({ ...instanceRef, definition }))
        .max(1_000)
        .optional(),
      images: z.array(z.string().max(imageMaxChars)).max(10_000).optional(),
    }),
    result: z.object({
      instances: z.array(z.string()),
      tasks: z.array(z.string()),
      kept: z.array(z.string()).optional(),
      images: z.array(z.string()).optional(),
      /** Only older definitions name these. They go after those that nothing names. */
      olderImages: z.array(z.string()).optional(),
    }),
  },
  certificate: certificateRequest,
  /** Whether a request of a route is open that may be at an instance of this LRP, which is about to stop. */
  openRequests: {
    params: z.object({ guid: processGuidSchema, stoppingForMs: z.number().min(0) }),
    /** `count` is absent when an edge host does not tell. */
    result: z.object({ isOpen: z.boolean(), waitMs: z.number(), count: z.number().optional() }),
  },
  sources: sourcesRequest,
  sink: sinkRequest,
  ...volumeRequests,
  /** A console began, was joined again or ended. The event log gets one line, however often this is sent. */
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
/** What a cell asks. */
export type CellMessage = z.infer<typeof cellMessageSchema>;

/** An instance that the cell must run, with its definition. With `actual.retire` the cell must stop it. */
export const assignedLrpSchema = z.object({
  actual: actualLrpSchema,
  desired: desiredLrpSchema,
  /** When it changes, the cell rewrites the secrets and files that have a signal. */
  secretsStamp: z.string().optional(),
  /** Only with `completes`. */
  run: runOrderSchema.optional(),
  /** Its definition may be older than its data, so the cell asks `mayStart` first. */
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
    /** The index whose log is wanted. With an `instanceGuid` of '', it has only a crashed container now. */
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
   * Frames with metrics until the client leaves. Without `instanceGuid`: of the host and all its containers. With
   * `kept`: one frame with the last minutes of the containers in `of`, or else of the heaviest ones. This has no kind of
   * its own, because old cells disconnect when they get an unknown kind. They ignore `kept` and send the first frame.
   */
  z.object({
    kind: z.literal('stats'),
    instanceGuid: z.string().optional(),
    kept: z.object({ of: z.array(z.string()).max(usageRowsMax).optional() }).optional(),
    /** One frame with the metrics of a period. Older cells ignore this too. */
    history: historyAskSchema.optional(),
  }),
  /** Begins a console. With `session` it joins an existing one, and most other fields are ignored. */
  z.object({
    kind: z.literal('console'),
    instanceGuid: z.string(),
    session: consoleSessionSchema.optional(),
    watch: z.boolean(),
    /** Empty: a login shell. */
    args: z.array(z.string()),
    user: z.string().optional(),
    size: sizeSchema.optional(),
    /** `true`: a login shell on the host itself, if the settings of the cell allow it. */
    host: z.boolean().optional(),
    /** Whether the caller may open such a shell. Without it no host shell is begun, joined or listed. */
    mayEnterHost: z.boolean().optional(),
    /** Who asks, and through which server, for the event log. */
    by: z.string(),
    via: z.string(),
  }),
  /**
   * One frame with the consoles of an instance or, without `instanceGuid`, of the whole cell. With `doing`: one frame
   * that says what the cell is doing with the instance, or with `instance`, if it has no container now. This has no kind of its own, because old cells disconnect when
   * they get an unknown kind. Such a cell answers with its consoles, which shows that it is old.
   */
  z.object({
    kind: z.literal('consoles'),
    instanceGuid: z.string().optional(),
    doing: z.boolean().optional(),
    instance: z.object({ guid: z.string(), index: z.number().int().min(0) }).optional(),
  }),
  /** An upgrade of this host. `action` is what the event log recorded, and `by` who asked for it. */
  z.object({ kind: z.literal('upgrade'), action: upgradeActionSchema, by: z.string() }),
  /**
   * Asks the host to become a server. It gets a server's certificates with `token` (absent without TLS) and joins
   * through `servers`. It answers when it has begun. Only hosts that can be a server are asked.
   */
  z.object({
    kind: z.literal('serve'),
    token: z.string().max(200).optional(),
    servers: z.array(z.string()).max(64),
    by: z.string(),
  }),
  /** One frame with what the doctor of the cell finds. */
  z.object({ kind: z.literal('doctor') }),
  /** Frames with the messages of a search in the stored logs, as lines of JSON. */
  logSearchRequestSchema,
  ...imageQuestions,
  ...useQuestions,
  ...portQuestions,
  ...copyForwardRequests,
  callbackRequestSchema,
  sinkTestRequest,
  rebootRequest,
  prepareRequest,
  /** `list`: one frame that says which of the images the cell has. The others move one image: see base/image-wire.ts. */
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
  /** One frame with the ports on which programs of this container listen. */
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
    /** The trust epoch of the cluster. A cell with an older certificate renews it. Absent: 0. */
    trust: z.number().int().optional(),
    /** `true`: the server takes `figures`. Absent: it is older. */
    figures: z.boolean().optional(),
    /** `true`: the server sends the list of services to a cell that sends `routing`. Absent: it is older. */
    services: z.boolean().optional(),
    /** `true`: the server knows the method `openRequests`. Absent: it is older, and would disconnect. */
    openRequests: z.boolean().optional(),
    /** Absent: the server is older, and would disconnect at a word about sinks. */
    sinks: sinkListSchema.optional(),
  }),
  z.object({
    type: z.literal('response'),
    id: z.number().int(),
    result: z.unknown().optional(),
    error: z.custom<ErrorBody>((value) => typeof value === 'object' && value !== null).optional(),
  }),
  /**
   * What the cell must run at a revision of the store. `full`: this replaces everything. Otherwise `lrps` and `tasks`
   * are new or changed, and `gone` lists what is no longer assigned. The cell ignores a lower revision than it has seen
   * from any server, unless `epoch` is higher. This is the time of the last restore, after which revisions began again.
   * Absent `epoch`: 0.
   */
  z.object({
    type: z.literal('assignments'),
    revision: z.number(),
    epoch: z.number().optional(),
    full: z.boolean(),
    lrps: z.array(assignedLrpSchema),
    tasks: z.array(taskSchema),
    gone: z.array(z.string()),
    /** Absent: as before, or none with `full`. */
    volumes: assignedVolumesSchema.optional(),
    /** The requests that have changed these LRPs and tasks lately. Older cells ignore it. */
    requests: z
      .array(z.object({ kind: z.enum(['lrp', 'task']), name: z.string(), id: z.string() }))
      .optional(),
  }),
  /**
   * Asks the cell to measure these containers, or its host, every 2 s for some time, because somebody looks at them.
   * Only cells that have sent `figures` on this connection get it, because others disconnect.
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

/** The cell that connects. */
export const cellLinkQuerySchema = z.object({ cell: cellIdSchema, protocol: z.coerce.number().int() });
