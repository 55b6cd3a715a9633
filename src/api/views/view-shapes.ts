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
      /** Includes only application services and unhealthy services, then others up to this total. */
      overview: z.number().int().min(0).max(windowRowsMax).optional(),
    })
    .default({}),
  /** The filter typed after `/`; see core/view-filter.ts. An empty string matches everything. */
  filter: z.string().max(1_000).default(''),
  /** Includes only rows with a problem. */
  faults: z.boolean().default(false),
  sort: z.strictObject({ column: z.string(), descending: z.boolean() }).optional(),
  window: z.strictObject({
    start: z.number().int().min(0),
    count: z.number().int().min(1).max(windowRowsMax),
  }),
  /**
   * A row to track, whose position is returned. `centre` centres the window on it, falling back to `start` if the row
   * is gone.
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

/** The response of `GET /v1/view`. All rows are sent in full. */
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

/** A client query, which supersedes earlier ones. `seq` increases with each query. */
export const viewRequestSchema = z.strictObject({
  type: z.literal('query'),
  seq: z.number().int().min(0),
  query: viewQuerySchema,
});
export type ViewRequest = z.input<typeof viewRequestSchema>;

export type ViewMessage =
  | {
      readonly type: 'rows';
      /** The `seq` of the query that this responds to. */
      readonly seq: number;
      readonly revision: number;
      /** Why the rows may be stale. Empty if they are current. */
      readonly stale: string;
      /** The total number of rows. `matched` is how many pass the filter. */
      readonly total: number;
      readonly matched: number;
      /** Row counts by state, ignoring the filter. */
      readonly counts: Readonly<Record<string, number>>;
      /** The position of the first row in the sorted list. */
      readonly start: number;
      /** The position of the anchor row, or -1 if it is gone. Omitted if there is no anchor. */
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
