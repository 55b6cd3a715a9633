/** Process metrics and the heap growth limit. */
import { readdir } from 'node:fs/promises';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import type { Metrics } from '../core/metrics.ts';

/** Sets when V8 collects the whole heap. With 250,000 instances, each collection takes a second or two. */
export function paceCollections(): void {
  // By default, V8 lets the heap grow to several times its live size. Each extra 10% of growth costs 40 MB.
  setFlagsFromString('--heap-growing-percent=55');
  // By default, V8 also collects after every 64 MB of buffers, which makes a large server relay data five times slower.
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

const youngGenerationLimitBytes = 16 * 1_024 * 1_024;

/**
 * V8 grows the young generation of any long-running process to 128 MiB. `--max-semi-space-size` only works at startup,
 * before we know whether the command is long-running, so this turns growth off at the limit instead.
 */
export function limitYoungGeneration(): void {
  let growthFactor = 2;
  new PerformanceObserver(() => {
    const bytes = getHeapSpaceStatistics().find((space) => space.space_name === 'new_space')?.space_size ?? 0;
    const wanted = bytes < youngGenerationLimitBytes ? 2 : 1;
    if (wanted !== growthFactor) setFlagsFromString(`--semi-space-growth-factor=${wanted}`);
    growthFactor = wanted;
  }).observe({ entryTypes: ['gc'] });
}

/** Registers process metrics, which are read only at scrape time. */
export function readProcess(metrics: Metrics, version: string): void {
  const startedAtSeconds = performance.timeOrigin / 1_000;
  metrics.read('process_cpu_seconds_total', () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000_000;
  });
  metrics.read('process_resident_memory_bytes', () => process.memoryUsage.rss());
  metrics.read('process_start_time_seconds', () => startedAtSeconds);
  metrics.read('process_open_fds', async () => (await readdir('/proc/self/fd')).length);
  metrics.read('nodejs_heap_size_used_bytes', () => process.memoryUsage().heapUsed);
  metrics.read('skep_build_info', () => [{ labels: { version, node: process.version }, value: 1 }]);
}
