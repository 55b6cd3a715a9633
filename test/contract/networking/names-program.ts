/**
 * Runs `HostNames` in a test's network namespace. It reads one JSON array per line, with the action name first, and
 * replies with one line.
 */
import { execFile } from 'node:child_process';
import { Resolver } from 'node:dns/promises';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout } from 'node:timers/promises';
import { promisify } from 'node:util';
import { type ListedService, listedServiceSchema } from '../../../src/api/networking/service-list.ts';
import { systemRng } from '../../../src/base/node/system-rng.ts';
import { HostNames } from '../../../src/router/dns/host-names.ts';
import { releaseNamePort } from '../../../src/router/kernel/name-ports.ts';
import { skippingClock, skipToUpdateCheck } from '../../kit/networking/skipping-clock.ts';
import { recordingLog } from '../../kit/recording-log.ts';

const [folder = '', steer = '', hostConf = ''] = process.argv.slice(2);
// Use the same umask as under systemd, so world-readable files need an explicit mode.
process.umask(0o027);
const range = '198.19.0.0/16';
const run = promisify(execFile);
const ending = new AbortController();
const { log, lines } = recordingLog();
const names = new HostNames({
  folder,
  steer,
  hostConf: hostConf || undefined,
  releasePort: (port) => releaseNamePort(port, ending),
  clock: skippingClock,
  log,
  rng: systemRng,
  signal: ending.signal,
});

const containers = {
  shop: { instanceGuid: 'shop', application: 'shop' },
  bank: { instanceGuid: 'bank', application: 'bank' },
  own: { instanceGuid: 'own', application: 'shop', resolver: { dns: ['192.0.2.53'] } },
};
const containerOf = (name: string) => containers[name as keyof typeof containers];

const pidOf = (which: string): number => Number(readFileSync(join(folder, 'dns', `${which}.pid`), 'utf8'));

/** Queries from this address go to the server of the view `shop`. */
const shopAddress = '127.0.0.7';

/** Updates the routing as the router does when a view's port changes. */
async function routeShop(): Promise<void> {
  const element = `{ ${shopAddress} : ${names.portOf(containers.shop, range)} }`;
  await run('nft', [`flush map ip skep name-ports; add element ip skep name-ports ${element}`]);
}

let isLoading = false;
let load: Promise<string[][]>;

/** Queries without retries until the load stops, and returns the distinct results. */
async function queryRepeatedly(server: string, name: string, from = '127.0.0.1'): Promise<string[]> {
  const results = new Set<string>();
  while (isLoading) {
    const resolver = new Resolver({ timeout: 5_000, tries: 1 });
    resolver.setLocalAddress(from);
    resolver.setServers([server]);
    results.add(await resolver.resolve4(name).then(String, String));
    await setTimeout(10);
  }
  return [...results];
}

const deeds: Readonly<Record<string, (...args: string[]) => Promise<unknown>>> = {
  serve: async (text = '') => {
    const services: ListedService[] = listedServiceSchema.array().parse(JSON.parse(text));
    await names.serve({ range, services, containers: Object.values(containers) });
    return names.troubles;
  },
  /** Queries one server, or `both`, on port 53 as containers do. */
  lookup: async (server = '', type = '', name = '') => {
    const resolver = new Resolver({ timeout: 1_000, tries: 2 });
    resolver.setServers(server === 'both' ? ['198.19.0.1', '198.19.0.2'] : [server]);
    return await resolver.resolve(name, type).catch((error: NodeJS.ErrnoException) => error.code);
  },
  /** Resolves a name through libc, with the generated resolv.conf instead of the host's. */
  getent: async (application = '', name = '') => {
    const conf = await names.resolvConf(containerOf(application), range);
    const script = 'mount --bind "$0" /etc/resolv.conf && getent ahostsv4 "$1"';
    const found = await run('unshare', ['-m', 'sh', '-c', script, conf, name]).catch(() => ({ stdout: '' }));
    return found.stdout.split(' ')[0];
  },
  /** Returns the DNS port for a container's view, either immediately (`now`) or once its server has settled. */
  port: async (name = '', when = '') => {
    if (when !== 'now') await names.settled(containerOf(name), range);
    return names.portOf(containerOf(name), range);
  },
  pid: async (which = '') => pidOf(which),
  kill: async (which = '') => process.kill(pidOf(which), 'SIGKILL'),
  skipToUpdateCheck: async () => skipToUpdateCheck(),
  startLoad: async () => {
    await routeShop();
    let routed = Promise.resolve();
    names.onPorts(() => void (routed = routed.then(routeShop)));
    isLoading = true;
    load = Promise.all([
      queryRepeatedly('198.19.0.1', 'db.shop.skep.internal'),
      queryRepeatedly('198.19.0.2', 'db.shop.skep.internal'),
      queryRepeatedly('198.19.0.1', 'db', shopAddress),
      queryRepeatedly('198.19.0.2', 'db.shop.skep.internal', shopAddress),
    ]);
  },
  stopLoad: () => {
    isLoading = false;
    return load;
  },
  troubles: async () => names.troubles,
  log: async () => lines.map(({ event, fields }) => `${event} ${JSON.stringify(fields)}`),
  leave: async () => {
    ending.abort();
    await names.done;
  },
};

for await (const line of createInterface({ input: process.stdin })) {
  const [deed = '', ...args] = JSON.parse(line) as string[];
  const answer = await deeds[deed]?.(...args);
  process.stdout.write(`${JSON.stringify(answer ?? null)}\n`);
  if (deed === 'leave') break;
}
