/** Log search schemas: the client's query, the server's request to a cell, and the response messages. */
import { z } from 'zod';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';

export const logTailMax = 1_000_000;
export const logContextMax = 1_000;
const namesMax = 1_000;

const nameSchema = z.string().regex(/^[\w-]{1,256}(\/(0|[1-9]\d{0,8}))?$/, 'must be NAME or NAME/INDEX');
const flagSchema = z.union([z.boolean(), z.stringbool()]).optional();

/** A line must match every field that is set, and any one of the names in `lrp` and `task`. */
export const logQuerySchema = z.object({
  /** `web`, or `web/2` for one index. */
  lrp: z.array(nameSchema).max(namesMax).optional(),
  task: z.array(nameSchema).max(namesMax).optional(),
  application: domainNameSchema.optional(),
  cell: cellIdSchema.optional(),
  /** Limits the search to services or to tasks. */
  kind: z.enum(['lrp', 'task']).optional(),
  definition: z.coerce.number().int().min(1).optional(),
  /** One instance, or one attempt of a task. */
  instanceGuid: z.string().max(256).optional(),
  /** An empty string selects only main containers. */
  sidecar: z.string().max(256).optional(),
  /** Inclusive time range, in ms since 1970 by the hosts' clocks. */
  since: z.coerce.number().optional(),
  until: z.coerce.number().optional(),
  stream: z.enum(['stdout', 'stderr']).optional(),
  /** A regular expression. Patterns that could be very slow are matched as plain text. */
  grep: z.string().max(1_000).optional(),
  ignoreCase: flagSchema,
  /** Only lines that `grep` does not match. */
  invert: flagSchema,
  /** Number of context lines from the same container before and after each match. Not counted by `tail`. */
  before: z.coerce.number().int().min(0).max(logContextMax).optional(),
  after: z.coerce.number().int().min(0).max(logContextMax).optional(),
  /** Returns only this many of the most recent matching lines. */
  tail: z.coerce.number().int().min(1).max(logTailMax).optional(),
  /** Applies `tail` to each instance, task and sidecar separately instead of to all lines. */
  tailEach: flagSchema,
});
export type LogSearch = z.infer<typeof logQuerySchema>;

/** @see presentLogSchema for `present` */
export const logSearchRequestSchema = z.object({
  kind: z.literal('logSearch'),
  query: logQuerySchema,
  present: z.array(z.string()),
});

/** The log of one container. */
const foundLogSchema = z.object({
  /** The ID that this log's lines carry in their `log` field. */
  id: z.number().int(),
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  instanceGuid: z.string(),
  cellId: z.string(),
  definition: z.number().optional(),
  sidecar: z.string().optional(),
  /** Number of lines that follow for this log. Sent by hosts for `tail` queries. */
  count: z.number().optional(),
});
export type FoundLog = z.infer<typeof foundLogSchema>;

const timeSchema = z.number().min(-8.64e15).max(8.64e15);

/** For `gap` and `dropped`, `text` is a note from Skep that lines are missing between `from` and `at`. */
const foundLineSchema = z.object({
  log: z.number().int(),
  at: timeSchema,
  stream: z.enum(['stdout', 'stderr', 'gap', 'dropped']),
  /** The workload's raw output, with secrets masked. Escape it before printing to a terminal. */
  text: z.string(),
  /** Set on a partial line that continues in the stream's next line. */
  goesOn: z.boolean().optional(),
  /** With `before` or `after`, marks a context line. */
  isContext: z.boolean().optional(),
  /** With `before` or `after`, indicates that the preceding line of this log was omitted. */
  beginsGroup: z.boolean().optional(),
  from: timeSchema.optional(),
});
export type FoundLine = z.infer<typeof foundLineSchema>;

/**
 * The last stored line's timestamp, and the number of trailing lines with that timestamp or a later one. `highest` is
 * the latest timestamp in the log.
 */
const lastStoredSchema = z.object({ at: timeSchema, count: z.number(), highest: timeSchema });
export type LastStored = z.infer<typeof lastStoredSchema>;

/** Where the search ends in a current container's log. A client that follows logs resumes from there. */
const presentLogSchema = z.object({
  instanceGuid: z.string(),
  sidecar: z.string().optional(),
  /** Omitted if no lines are stored. */
  last: lastStoredSchema.optional(),
  /** The engine has newer lines that the host could not store. */
  isLate: z.boolean().optional(),
});
export type PresentLog = z.infer<typeof presentLogSchema>;

/** A period missing from the results. An omitted bound is open-ended. */
const missingLogsSchema = z.object({
  /**
   * `away`, `removed`, `older` (its release stores no logs) and `failed` describe a host. `limit`: the lines were
   * deleted. `late`: they are not stored yet. `unsaved`: they could not be written to disk. `damaged`: a log's owner is
   * unknown. `clock`: the lines exist, but their timestamps are wrong.
   */
  reason: z.enum(['away', 'removed', 'failed', 'limit', 'late', 'unsaved', 'damaged', 'clock']),
  cellId: z.string(),
  /** `web/2` or a task name. Omitted if all of the host's logs are affected. */
  name: z.string().optional(),
  from: timeSchema.optional(),
  to: timeSchema.optional(),
  /** A human-readable reason. */
  text: z.string(),
});
export type MissingLogs = z.infer<typeof missingLogsSchema>;

/**
 * `begun` comes first and `end` last. Each log is announced before its first line, and lines are in chronological
 * order.
 */
export const logMessageSchema = z.discriminatedUnion('type', [
  /** In a server's message, `cells` lists the hosts being searched. */
  z.object({
    type: z.literal('begun'),
    present: z.array(presentLogSchema),
    cells: z.array(z.string()).optional(),
    /** Always true. A 0.5.0 client warns otherwise. */
    hasContext: z.boolean().optional(),
  }),
  z.object({ type: z.literal('logs'), logs: z.array(foundLogSchema) }),
  z.object({ type: z.literal('lines'), lines: z.array(foundLineSchema) }),
  z.object({ type: z.literal('missing'), missing: missingLogsSchema }),
  z.object({ type: z.literal('end') }),
]);
export type LogMessage = z.infer<typeof logMessageSchema>;
