/** The message in which a cell tells what it uses. */
import { z } from 'zod';
import { hostMetricsSchema } from './usage-shapes.ts';

/** More containers fit on no host. */
const containersMax = 10_000;

/**
 * In tenths, because whole numbers are short. -1: unknown. A schema of numbers would take longer than all the rest of
 * the work with a message.
 */
const tenths = z.custom<readonly number[]>(
  (value) => Array.isArray(value) && value.length <= containersMax && value.every(Number.isInteger),
  'must be a list of integers',
);

/**
 * What the host and its containers use now. There is no answer. Only servers that say `figures` in their welcome get
 * it, because others disconnect.
 */
export const metricsMessageSchema = z.object({
  type: z.literal('figures'),
  /** `true`: these are all containers of the cell. `false`: only some were measured again. */
  isAll: z.boolean(),
  host: hostMetricsSchema.optional(),
  /**
   * Instance guids, and attempts at tasks. The lists below have the same order. Absent: the same as in the last message
   * about all containers on this connection.
   */
  of: z.array(z.string().max(200)).max(containersMax).optional(),
  /** 1,000 is one core. */
  cpu: tenths,
  memoryMb: tenths,
  /** Of the limit of the container. */
  memoryPercent: tenths,
});
export type MetricsMessage = Readonly<z.infer<typeof metricsMessageSchema>>;
export type NamedMetrics = Omit<MetricsMessage, 'of'> & { readonly of: string[] };
