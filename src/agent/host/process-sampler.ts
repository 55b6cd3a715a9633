/** Finds the busiest processes by comparing two readings of /proc. */
import { readdir, readFile } from 'node:fs/promises';
import { setImmediate as nextTurn } from 'node:timers/promises';
import type { HostProcess } from '../../api/cells/host-inspection.ts';
import type { Clock } from '../../base/clock.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { EngineUsage, HostInspector } from '../host.ts';
import { readKernelFile } from './container-meter.ts';

/** How many processes are listed by CPU, and how many by memory. */
export const busiestCount = 30;
const processesMax = 20_000;
const batchSize = 100;
const sampleMs = 500;
/** Generous, because the list matters most on an overloaded host. */
const deadlineMs = 15_000;
const commandMaxLength = 300;
/** Linux reports CPU time in hundredths of a second. */
const tickMs = 10;

/** Reads one of a process's /proc files. Returns '' if the process has exited. */
function readProcessFile(pid: number, name: string): string {
  try {
    return readKernelFile(`/proc/${pid}/${name}`);
  } catch {
    return '';
  }
}

async function readProcesses(clock: Clock) {
  const pids = (await readdir('/proc')).map(Number).filter(Number.isInteger).slice(0, processesMax);
  const readings = new Map<number, { name: string; cpuMs: number; pages: number; at: number }>();

  for (const [index, pid] of pids.entries()) {
    if (index % batchSize === 0) await nextTurn();
    // The name can contain spaces and parentheses.
    const [, name, rest = ''] = /^\d+ \((.*)\) (.*)$/s.exec(readProcessFile(pid, 'stat')) ?? [];
    if (name === undefined) continue;

    const { 11: user, 12: system, 21: pages } = rest.split(' ');
    readings.set(pid, {
      name,
      cpuMs: (Number(user) + Number(system)) * tickMs,
      pages: Number(pages),
      at: clock.monotonic(),
    });
  }
  return readings;
}

async function findBusiest(clock: Clock, signal: AbortSignal) {
  const before = await readProcesses(clock);
  await clock.sleep(sampleMs, signal);

  const all = [...(await readProcesses(clock))].map(([pid, { name, cpuMs, pages, at }]) => {
    const earlier = before.get(pid) ?? { cpuMs: 0, at: at - sampleMs };
    return { pid, name, pages, cpuPercent: Math.max(0, (100 * (cpuMs - earlier.cpuMs)) / (at - earlier.at)) };
  });
  const byMemory = all.toSorted((a, b) => b.pages - a.pages);
  const byCpu = byMemory.toSorted((a, b) => b.cpuPercent - a.cpuPercent);
  return new Set([...byCpu.slice(0, busiestCount), ...byMemory.slice(0, busiestCount)]);
}

interface Sampled {
  readonly row: HostProcess;
  readonly line: string;
  readonly owner: string | undefined;
}

/** Masks before it truncates, since a truncated secret would not be recognised. */
export function withCommand(
  { row, line, owner }: Sampled,
  mask: (owner: string, text: string) => string,
): HostProcess {
  const masked = owner === undefined ? line : mask(owner, line);
  return {
    ...row,
    command: masked
      .slice(0, commandMaxLength)
      .replace(/[\0\s]+/g, ' ')
      .trim(),
  };
}

export function processSampler(
  engine: Pick<EngineUsage, 'containers'>,
  clock: Clock,
  signal: AbortSignal,
): HostInspector['processes'] {
  let sampling: Promise<Sampled[]> | undefined;

  async function sample(): Promise<Sampled[]> {
    const [busiest, containers] = await Promise.all([
      findBusiest(clock, signal),
      engine.containers().catch(() => undefined),
    ]);
    const rows: Sampled[] = [];

    for (const { pid, name, cpuPercent } of busiest) {
      const id = readProcessFile(pid, 'cgroup')
        .match(/[0-9a-f]{64}/g)
        ?.at(-1);
      const residentKb = Number(/^VmRSS:\s+(\d+)/m.exec(readProcessFile(pid, 'status'))?.[1] ?? 0);
      // This read can block on a stuck process, so it stays off the main thread.
      const line = await readFile(`/proc/${pid}/cmdline`, 'utf8').catch(() => '');
      const known = id === undefined ? undefined : containers?.get(id);
      const container = known?.name ?? id?.slice(0, 12);
      const row = { pid, name, cpuPercent, memoryBytes: residentKb * 1_024, container };
      // The secrets of an unidentified container cannot be masked.
      rows.push({ row, owner: known?.owner, line: id !== undefined && known === undefined ? '' : line });
    }
    return rows;
  }

  return async (mask) => {
    sampling ??= sample().finally(() => (sampling = undefined));
    const shared = sampling;
    const timeout = () => new SkepError('Unavailable', 'timed out reading /proc');
    const rows = await withDeadline(clock, deadlineMs, signal, timeout, () => shared);
    return rows.map((one) => (mask ? withCommand(one, mask) : one.row));
  };
}
