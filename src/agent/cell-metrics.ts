/** The metrics of a cell, and of its calls to the container engine. */

import type { Clock } from '../base/clock.ts';
import type { Metrics } from '../base/core/metrics.ts';
import {
  type Resources,
  reservedDiskMb,
  reservedMb,
  subtractResources,
  withOverhead,
} from '../model/resources.ts';
import { isOpenTask } from '../model/task.ts';
import type { Cell } from './cell.ts';
import type { Runtime } from './runtime.ts';

// Wraps the container engine to measure its calls.

interface MeteredOptions {
  readonly runtime: Runtime;
  readonly metrics: Metrics;
  readonly clock: Clock;
}

/** The metric label for each timed call. Streams are not timed, because their duration is meaningless. */
const timedCalls: ReadonlyMap<PropertyKey, string> = new Map<keyof Runtime, string>([
  ['info', 'info'],
  ['list', 'list'],
  ['inspect', 'inspect'],
  ['ensureImage', 'pull'],
  ['create', 'create'],
  ['start', 'start'],
  ['stop', 'stop'],
  ['remove', 'remove'],
]);

type AnyMethod = (...args: readonly unknown[]) => unknown;

/** Behaves like the engine itself. Errors pass through unchanged. */
export function meteredRuntime({ runtime, metrics, clock }: MeteredOptions): Runtime {
  return new Proxy(runtime, {
    get(target, name) {
      const member: unknown = Reflect.get(target, name);
      if (typeof member !== 'function') return member;
      const call = timedCalls.get(name);
      const method = member.bind(target) as AnyMethod;
      return call === undefined
        ? method
        : (...args: unknown[]) => timed(call, async () => await method(...args));
    },
  });

  async function timed<T>(call: string, work: () => Promise<T>): Promise<T> {
    const startedAt = clock.monotonic();
    try {
      return await work();
    } catch (error) {
      metrics.count('skep_cell_engine_failures_total', { call });
      throw error;
    } finally {
      const seconds = Math.max(0, clock.monotonic() - startedAt) / 1_000;
      metrics.observe('skep_cell_engine_call_duration_seconds', { call }, seconds);
    }
  }
}

export function readCell(metrics: Metrics, cell: Cell): void {
  metrics.read('skep_cell_instances', () => {
    const { instanceStates } = cell.status();
    return Object.entries(instanceStates).map(([state, value]) => ({ labels: { state }, value }));
  });
  readCapacity(metrics, cell);
  metrics.read('skep_cell_tasks', () => cell.status().tasks);
  metrics.read('skep_cell_engine_up', () => (cell.status().engine.ok ? 1 : 0));
  metrics.read('skep_cell_registered', () => (cell.status().registered ? 1 : 0));
  metrics.read('skep_cell_sessions', () => {
    const { links } = cell.status();
    const live = links.filter((link) => link.live).length;
    return [
      { labels: { state: 'live' }, value: live },
      { labels: { state: 'lost' }, value: links.length - live },
    ];
  });
}

const byResource = (resources: Resources | undefined) =>
  resources && [
    { labels: { resource: 'memory_bytes' }, value: resources.memoryMb * 2 ** 20 },
    { labels: { resource: 'disk_bytes' }, value: resources.diskMb * 2 ** 20 },
    { labels: { resource: 'containers' }, value: resources.containers },
  ];

function readCapacity(metrics: Metrics, cell: Cell): void {
  metrics.read('skep_cell_capacity', () => byResource(cell.work().presence?.capacity));
  metrics.read('skep_cell_capacity_remaining', () => {
    const { presence, assigned } = cell.work();
    if (presence === undefined) return undefined;
    const work = [
      ...[...assigned.lrps.values()].map(({ desired }) => desired),
      ...[...assigned.tasks.values()].filter((task) => isOpenTask(task) && task.inside === undefined),
    ];
    const needs = work.map((one) => {
      const need = { memoryMb: reservedMb(one), diskMb: reservedDiskMb(one), containers: 1 };
      return withOverhead(need, presence.overheadMemoryMb ?? 0);
    });
    return byResource(needs.reduce((left, need) => subtractResources(left, need), presence.capacity));
  });
}
