/**
 * Host and container metrics. A cell measures them only while a client is watching, and sends one sample per frame of a
 * `stats` stream. Rates cover the time since the previous sample.
 */
import { z } from 'zod';

/** Time between two samples. */
export const statsIntervalMs = 2_000;

const rate = z.number().min(0);

export const hostSampleSchema = z.object({
  cores: z.number().int(),
  /** Across all cores, from 0 to 100. */
  cpuPercent: z.number(),
  load: z.tuple([z.number(), z.number(), z.number()]),
  memoryBytes: z.number(),
  /** Excludes caches that the kernel can reclaim. */
  memoryUsedBytes: z.number(),
  swapUsedBytes: z.number(),
  rxBytesPerS: rate,
  txBytesPerS: rate,
  diskReadBytesPerS: rate,
  diskWriteBytesPerS: rate,
  /** Size of the file system that holds the container engine's data. */
  diskBytes: z.number(),
  diskUsedBytes: z.number(),
});
export type HostSample = Readonly<z.infer<typeof hostSampleSchema>>;

export const containerSampleSchema = z.object({
  /** `web/0`, or the name of a task. */
  name: z.string(),
  /** Instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** 100 is one core, so 200 means two busy cores. */
  cpuPercent: z.number(),
  memoryBytes: z.number(),
  /** Absent when there is no limit. */
  memoryLimitBytes: z.number().optional(),
  rxBytesPerS: rate,
  txBytesPerS: rate,
  diskReadBytesPerS: rate,
  diskWriteBytesPerS: rate,
  pids: z.number().int(),
});
export type ContainerSample = Readonly<z.infer<typeof containerSampleSchema>>;

export const statsSampleSchema = z.object({
  at: z.number(),
  cellId: z.string(),
  /** Included only in requests for the whole host. */
  host: hostSampleSchema.optional(),
  containers: z.array(containerSampleSchema),
  /** Describes any statistics that could not be measured. Empty if all were. */
  problem: z.string(),
});
export type StatsSample = Readonly<z.infer<typeof statsSampleSchema>>;
