/** Scenario 43: the five services in ../shop run from their Compose file while customers place orders. */
import { randomBytes } from 'node:crypto';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { LoadReport } from '../../kit/networking/connection-load.ts';
import { eventually } from '../../kit/wait.ts';
import { hosts } from '../hosts/cluster.ts';
import { loadImage } from '../hosts/images.ts';
import { clearAway, types } from '../hosts/operator.ts';
import { addressOf, must, rootOf, spots } from '../hosts/rig.ts';
import { mountDisks } from '../hosts/storage.ts';
import type { Row, RowDefinition } from '../row.ts';
import { shown } from './services.ts';

const files = fileURLToPath(new URL('../shop', import.meta.url));
export const shopServices = { proxy: 1, web: 3, worker: 1, db: 1, redis: 1 };

export class Shop {
  /** The orders that were confirmed to a customer. */
  readonly orders = new Set<string>();
  readonly row: Row;

  constructor(row: Row) {
    this.row = row;
  }

  guidOf(service: string): string {
    return `${this.row.prefix}_${service}`;
  }

  /** The application is named after the directory. */
  types(command: string, status = 0): Promise<string> {
    return types(this.row, `cd ${this.row.prefix}; ${command}`, status);
  }

  async hostsOf(...names: string[]): Promise<string[]> {
    const all = await Promise.all(names.map((name) => this.row.instances(this.guidOf(name))));
    return all.flat().map(({ cellId }) => cellId ?? '');
  }

  async runs(except: readonly string[] = []): Promise<void> {
    for (const [name, count] of Object.entries(shopServices))
      await this.row.untilRunning(this.guidOf(name), count, 120_000, except);
  }

  /** Places orders through a host's published port before, during and after `work`. */
  async serves(
    host: string,
    work = async (): Promise<unknown> => undefined,
    everyMs = 200,
  ): Promise<LoadReport> {
    const load = await spots.load('client', `http://${addressOf(host)}:8080/`, { everyMs });
    try {
      await this.row.wait(3_000);
      await work();
      await this.row.wait(3_000);
    } finally {
      const { answers, asked, failed } = await load.stop();
      for (const answer of Object.keys(answers)) this.orders.add(answer.split(' ')[1] ?? answer);
      this.row.say(`${asked} requests; ${shown(failed)}`);
    }
    return await load.stop();
  }

  /** Checks that new orders succeed, and that every order so far is in PostgreSQL and was processed by the worker. */
  async isWhole(what: string): Promise<void> {
    const before = this.orders.size;
    const { failed } = await this.serves('h1');
    this.row.holds(
      `it takes orders ${what}`,
      failed.length === 0 && this.orders.size > before,
      shown(failed),
    );
    const inside = (service: string, command: string): Promise<string> =>
      must('h1', `skep exec ${this.guidOf(service)} -- ${command}`);
    await eventually('the worker has emptied the queue', async () => {
      if (Number(await inside('redis', 'redis-cli LLEN queue')) !== 0) throw new Error('not yet');
    });
    const stored = await inside('db', `psql -U postgres -Atc 'SELECT id FROM orders'`);
    const done = await inside('redis', 'redis-cli LRANGE done 0 -1');
    const missing = [...this.orders].filter((id) => !stored.includes(id) || !done.includes(id));
    this.row.count(`of ${this.orders.size} orders, missing in PostgreSQL or Redis`, missing.length, 0);
  }
}

export async function firstUp(shop: Shop): Promise<void> {
  const { row } = shop;
  const folder = join(rootOf('h1') ?? '', 'root', row.prefix);
  const password = randomBytes(12).toString('hex');
  cpSync(files, folder, { recursive: true });
  writeFileSync(join(folder, '.env'), `DB_PASSWORD=${password}\n`);
  const said = [
    await shop.types('skep up --plan', 11),
    await shop.types('skep up --yes'),
    await shop.types('skep up --plan'),
    await shop.types(`skep apps ${row.prefix}`),
    await must('h1', `skep export ${row.prefix}`),
  ];
  row.holds('plans and the export hide the password', !said.join().includes(password));
  row.count('hosts that it runs on', new Set(await shop.hostsOf(...Object.keys(shopServices))).size, 3, true);
  await shop.isWhole('after skep up');
}

async function update(shop: Shop): Promise<void> {
  const { row } = shop;
  const edit = `sed -i 's/VERSION: one/VERSION: two/' compose.yaml; sed -i 's/access_log off;/& gzip on;/' nginx.conf`;
  const from = Date.now();
  const { asked, failed, answers } = await shop.serves('h1', () => shop.types(`${edit}; skep up --yes`));
  row.count(`of ${asked} requests during an update of web and proxy, failed`, failed.length, 0);
  const versions = Object.keys(answers).map((answer) => answer.split(' ')[0]);
  row.holds(
    'the old version answers first and the new one last',
    `${versions[0]} ${versions.at(-1)}` === 'one two',
  );
  const started = row.lab.engines.events.filter(({ action, at }) => action === 'start' && at > from);
  const names = started.map(({ guid }) => guid.replace(shop.guidOf(''), '')).join(' ');
  row.holds('it replaces only those, in the order of depends_on', names === 'web web web proxy', names);
  await shop.isWhole('after the update');
}

/** A host without volumes stays off until its instances run elsewhere. */
async function loseWebHost(shop: Shop): Promise<void> {
  const { row } = shop;
  const homes = await shop.hostsOf('db', 'redis');
  const victim = (await shop.hostsOf('web')).find((host) => !homes.includes(host));
  if (victim === undefined) throw new Error('each instance of web runs beside a database');
  row.say(`${victim} loses its power`);
  let start = async (): Promise<void> => undefined;
  const { longestSilenceMs } = await shop.serves(row.others(victim)[0] ?? '', async () => {
    const cutAt = Date.now();
    start = await row.cutPower(victim);
    await shop.runs([victim]);
    row.time('a host of web loses its power → all instances run on the others', Date.now() - cutAt, 30_000);
  });
  row.time('the longest time without an answer', longestSilenceMs, 20_000);
  await start();
  await row.lab.cluster.whole();
  await shop.isWhole('after the loss of a host of web');
}

/** Cuts power to the database's host. The database must wait for that host, which has its data. */
async function loseDatabaseHost(shop: Shop): Promise<void> {
  const { row } = shop;
  const [victim = ''] = await shop.hostsOf('db');
  row.say(`${victim} loses its power`);
  await shop.serves(row.others(victim)[0] ?? '', async () => {
    const start = await row.cutPower(victim);
    await row.wait(12_000);
    if (victim !== 'h1') await shop.types(`skep apps ${row.prefix} || true`);
    await start();
    const onAt = Date.now();
    await row.lab.cluster.whole();
    await row.startedElsewhere(shop.guidOf('db'), 0, onAt - 5_000, 60_000);
    await shop.runs();
    row.time('the host of PostgreSQL has power again → all instances run', Date.now() - onAt, 60_000);
  });
  await shop.isWhole('after the host of PostgreSQL has returned');
}

async function downAndUp(shop: Shop): Promise<void> {
  const { row } = shop;
  await shop.types(`skep down ${row.prefix} --yes`);
  const left = (await row.lab.engines.running()).filter(({ guid }) => guid.startsWith(row.prefix));
  row.count('containers after skep down', left.length, 0);
  await shop.types('skep up --yes');
  await shop.isWhole('after skep down and skep up');
}

export const composeApplication: RowDefinition = {
  id: 43,
  name: 'compose',
  fault:
    'A five-service Compose application is updated, loses two hosts in turn, and is removed and redeployed',
  outcome: 'No request fails during the update, and no customer order is lost',
  headline: /orders, missing/,
  hasLoad: false,
  async play(row) {
    const shop = new Shop(row);
    for (const name of Object.keys(shopServices)) row.replaced.add(shop.guidOf(name));
    await mountDisks();
    for (const image of ['nginx', 'postgres', 'redis']) await loadImage(image, hosts);
    for (const step of [firstUp, update, loseWebHost, loseDatabaseHost, downAndUp]) await step(shop);
    await shop.types(`skep down ${row.prefix} --forget --yes`);
    await clearAway([], [`${row.prefix}/db-data`, `${row.prefix}/redis-data`]);
  },
};
