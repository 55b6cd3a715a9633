/** Autoscaling settings. They belong to the LRP instead of a definition, so changing them replaces no instances. */
import { z } from 'zod';
import { maxInstances } from './instance-name.ts';

const waitSchema = z
  .number()
  .int()
  .min(5_000, 'must be at least 5 seconds')
  .max(7 * 86_400_000, 'must be at most 7 days');

export const autoscaleSchema = z.strictObject({
  /** Minimum instance count. With 0, an idle service stops until the next request to one of its routes. */
  min: z.number().int().min(0).max(maxInstances),
  /** Maximum instance count. */
  max: z.number().int().min(1).max(maxInstances),
  /** Target requests per second per instance, measured on routes. */
  requests: z.number().int().min(1).max(1_000_000).optional(),
  /** Target CPU usage per instance. 100 is one core. */
  cpuPercent: z.number().int().min(1).max(102_400).optional(),
  /** Period of low load before scaling down, in ms. */
  downAfterMs: waitSchema.default(300_000),
  /** Idle period before scaling to zero when `min` is 0, in ms. */
  sleepAfterMs: waitSchema.default(900_000),
});
export type Autoscale = Readonly<z.infer<typeof autoscaleSchema>>;

export const autoscaledSchema = z.object({ at: z.number(), text: z.string() });

/** Scale up when the load exceeds this multiple of the current instances' target. */
export const upAbove = 1.1;
/** Scale down when the load is below this fraction of the remaining instances' target. The gap absorbs noise. */
export const downBelow = 0.8;

/** Clamps an instance count to the range allowed while the LRP is awake. */
export const withinRange = ({ min, max }: Autoscale, instances: number): number =>
  Math.min(max, Math.max(1, min, instances));
