/** What containers have used in the last minutes. Cells keep it, and servers ask for it. */
import { z } from 'zod';

/** How often a cell measures all its containers. */
export const usageEveryMs = 15_000;
/** How many values a cell keeps of each container: the last 15 minutes. */
export const usageValuesMax = 60;
/** The most containers in one answer. */
export const usageRowsMax = 100;

/** The oldest value first. Null: nobody measured it. */
const values = z.array(z.number().nullable()).max(usageValuesMax);

const containerUsageSchema = z.object({
  /** `web/0`, or the name of a task. */
  name: z.string(),
  /** Instance guid, or the attempt of a task. */
  instanceGuid: z.string(),
  /** 100 is one core. The oldest value first. Null: not measured. */
  cpuPercent: values,
  /** Without the page cache. As many values as `cpuPercent`. */
  memoryMb: values,
  /** Absent when there is no limit. */
  memoryLimitMb: z.number().optional(),
});

/** The answer of a cell to a `stats` request with `kept`. */
export const keptUsageSchema = z.object({
  everyMs: z.number(),
  /** How old the newest values are. The clock of a cell may be wrong, so it sends no time of day. */
  ageMs: z.number(),
  kept: z.array(containerUsageSchema).max(usageRowsMax),
});
export type KeptUsage = Readonly<z.infer<typeof keptUsageSchema>>;
export type ContainerUsage = KeptUsage['kept'][number];

/** One of `guid`, `task` and `cell`. */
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
  /** Time between two values. */
  everyMs: z.number(),
});
export type UsageRow = Readonly<z.infer<typeof usageRowSchema>>;

/** What a container uses now, or all containers of an LRP together. */
export const containerMetricsSchema = z.object({
  /** 100 is one core. Null: not measured yet. */
  cpuPercent: z.number().nullable(),
  /** Without the page cache. */
  memoryMb: z.number().nullable(),
  /** Of its own limit. Of several containers, the fullest one. Null: there is no limit. */
  memoryLimitPercent: z.number().nullable(),
});
export type ContainerMetrics = Readonly<z.infer<typeof containerMetricsSchema>>;

const share = z.number().nullable();
/** What a whole host uses now, 0 to 100. Null: not measured yet. */
export const hostMetricsSchema = z.object({
  /** Of all cores together. */
  cpuPercent: share,
  memoryPercent: share,
  /** Of the fullest file system that stores containers, volumes or Skep's data. */
  diskPercent: share,
  /** That file system. Absent for older agents, which measure only the one with the containers and images. */
  fullestDisk: z.object({ mountPoint: z.string(), hasImages: z.boolean() }).optional(),
});
export type HostMetrics = Readonly<z.infer<typeof hostMetricsSchema>>;

/** Undefined when nothing is known of any part. */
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
  /** Cells that did not answer, and why. */
  problems: z.array(z.object({ cell: z.string(), reason: z.string() })),
});

/** The order of rows: who needs the most CPU now comes first, then who needs the most memory. */
export function byWeight(a: ContainerUsage, b: ContainerUsage): number {
  const newest = (of: readonly (number | null)[]): number => of.at(-1) ?? 0;
  return (
    newest(b.cpuPercent) - newest(a.cpuPercent) ||
    newest(b.memoryMb) - newest(a.memoryMb) ||
    (a.name < b.name ? -1 : 1)
  );
}
