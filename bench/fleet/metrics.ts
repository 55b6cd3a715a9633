/**
 * Measures the server's cost of instance metrics: its CPU time while the cells report them, minus its CPU time while
 * they do not. Used by bench/fleet.bench.ts.
 */
import { readFileSync } from 'node:fs';
import { usageEveryMs } from '../../src/api/cells/usage-shapes.ts';
import type { ViewQuery } from '../../src/api/views/view-shapes.ts';
import { systemClock } from '../../src/base/node/system-clock.ts';
import type { Client } from '../../src/client/client.ts';
import { defaults } from '../../src/model/defaults.ts';
import { within } from '../../test/kit/wait.ts';
import { fullUnits } from '../mix.ts';
import { type BenchOptions, type Measurements, median } from '../report.ts';
import type { Fleet } from './child.ts';

/** Excludes the cells' first reports and the initial load of a view. */
const settleMs = 3_000;
const quietDeadlineMs = 600_000;
/** Rounds with and without metrics alternate, because the server also has other work. */
const rounds = 3;

interface Measuring {
  readonly fleet: Fleet;
  readonly client: Client;
  /** The server's process ID. */
  readonly pid: number;
  readonly units: number;
  /** The revision of the last change. */
  readonly changedAt: number;
  readonly options: BenchOptions;
}

/** Smaller fleets report more often, so that the server gets as many reports a second as from 1,250 cells. */
export async function metricsCost(measuring: Measuring): Promise<Measurements> {
  const { fleet, client, pid, units, changedAt, options } = measuring;
  const everyMs = (usageEveryMs * units) / fullUnits;
  // Each measurement must contain one sweep of the brain.
  const overMs = options.quick ? 5_000 : defaults.convergeSweepMs;
  const cpuPercent = async (): Promise<number> => {
    await pause(settleMs);
    const before = cpuMs(pid);
    await pause(overMs);
    return (100 * (cpuMs(pid) - before)) / overMs;
  };
  await untilQuiet(client, changedAt);
  const used: Record<'silent' | 'reported' | 'seen', number[]> = { silent: [], reported: [], seen: [] };
  for (let round = 0; round < rounds; round++) {
    fleet.order({ kind: 'figures', everyMs: undefined });
    used.silent.push(await cpuPercent());
    fleet.order({ kind: 'figures', everyMs });
    used.reported.push(await cpuPercent());
  }
  for (let round = 0; round < rounds; round++) used.seen.push(await whileSeen(client, cpuPercent));
  fleet.order({ kind: 'figures', everyMs: undefined });
  options.say(`CPU of the server, in percent of a core: ${JSON.stringify(used)}`);
  const silent = median(used.silent);
  return {
    figures_cpu_percent: median(used.reported) - silent,
    seen_cpu_percent: median(used.seen) - silent,
  };
}

/** After a change, the server spends minutes computing the cluster's fault tolerance. Wait for that to finish. */
async function untilQuiet(client: Client, changedAt: number): Promise<void> {
  await within(quietDeadlineMs, 'the server comes to rest', async () => {
    await pause(settleMs);
    const { survives } = await client.call('status', {}, { signal: AbortSignal.timeout(60_000) });
    if ((survives?.revision ?? 0) < changedAt)
      throw new Error('it still works out which losses are survived');
  });
}

/** Two open terminals: the default LRP list, and all instances sorted by CPU. */
const looks: readonly ViewQuery[] = [
  { kind: 'lrps', sort: { column: 'health', descending: false }, window: { start: 0, count: 120 } },
  { kind: 'instances', sort: { column: 'cpu', descending: true }, window: { start: 0, count: 120 } },
];

async function whileSeen<T>(client: Client, work: () => Promise<T>): Promise<T> {
  const end = new AbortController();
  const reading = looks.map(async (query) => {
    const { messages } = await client.view(query, { signal: end.signal });
    for await (const _message of messages) continue;
  });
  try {
    return await work();
  } finally {
    end.abort();
    await Promise.all(reading);
  }
}

const pause = (ms: number): Promise<void> => systemClock.sleep(ms, AbortSignal.timeout(2 * ms));

function cpuMs(pid: number): number {
  // Fields after the command's name, which may hold spaces; ticks are hundredths of a second on Linux.
  const fields = readFileSync(`/proc/${pid}/stat`, 'utf8')
    .replace(/^.*\) /, '')
    .split(' ');
  return (Number(fields[11]) + Number(fields[12])) * 10;
}
