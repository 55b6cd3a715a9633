/**
 * Views: the terminal UI subscribes to a part of a sorted list instead of loading the whole cluster. The client sends
 * the kind, filter, sorting and window. The server answers with these rows and the totals, and again when they change.
 * So 250,000 instances cost a terminal no more than 50.
 */
import { z } from 'zod';

export const viewKinds = ['cells', 'lrps', 'instances', 'tasks', 'routes', 'services', 'events'] as const;
export type ViewKind = (typeof viewKinds)[number];

/** The largest window: several screens of the largest terminal. */
export const windowRowsMax = 500;

export const viewQuerySchema = z.strictObject({
  kind: z.enum(viewKinds),
  /** Limits the list: to the instances of an LRP, to one cell, or to the events about one subject. */
  scope: z
    .strictObject({
      guid: z.string().optional(),
      cell: z.string().optional(),
      domain: z.string().optional(),
      subject: z.string().optional(),
      /** Only LRPs of applications, those that are not well, and others until there are this many. */
      overview: z.number().int().min(0).max(windowRowsMax).optional(),
    })
    .default({}),
  /** The text after `/`. core/view-filter.ts explains it. '': everything. */
  filter: z.string().max(1_000).default(''),
  /** `true`: only rows with a problem. */
  faults: z.boolean().default(false),
  sort: z.strictObject({ column: z.string(), descending: z.boolean() }).optional(),
  window: z.strictObject({
    start: z.number().int().min(0),
    count: z.number().int().min(1).max(windowRowsMax),
  }),
  /**
   * A row to follow. The answer says where it is now. With `centre` the window is placed around it; if the row is gone,
   * `start` counts.
   */
  anchor: z.strictObject({ key: z.string(), centre: z.boolean().default(false) }).optional(),
});
export type ViewQuery = z.input<typeof viewQuerySchema>;

export type Scalar = string | number | boolean | null;

/**
 * One row: its values by column id. The texts come from operators and workloads, so escape them before you print them.
 */
export interface ViewRow {
  readonly key: string;
  readonly values: Readonly<Record<string, Scalar>>;
}

const scalarSchema = z.union([z.string(), z.number(), z.boolean(), z.null()]);

/** The answer of `GET /v1/view`. All rows are complete. */
export const viewRowsSchema = z.object({
  type: z.literal('rows'),
  seq: z.number().int(),
  revision: z.number(),
  stale: z.string(),
  total: z.number().int(),
  matched: z.number().int(),
  counts: z.record(z.string(), z.number().int()).readonly(),
  start: z.number().int(),
  anchorAt: z.number().int().optional(),
  rows: z
    .array(z.object({ key: z.string(), values: z.record(z.string(), scalarSchema).readonly() }).readonly())
    .readonly(),
});

/** A query of the client. Only the newest counts. `seq` rises with each. */
export const viewRequestSchema = z.strictObject({
  type: z.literal('query'),
  seq: z.number().int().min(0),
  query: viewQuerySchema,
});
export type ViewRequest = z.input<typeof viewRequestSchema>;

export type ViewMessage =
  | {
      readonly type: 'rows';
      /** The `seq` of the query that this answers. */
      readonly seq: number;
      readonly revision: number;
      /** Why the rows may be old. '' when they are current. */
      readonly stale: string;
      /** All rows of the list. `matched`: how many pass the filter. */
      readonly total: number;
      readonly matched: number;
      /** Rows by state, without regard to the filter. */
      readonly counts: Readonly<Record<string, number>>;
      /** The position of the first row in the sorted list. */
      readonly start: number;
      /** The position of the followed row. -1: it is gone. Absent: none is followed. */
      readonly anchorAt?: number;
      /**
       * In order. A row that has not changed since the last message of the same `seq` is sent as its key only.
       * `ViewFeed` fills it in.
       */
      readonly rows: readonly (ViewRow | string)[];
    }
  /**
   * The list is being sorted, which takes a moment. The client keeps showing the old rows. This message is repeated
   * until the first `rows`.
   */
  | { readonly type: 'building'; readonly seq: number; readonly done: number; readonly of: number }
  /** The query is invalid, for example its regular expression. The client keeps showing the old rows. */
  | { readonly type: 'refused'; readonly seq: number; readonly message: string; readonly hint?: string };
