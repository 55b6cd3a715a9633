/** A search in the logs that cells keep: what a client asks, what a server asks a cell, and the messages that answer. */
import { z } from 'zod';
import { cellIdSchema, domainNameSchema } from '../../model/ids.ts';

export const logTailMax = 1_000_000;
export const logContextMax = 1_000;
const namesMax = 1_000;

const nameSchema = z.string().regex(/^[\w-]{1,256}(\/(0|[1-9]\d{0,8}))?$/, 'must be NAME or NAME/INDEX');
const flagSchema = z.union([z.boolean(), z.stringbool()]).optional();

/** A line must fit all fields that are set. It needs only one of the names in `lrp` and `task`. */
export const logQuerySchema = z.object({
  /** `web`, or `web/2` for one index. */
  lrp: z.array(nameSchema).max(namesMax).optional(),
  task: z.array(nameSchema).max(namesMax).optional(),
  application: domainNameSchema.optional(),
  cell: cellIdSchema.optional(),
  /** Only LRPs, or only tasks. */
  kind: z.enum(['lrp', 'task']).optional(),
  definition: z.coerce.number().int().min(1).optional(),
  /** One instance, or one attempt of a task. */
  instanceGuid: z.string().max(256).optional(),
  /** Empty: only main containers. */
  sidecar: z.string().max(256).optional(),
  /** In ms since 1970, by the clocks of the cells. Both ends belong to the period. */
  since: z.coerce.number().optional(),
  until: z.coerce.number().optional(),
  stream: z.enum(['stdout', 'stderr']).optional(),
  /** A regular expression. One that could take very long is searched as plain text. */
  grep: z.string().max(1_000).optional(),
  ignoreCase: flagSchema,
  /** Only lines that `grep` does not match. */
  invert: flagSchema,
  /** Also so many lines of the same container before and after each match. `tail` does not count them. */
  before: z.coerce.number().int().min(0).max(logContextMax).optional(),
  after: z.coerce.number().int().min(0).max(logContextMax).optional(),
  /** Only the last lines that fit. */
  tail: z.coerce.number().int().min(1).max(logTailMax).optional(),
  /** `tail` counts for each index, task and sidecar. Otherwise it counts all lines together. */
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
  /** Its lines have this number in `log`. */
  id: z.number().int(),
  kind: z.enum(['lrp', 'task']),
  guid: z.string(),
  index: z.number(),
  instanceGuid: z.string(),
  cellId: z.string(),
  definition: z.number().optional(),
  sidecar: z.string().optional(),
  /** With `tail`, from a cell: how many of its lines follow. */
  count: z.number().optional(),
});
export type FoundLog = z.infer<typeof foundLogSchema>;

const timeSchema = z.number().min(-8.64e15).max(8.64e15);

/** With `gap` and `dropped`, Skep says in `text` that lines are missing between `from` and `at`. */
const foundLineSchema = z.object({
  log: z.number().int(),
  at: timeSchema,
  stream: z.enum(['stdout', 'stderr', 'gap', 'dropped']),
  /** As the workload wrote it, without secrets. Escape it before it reaches a terminal. */
  text: z.string(),
  /** The next line of this stream continues it. */
  goesOn: z.boolean().optional(),
  /** With `before` or `after`: it is only near a match. */
  isContext: z.boolean().optional(),
  /** With `before` or `after`: the line before it in its log is left out. */
  beginsGroup: z.boolean().optional(),
  from: timeSchema.optional(),
});
export type FoundLine = z.infer<typeof foundLineSchema>;

/**
 * The last stored line of a log: its time, and how many lines at the end of the log have this time or a later one.
 * `highest`: the highest time in the log.
 */
const lastStoredSchema = z.object({ at: timeSchema, count: z.number(), highest: timeSchema });
export type LastStored = z.infer<typeof lastStoredSchema>;

/** Where the search ends in the log of a container that a record names now. A client that follows continues there. */
const presentLogSchema = z.object({
  instanceGuid: z.string(),
  sidecar: z.string().optional(),
  /** Absent: no line is stored. */
  last: lastStoredSchema.optional(),
  /** The engine has newer lines, which the cell could not store. */
  isLate: z.boolean().optional(),
});
export type PresentLog = z.infer<typeof presentLogSchema>;

/** A period that the answer lacks. An absent end is open. */
const missingLogsSchema = z.object({
  /**
   * `away`, `removed`, `older` (its release keeps no logs) and `failed` are about a cell. `limit`: the cell has deleted
   * the lines. `late`: it has not stored them yet. `unsaved`: its disk did not take them.
   * `damaged`: a log has lost the name of its owner. `clock`: they are there, but their times are wrong.
   */
  reason: z.enum(['away', 'removed', 'older', 'failed', 'limit', 'late', 'unsaved', 'damaged', 'clock']),
  cellId: z.string(),
  /** `web/2`, or a task. Absent: all logs of the cell. */
  name: z.string().optional(),
  from: timeSchema.optional(),
  to: timeSchema.optional(),
  /** Why, for people. */
  text: z.string(),
});
export type MissingLogs = z.infer<typeof missingLogsSchema>;

/** `begun` comes first and `end` last. A log is named before its first line. Lines come in the order of time. */
export const logMessageSchema = z.discriminatedUnion('type', [
  /** `cells`, from a server: those that search. */
  z.object({
    type: z.literal('begun'),
    present: z.array(presentLogSchema),
    cells: z.array(z.string()).optional(),
    /** `before` and `after` are honoured. An older server or cell ignores them. */
    hasContext: z.boolean().optional(),
  }),
  z.object({ type: z.literal('logs'), logs: z.array(foundLogSchema) }),
  z.object({ type: z.literal('lines'), lines: z.array(foundLineSchema) }),
  z.object({ type: z.literal('missing'), missing: missingLogsSchema }),
  z.object({ type: z.literal('end') }),
]);
export type LogMessage = z.infer<typeof logMessageSchema>;
