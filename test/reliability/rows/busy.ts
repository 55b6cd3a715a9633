/** Scenario 50: heavily overloaded hosts are not mistaken for dead, and every command reports its outcome. */
import { loadavg } from 'node:os';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import { hosts } from '../hosts/cluster.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { clearAway } from '../hosts/operator.ts';
import { must, rig } from '../hosts/rig.ts';
import type { Row, RowDefinition } from '../row.ts';
import { firstUp, Shop, shopServices } from './application.ts';

const loops = 30;
/** Each order starts several processes. At five per second they pile up on these hosts, to a load above 100. */
const orderEveryMs = 3_000;
const busyMs = 5 * 60_000;

/** Returns the LRPs that had no ready instance at some revision after `from`, according to the store's history. */
function downSince(row: Row, guids: readonly string[], from: number): string[] {
  const ready = new Map(guids.map((guid) => [guid, new Set<string>()]));
  const down = new Set<string>();
  const { changes } = row.lab.store.history();
  for (const [at, { key, value, revision, seenAt }] of changes.entries()) {
    const keys = ready.get(/^\/skep\/v1\/actual\/([^/]+)\//.exec(key)?.[1] ?? '');
    const lrp = keys && value !== undefined ? (JSON.parse(value) as ActualLrp) : undefined;
    if (lrp?.state === 'RUNNING' && lrp.routable && lrp.retire === undefined) keys?.add(key);
    else keys?.delete(key);
    // One transaction moves a record from one key to another.
    if (seenAt < from || changes[at + 1]?.revision === revision) continue;
    for (const [guid, { size }] of ready) if (size === 0) down.add(guid);
  }
  return [...down];
}

/** Each command throws unless it exits with 0. */
async function operate(shop: Shop, site: string): Promise<void> {
  const { row } = shop;
  const until = Date.now() + busyMs;
  await shop.types(`skep update ${site} -e VERSION=two --healthy-for 2s --watch-for 5s --yes`);
  await shop.types(
    `sed -i 's/VERSION: one/VERSION: two/' compose.yaml; sed -i 's/access_log off;/& gzip on;/' nginx.conf; skep up --yes`,
  );
  const homes = await shop.hostsOf('db', 'redis');
  const drained = (await shop.hostsOf('web')).find((host) => !homes.includes(host));
  if (drained === undefined) throw new Error('each instance of web runs beside a database');
  await shop.types(`skep cell drain ${drained} --yes`);
  await shop.types(`skep cell undrain ${drained}`);
  for (let round = 0; Date.now() < until; round++) {
    await shop.types(`skep scale ${site} ${2 - (round % 2)} --yes`);
    await row.wait(5_000);
  }
  row.count('load at the end', Math.round(loadavg()[0] ?? 0), loops, true);
}

export const busyHosts: RowDefinition = {
  id: 50,
  name: 'busy-hosts',
  fault: 'An update, deployment and drain run with a load average above 30 for five minutes',
  outcome: 'Every command succeeds, and every service always has a ready instance',
  hasLoad: false,
  async play(row) {
    const shop = new Shop(row);
    const site = `${row.prefix}-site`;
    const guids = [site, ...Object.keys(shopServices).map((name) => shop.guidOf(name))];
    for (const guid of guids) row.replaced.add(guid);
    for (const image of ['nginx', 'postgres', 'redis']) await loadImage(image, hosts);
    await firstUp(shop);
    await shop.types(`skep run ${site} ${imageOf('nginx')} --pull never -p 80 --check tcp:80`);
    const from = Date.now();
    // The timeout stops the loops even if this process is killed.
    const loop = `for _ in $(seq ${loops / hosts.length}); do while :; do :; done & done; wait`;
    for (const host of hosts) await rig('spawn', host, 'busy', 'timeout', '20m', 'sh', '-c', loop);
    try {
      const { asked, failed } = await shop.serves('h1', () => operate(shop, site), orderEveryMs);
      row.say(`of ${asked} requests, ${failed.length} failed`);
    } finally {
      for (const host of hosts) await must(host, 'kill $(cat /run/busy.pid)');
    }
    await row.lab.store.caughtUp();
    const down = downSince(row, guids, from);
    row.holds('each service had a ready instance all the time', down.length === 0, down.join(' '));
    const { changes } = row.lab.store.history();
    const lost = changes.filter(
      ({ key, value, seenAt }) => seenAt >= from && key.endsWith('/presence') && !value,
    );
    row.count('leases of cells that ended', lost.length, 0);
    await shop.isWhole('after the load');
    await shop.types(`skep down ${row.prefix} --forget --yes`);
    await clearAway([site], [`${row.prefix}/db-data`, `${row.prefix}/redis-data`]);
  },
};
