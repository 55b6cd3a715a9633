/** Measures this process, and gives its unused memory back to the host. */
import { readdir } from 'node:fs/promises';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import type { Metrics } from '../core/metrics.ts';

export interface ProcessMemory {
  residentBytes(): number;
  /** The objects of JavaScript that a collection must look at. Young ones do not count: most are garbage. */
  heapBytes(): number;
  /** Processor time of all threads since the process started. */
  usedMs(): number;
  /**
   * Collects garbage and gives empty pages back. V8 keeps them while the process is idle: after the start they are a
   * quarter of an agent. For 40 MB this took 0.1 s to 0.25 s, in which nothing else ran.
   */
  release(): void;
}

export const processMemory: ProcessMemory = {
  residentBytes: () => process.memoryUsage.rss(),
  heapBytes: () =>
    getHeapSpaceStatistics()
      .filter(({ space_name }) => !space_name.startsWith('new_'))
      .reduce((sum, { space_used_size }) => sum + space_used_size, 0),
  usedMs: () => {
    const { user, system } = process.cpuUsage();
    return (user + system) / 1_000;
  },
  release: () => {
    // V8 offers this function, with an option that keeps no page. It needs no flag at the start.
    setFlagsFromString('--expose-gc');
    const collect = runInNewContext('gc') as (how: object) => void;
    // Most compiled code ran only at the start. V8 drops all code, and compiles a function again at its next call.
    setFlagsFromString('--stress-flush-code --flush-baseline-code');
    collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
    setFlagsFromString('--no-stress-flush-code');
    // The second round gives back the pages that the first one has emptied.
    collect({ type: 'major', execution: 'sync', flavor: 'last-resort' });
  },
};

/** Switches V8's three compilers for machine code on or off. They cost memory once they have run. */
export function setOptimizing(isOn: boolean): void {
  setFlagsFromString(isOn ? '--sparkplug --maglev --turbofan' : '--no-sparkplug --no-maglev --no-turbofan');
}

/** Sets when V8 collects the whole heap. With 250,000 instances, each collection takes a second or two. */
export function paceCollections(): void {
  // By itself V8 lets a heap grow to several times what it holds. 10 % more growth costs 40 MB.
  setFlagsFromString('--heap-growing-percent=55');
  // By itself V8 also collects after each 64 MB of buffers. A large server then passes on data five times slower.
  setFlagsFromString('--external-memory-accounted-in-global-limit');
}

/** Metrics of this process, read only when Prometheus asks. */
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
