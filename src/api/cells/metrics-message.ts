/** The message in which a cell reports its resource usage. */
import { z } from 'zod';
import { hostMetricsSchema } from './usage-shapes.ts';

/** No host can run more containers than this. */
const containersMax = 10_000;

/**
 * Values in tenths, because integers serialize compactly, or -1 if unknown. A regular number schema would cost more
 * than all other processing of the message.
 */
const tenths = z.custom<readonly number[]>(
  (value) => Array.isArray(value) && value.length <= containersMax && value.every(Number.isInteger),
  'must be a list of integers',
);

/**
 * Current usage of the host and its containers. Has no response. Sent only to servers that advertise `figures` in their
 * welcome, because others would disconnect.
 */
export const metricsMessageSchema = z.object({
  type: z.literal('figures'),
  /** True if the message covers all of the cell's containers, and false for a partial update. */
  isAll: z.boolean(),
  host: hostMetricsSchema.optional(),
  /**
   * Instance GUIDs and task attempts, in the same order as the lists below. If omitted, unchanged from the last full
   * message on this connection.
   */
  of: z.array(z.string().max(200)).max(containersMax).optional(),
  /** CPU usage, where 1,000 is one core. */
  cpu: tenths,
  memoryMb: tenths,
  /** Relative to the container's memory limit. */
  memoryPercent: tenths,
});
export type MetricsMessage = Readonly<z.infer<typeof metricsMessageSchema>>;
export type NamedMetrics = Omit<MetricsMessage, 'of'> & { readonly of: string[] };
