/**
 * Metrics about a host and its containers. A cell measures them only while somebody looks, and sends one sample in each
 * frame of a `stats` stream. Rates are since the last sample.
 */
import { z } from 'zod';

/** Time between two samples. */
export const statsIntervalMs = 2_000;

const rate = z.number().min(0);

export const hostSampleSchema = z.object({
  cores: z.number().int(),
  /** Of all cores together, 0 to 100. */
  cpuPercent: z.number(),
  load: z.tuple([z.number(), z.number(), z.number()]),
  memoryBytes: z.number(),
  /** Without caches that the kernel can free. */
  memoryUsedBytes: z.number(),
  swapUsedBytes: z.number(),
  rxBytesPerS: rate,
  txBytesPerS: rate,
  diskReadBytesPerS: rate,
  diskWriteBytesPerS: rate,
  /** Of the file system with the data of the container engine. */
  diskBytes: z.number(),
  diskUsedBytes: z.number(),
});
export type HostSample = Readonly<z.infer<typeof hostSampleSchema>>;

export const containerSampleSchema = z.object({
  /** `web/0`, or the name of a task. */
  name: z.string(),
  /** Instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** 100 is one core: 200 are two busy cores. */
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
  /** Only when the question was about the whole cell. */
  host: hostSampleSchema.optional(),
  containers: z.array(containerSampleSchema),
  /** What could not be measured, and why. '' when nothing is missing. */
  problem: z.string(),
});
export type StatsSample = Readonly<z.infer<typeof statsSampleSchema>>;
