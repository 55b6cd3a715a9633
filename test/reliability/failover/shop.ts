/** Three bare hosts that run a web application with MariaDB, Redis, SQLite and uploads, and clients that keep a ledger. */
import type { VolumeView } from '../../../src/api/volumes/volume-routes.ts';
import { eventually } from '../../kit/wait.ts';
import { loadImage } from '../hosts/images.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { enableFirewall } from '../rented/hosts.ts';
import { hosts, makeHosts } from '../upkeep/world.ts';

export const maxLossMs = 180_000;

/** Each store has a volume of the same name. */
const readers = {
  uploads: 'shop_web -- ls /uploads',
  sqlite: "shop_notes -- sqlite3 -cmd '.timeout 9000' /sqlite/db 'SELECT id FROM t'",
  mariadb: "shop_db -- mariadb -Ne 'SELECT id FROM shop.t'",
  redis: 'shop_cache -- redis-cli LRANGE ids 0 -1',
};
export type Store = keyof typeof readers;
export const stores = Object.keys(readers) as Store[];

export async function installCluster(notes: Notes, network: 'mesh' | 'ufw'): Promise<void> {
  await makeHosts(hosts.length);
  if (network === 'ufw') await Promise.all(hosts.map((host) => enableFirewall(host, 'ufw')));
  await type(notes, `skep host add root@h1 root@h2 root@h3 --yes ${network === 'mesh' ? '--mesh' : ''}`);
  for (const name of ['mariadb', 'redis', 'sqlite']) await loadImage(name, hosts);
}

export async function deployShop(notes: Notes): Promise<void> {
  await type(notes, `cp -r ${import.meta.dirname}/shop/. . && skep up --yes`);
  await eventually('MariaDB starts', () =>
    must(laptop, "skep exec shop_db -- mariadb -e 'CREATE DATABASE shop; CREATE TABLE shop.t (id TEXT)'"),
  );

  // The clients keep using every host, including one that is cut off from the others.
  await must(laptop, 'touch ledger');
  for (const host of hosts)
    for (const port of [8080, 8081])
      await rig('spawn', laptop, `${host}-${port}`, '/root/client.sh', `${addressOf(host)}:${port}`);
  await waitUntilProtected();
}

export const listVolumes = async (host = 'h1'): Promise<VolumeView[]> =>
  JSON.parse(await must(host, 'skep volumes -o json')) as VolumeView[];

/** Each check starts a CLI or a shell, so the hosts get a rest in between. */
export const poll = <T>(what: string, check: () => Promise<T>): Promise<T> =>
  eventually(what, () => must(laptop, 'sleep 5').then(check));

export const waitUntilProtected = (): Promise<VolumeView[]> =>
  poll('every volume is protected', async () => {
    const volumes = await listVolumes();
    const unprotected = volumes.filter(({ failsOverTo }) => failsOverTo === undefined);
    if (unprotected.length > 0) throw new Error(JSON.stringify(unprotected.map(({ problems }) => problems)));
    return volumes;
  });

async function confirmedWrites(store: Store, since: number): Promise<{ id: string; at: number }[]> {
  const lines = (await must(laptop, 'cat ledger')).split('\n').map((line) => line.split(' '));
  return lines.flatMap(([name, id = '', at]) =>
    name === store && Number(at) >= since ? { id, at: Number(at) } : [],
  );
}

/** Returns the time of the first confirmed write after `since`. */
export const waitForWrite = (store: Store, since: number): Promise<number> =>
  poll(`${store} confirms a write`, async () => {
    const [first] = await confirmedWrites(store, since);
    if (first === undefined) throw new Error('none yet');
    return first.at;
  });

/** Splits the confirmed writes into those that the store still has, and those that it has lost. */
export async function auditWrites(store: Store, since: number) {
  const writes = await confirmedWrites(store, since);
  const stored = await eventually(`${store} is readable`, () => must(laptop, `skep exec ${readers[store]}`));
  const ids = new Set(stored.split(/\s+/));
  return { kept: writes.filter(({ id }) => ids.has(id)), lost: writes.filter(({ id }) => !ids.has(id)) };
}

/** Partitions the host from the other hosts. Clients can still reach it. */
export async function isolate(host: string): Promise<void> {
  for (const other of hosts) if (other !== host) await rig('partition', host, other);
}
