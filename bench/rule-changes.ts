/**
 * Measures the CPU time of the router and nft for one change, from the server's message until the rules are applied,
 * with 5,000 services of 3 instances each. route.bench.ts runs it in the rig client's network namespace, which has its
 * own ruleset.
 */
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { ListedService, ServicesMessage } from '../src/api/networking/service-list.ts';
import { silentLog } from '../src/base/log.ts';
import { systemClock } from '../src/base/node/system-clock.ts';
import { systemRng } from '../src/base/node/system-rng.ts';
import type { CellId } from '../src/model/ids.ts';
import { linuxKernel } from '../src/router/kernel/linux-kernel.ts';
import { keepServiceList } from '../src/router/list.ts';
import type { Router } from '../src/router/ports.ts';
import { startRouter } from '../src/router/router.ts';
import { listedInstance, listedService, RouterWorld } from '../test/kit/networking/router-world.ts';
import { eventually } from '../test/kit/wait.ts';

const services = 5_000;
const cells = 100;
const range = '198.19.0.0/16';
const tickMs = 10;

export async function changeCpuMs(address: string, changes: number): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-rules-'));
  const end = new AbortController();
  const common = { clock: systemClock, rng: systemRng, log: silentLog, signal: end.signal };
  const script = fileURLToPath(new URL('../packaging/network.sh', import.meta.url));
  const router = startRouter({
    ...common,
    ...new RouterWorld().parts,
    list: keepServiceList({
      ...common,
      memory: { read: () => undefined, write: () => Promise.resolve() },
    }),
    cellId: 'cell-0' as CellId,
    address,
    kernel: linuxKernel({ folder, script, unit: undefined, clock: systemClock, log: silentLog }),
    holder: {
      held: () => Promise.resolve([]),
      hold: () => Promise.resolve(),
      release: () => Promise.resolve(),
    },
  });
  try {
    router.holds([]);
    const listed = Array.from({ length: cells }, (_, at) => ({
      cell: `cell-${at}` as CellId,
      address: `10.1.0.${at + 1}`,
    }));
    const all = Array.from({ length: services }, (_, at) => service(at, 3));
    await follow(router, { ...message(1, all), full: true, cells: listed });
    // Warm up, to exclude one-time startup costs.
    await follow(router, message(2, [service(0, 2)]));
    const before = cpuMs();
    for (let turn = 0; turn < changes; turn++) {
      await follow(router, message(3 + turn, [service(turn + 1, 2)]));
    }
    return (cpuMs() - before) / changes;
  } finally {
    end.abort();
    await router.done;
    rmSync(folder, { recursive: true, force: true });
  }
}

const message = (revision: number, changed: readonly ListedService[]): ServicesMessage => ({
  type: 'services',
  revision,
  full: false,
  last: true,
  range,
  services: [...changed],
  gone: [],
});

function service(at: number, instances: number): ListedService {
  const all = Array.from({ length: instances }, (_, index) =>
    listedInstance(index, `cell-${(at + index * 7) % cells}`, { instanceGuid: `web-${at}-${index}` }),
  );
  const address = `198.19.${1 + Math.floor(at / 250)}.${(at % 250) + 1}`;
  return listedService(all, { guid: `web-${at}`, address });
}

async function follow(router: Router, next: ServicesMessage): Promise<void> {
  router.take('server', next);
  await eventually(`revision ${next.revision} is in force`, async () => {
    if (router.routing.revision !== next.revision) throw new Error(`${router.routing.revision} is`);
  });
}

/** Returns the CPU time of this process and its children, including those that have exited. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage();
  const children = readdirSync('/proc').flatMap((name) => {
    const fields = /^\d+$/.test(name) ? statOf(name) : [];
    return fields[1] === String(process.pid) ? [sumOf(fields.slice(11, 15))] : [];
  });
  const ended = sumOf(statOf('self').slice(13, 15));
  return (user + system) / 1_000 + (sumOf(children.map(String)) + ended) * tickMs;
}

/** Returns the fields of /proc/PID/stat, starting at the state. Empty if the process has exited. */
function statOf(pid: string): string[] {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'utf8');
    return text.slice(text.lastIndexOf(')') + 2).split(' ');
  } catch {
    return [];
  }
}

const sumOf = (values: readonly string[]): number => values.reduce((sum, value) => sum + Number(value), 0);
