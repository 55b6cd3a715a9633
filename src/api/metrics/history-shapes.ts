/** Metric history schemas. Cells store one row per minute, and servers query them by period. */
import { z } from 'zod';
import { cellIdSchema } from '../../model/ids.ts';

export const minuteMs = 60_000;
export const historyDays = 30;
export const pointsMax = 1_440;
export const seriesMax = 1_000;

/** Tasks count as instances. Their names have no index. */
export const seriesKinds = ['instance', 'host', 'volume', 'route'] as const;
export type SeriesKind = (typeof seriesKinds)[number];

/** `cpu` sorts routes by requests, and `memory` sorts volumes by size. */
const seriesOrders = ['cpu', 'memory', 'network', 'disk', 'name'] as const;
export type SeriesOrder = (typeof seriesOrders)[number];

const measure = z.number().optional();

/** Unmeasured values are omitted. */
const pointSchema = z.object({
  /** Start of the interval, in ms since 1970. */
  at: z.number(),
  /** Number of one-minute samples in this point. */
  minutes: z.number(),
  /** Mean CPU usage. 100 is one core for an instance, and all cores for a host. */
  cpuPercent: measure,
  /** The mean of the busiest minute. */
  cpuPeakPercent: measure,
  /** The highest reading, without the page cache. */
  memoryBytes: measure,
  /** The limit at that reading. For a host, all of its memory. */
  memoryLimitBytes: measure,
  rxBytesPerS: measure,
  txBytesPerS: measure,
  /** Disk reads and writes. Only recorded for hosts. */
  ioBytesPerS: measure,
  /** Crashes that lead to a restart. For a host, those of all its instances. */
  restarts: measure,
  /** The highest usage of the fullest file system. */
  diskPercent: measure,
  /** The largest size of a volume. */
  sizeBytes: measure,
  /** The number of requests, or of connections for a TCP route. */
  requests: measure,
  /** Requests that got status 5xx or found no instance. */
  errors: measure,
  /** Mean time to the start of the response. */
  latencyMs: measure,
});
export type Point = Readonly<z.infer<typeof pointSchema>>;
export type Measure = Exclude<keyof Point, 'at' | 'minutes'>;

const cellSeriesSchema = z.object({
  /** `web/0`, or the name of a task, a host, a volume or a route. */
  name: z.string(),
  /** Oldest first. Intervals without data are omitted. */
  points: z.array(pointSchema).max(pointsMax),
});
export type CellSeries = Readonly<z.infer<typeof cellSeriesSchema>>;

const time = z.number().int().min(0).max(Date.UTC(9999, 0));

/** A server's history request to a cell. The period is aligned to whole minutes, and `until` is exclusive. */
export const historyAskSchema = z.object({
  of: z.enum(seriesKinds),
  name: z.string().optional(),
  since: time,
  until: time,
  stepMs: z.number().int().min(minuteMs),
  sort: z.enum(seriesOrders),
  limit: z.number().int().min(1).max(seriesMax),
});
export type HistoryAsk = Readonly<z.infer<typeof historyAskSchema>>;

export const cellHistorySchema = z.object({
  series: z.array(cellSeriesSchema).max(seriesMax),
  more: z.number(),
  /** The current time by the host's clock. */
  now: z.number(),
  /** Gaps in the host's data for the period, with reasons. */
  gaps: z.array(z.string().max(1_000)).max(10),
});
export type CellHistory = Readonly<z.infer<typeof cellHistorySchema>>;

export const historyQuerySchema = z.object({
  /** Resource type to query. */
  kind: z.enum(seriesKinds),
  /** Resource name. A service name includes its instances. Defaults to all. */
  name: z.string().min(1).max(1_000).optional(),
  /** Filters by the host that recorded the metrics. */
  cell: cellIdSchema.optional(),
  /** Start time in Unix milliseconds. Defaults to `minutes` before `until`. */
  since: z.coerce.number().pipe(time).optional(),
  /** End time in Unix milliseconds. Defaults to now. */
  until: z.coerce.number().pipe(time).optional(),
  /** Length of the time range if `since` is omitted. */
  minutes: z.coerce.number().int().min(1).max(527_040).default(60),
  /** Maximum number of points per series. */
  points: z.coerce.number().int().min(1).max(pointsMax).default(60),
  /** Interval between points, overriding `points`. Up to 1,440 intervals are allowed. */
  stepMinutes: z.coerce.number().int().min(1).max(527_040).optional(),
  /** Sort order. */
  sort: z.enum(seriesOrders).default('cpu'),
  /** Maximum number of series. */
  limit: z.coerce.number().int().min(1).max(seriesMax).default(100),
});
export type HistoryQuery = z.infer<typeof historyQuerySchema>;

export const seriesSchema = cellSeriesSchema.extend({
  /** The hosts that have data for this series in the period. */
  cells: z.array(z.string()),
  /** The whole period aggregated into one point. */
  total: pointSchema,
});
export type Series = Readonly<z.infer<typeof seriesSchema>>;

const missingSchema = z.object({
  cell: z.string(),
  /**
   * `away`, `older`, `silent`, `lost` (offline during the period), `clock` (timestamps may be wrong) or `gap` (data is
   * missing).
   */
  code: z.string(),
  /** A complete sentence that includes the host name. */
  text: z.string(),
});
export type Missing = Readonly<z.infer<typeof missingSchema>>;

const markSchema = z.object({
  at: z.number(),
  /** `update`, `crash` or `lost`. */
  kind: z.string(),
  text: z.string(),
});
export type Mark = Readonly<z.infer<typeof markSchema>>;

export const historySchema = z.object({
  /** True if an instance query named a host, so the series is for that host. */
  isHost: z.boolean().optional(),
  since: z.number(),
  /** Exclusive end of the period. */
  until: z.number(),
  /** Interval between points. */
  stepMs: z.number(),
  /** The series, ordered by `sort`. */
  series: z.array(seriesSchema),
  /** Number of series omitted because of `limit`. */
  more: z.number(),
  missing: z.array(missingSchema),
  /** Only for queries with a name. Oldest first, with at most one of each kind per interval. */
  marks: z.array(markSchema),
});
export type MetricHistory = Readonly<z.infer<typeof historySchema>>;
