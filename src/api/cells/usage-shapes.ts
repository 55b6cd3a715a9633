/** Recent container resource usage. Cells store it, and servers query them for it. */
import { z } from 'zod';

/** How often a cell measures all its containers. */
export const usageEveryMs = 15_000;
/** The number of samples kept per container, covering the last 15 minutes. */
export const usageValuesMax = 60;
/** The maximum number of containers in a response. */
export const usageRowsMax = 100;

/** Oldest first, with null for missing measurements. */
const values = z.array(z.number().nullable()).max(usageValuesMax);

const containerUsageSchema = z.object({
  /** `web/0`, or the name of a task. */
  name: z.string(),
  /** Instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** 100 is one core. Oldest first, with null for missing measurements. */
  cpuPercent: values,
  /** Excludes the page cache. Same length as `cpuPercent`. */
  memoryMb: values,
  /** Absent when there is no limit. */
  memoryLimitMb: z.number().optional(),
});

/** A cell's response to a `stats` request with `kept`. */
export const keptUsageSchema = z.object({
  everyMs: z.number(),
  /** The age of the newest values. Used instead of a timestamp because the host's clock may be wrong. */
  ageMs: z.number(),
  kept: z.array(containerUsageSchema).max(usageRowsMax),
});
export type KeptUsage = Readonly<z.infer<typeof keptUsageSchema>>;
export type ContainerUsage = KeptUsage['kept'][number];

/** Specify one of `guid`, `task` or `cell`. */
export const usageQuerySchema = z.object({
  /** Filters instances by service. */
  guid: z.string().optional(),
  /** Filters by instance index. */
  index: z.coerce.number().int().min(0).optional(),
  /** Filters by task. */
  task: z.string().optional(),
  /** Filters by host. */
  cell: z.string().optional(),
});
export type UsageQuery = z.infer<typeof usageQuerySchema>;

export const usageRowSchema = containerUsageSchema.extend({
  cell: z.string(),
  /** When the newest value was measured, in ms since 1970. */
  at: z.number(),
  /** The interval between samples. */
  everyMs: z.number(),
});
export type UsageRow = Readonly<z.infer<typeof usageRowSchema>>;

/** Current usage of a container, or the total for a service. */
export const containerMetricsSchema = z.object({
  /** 100 is one core. Null until measured. */
  cpuPercent: z.number().nullable(),
  /** Excludes the page cache. */
  memoryMb: z.number().nullable(),
  /** Memory usage as a percentage of the limit, or the highest across several containers. Null if there is no limit. */
  memoryLimitPercent: z.number().nullable(),
});
export type ContainerMetrics = Readonly<z.infer<typeof containerMetricsSchema>>;

const share = z.number().nullable();
/** Current host usage, from 0 to 100. Values are null until measured. */
export const hostMetricsSchema = z.object({
  /** Across all cores. */
  cpuPercent: share,
  memoryPercent: share,
  /** Usage of the fullest file system that stores containers, volumes or Skep's data. */
  diskPercent: share,
  /** The fullest file system. */
  fullestDisk: z.object({ mountPoint: z.string(), hasImages: z.boolean() }).optional(),
});
export type HostMetrics = Readonly<z.infer<typeof hostMetricsSchema>>;

/** Returns undefined if no part has any measurements. */
export function sumOf(parts: Iterable<ContainerMetrics | undefined>): ContainerMetrics | undefined {
  let [cpu, memory, fullest] = [-1, -1, -1];
  for (const part of parts) {
    if (part === undefined) continue;
    const { cpuPercent, memoryMb, memoryLimitPercent } = part;
    if (cpuPercent !== null) cpu = Math.max(0, cpu) + cpuPercent;
    if (memoryMb !== null) memory = Math.max(0, memory) + memoryMb;
    if (memoryLimitPercent !== null) fullest = Math.max(fullest, memoryLimitPercent);
  }
  if (cpu < 0 && memory < 0) return undefined;
  const known = (value: number): number | null => (value < 0 ? null : Math.round(value * 10) / 10);
  return { cpuPercent: known(cpu), memoryMb: known(memory), memoryLimitPercent: known(fullest) };
}

export const usageSchema = z.object({
  rows: z.array(usageRowSchema),
  /** Hosts that did not respond, and why. */
  problems: z.array(z.object({ cell: z.string(), reason: z.string() })),
});

/** Sorts by current CPU usage, then by memory usage, highest first. */
export function byWeight(a: ContainerUsage, b: ContainerUsage): number {
  const newest = (of: readonly (number | null)[]): number => of.at(-1) ?? 0;
  return (
    newest(b.cpuPercent) - newest(a.cpuPercent) ||
    newest(b.memoryMb) - newest(a.memoryMb) ||
    (a.name < b.name ? -1 : 1)
  );
}
