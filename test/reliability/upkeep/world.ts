/** A cluster of three bare systemd hosts that runs PostgreSQL and three web instances, plus a laptop. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { fileURLToPath } from 'node:url';
import type { Status } from '../../../src/api/status/status-shapes.ts';
import { eventually } from '../../kit/wait.ts';
import { loadImage } from '../hosts/images.ts';
import { addHosts, type, useCheckout } from '../hosts/laptop.ts';
import { bareRig as rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

export const hosts = ['h1', 'h2', 'h3'];
export const publicAddress = '10.0.0.100';
export const site = 'shop.example.com';
const ask = `curl -fsSk --resolve ${site}:443:${publicAddress} https://${site}`;
const beside = (path: string): string => fileURLToPath(new URL(path, import.meta.url));

const composeFile = `
name: shop
services:
  web:
    image: skep-test/nginx:1
    restart: unless-stopped
    expose: [80]
    environment: { EDITION: '\${EDITION:-first}' }
    deploy: { replicas: 3 }
    healthcheck: { test: 'wget -qO- 127.0.0.1', interval: 2s, timeout: 10s, start_period: 60s }
    x-skep: { routes: [${site}] }
  db:
    image: skep-test/postgres:1
    restart: unless-stopped
    environment: { POSTGRES_PASSWORD: secret }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 2s, timeout: 10s, start_period: 120s }
volumes:
  data:
`;

export const json = async <T>(command: string): Promise<T> =>
  JSON.parse(await rig.must('client', `${command} -o json`)) as T;

export const sql = async (text: string): Promise<string> =>
  (await rig.must('client', `skep exec shop_db -- psql -U postgres -Atc '${text}'`)).trim();

export async function allowReboot(isAllowed: boolean): Promise<void> {
  const edit = `sed -i 's/allowReboot: .*/allowReboot: ${isAllowed}/' /etc/skep/agent.yaml`;
  await Promise.all(hosts.map((host) => rig.must(host, `${edit}; systemctl reload skep`)));
}

export const addViewer = (): Promise<string> =>
  rig.must(
    'client',
    `skep user add viewer --role viewer --file user.json && skep ctx add user.json --name viewer && skep ctx use default`,
  );

/** A firewall closes the API port to the client, so this viewer connects over SSH. */
export async function addSshViewer(): Promise<void> {
  await addViewer();
  await rig.must('client', 'skep ctx set viewer --ssh root@h1 --ssh root@h2 --ssh root@h3');
}

export async function makeHosts(count: number, kind = rig): Promise<void> {
  await kind.run(['up', String(count)], 1_200_000);
  await rig.run(['weigh', '16']);
  await useCheckout();
}

/** Uses the laptop's current `skep`. */
export async function installShop(notes: Notes): Promise<void> {
  await addHosts(notes, hosts);
  for (const name of ['nginx', 'postgres']) await loadImage(name, hosts);
  writeFileSync(`${rig.rootOf('client')}/root/compose.yaml`, composeFile);
  await type(notes, 'skep up --yes');
  await type(notes, `skep address add ${publicAddress}`);
  await eventually('the route answers', () => rig.must('client', ask));
  await sql('CREATE TABLE orders AS SELECT generate_series(1, 100000) AS id');
}

/** Sends requests to the public address while `work` runs. */
export async function underLoad(notes: Notes, work: () => Promise<unknown>): Promise<void> {
  const words = [
    `--net=${rig.networkOf('client')}`,
    process.execPath,
    beside('clients.ts'),
    site,
    publicAddress,
  ];
  const child = spawn('nsenter', words, { stdio: ['ignore', 'pipe', 'inherit'] });
  let printed = '';
  child.stdout.on('data', (chunk: Buffer) => {
    printed += chunk.toString();
  });
  const ended = once(child, 'close');
  try {
    await work();
  } finally {
    child.kill();
    await ended;
  }
  const faults = printed.trim().split('\n');
  const requests = Number(faults.pop());
  notes.count('requests', requests, 100, true);
  for (const fault of faults.slice(0, 20)) notes.say(fault);
  notes.count(`of ${requests} requests, failed`, faults.length, 0);
}

/** Returns one line per container, with its start time. */
export async function containers(on: readonly string[]): Promise<string> {
  const list = "docker ps -q | sort | xargs -r docker inspect -f '{{.Name}} {{.State.StartedAt}}'";
  return (await Promise.all(on.map((host) => rig.must(host, list)))).join('').trim();
}

/** Waits for three servers, three cells and the route. */
export async function checkShop(notes: Notes, when: string): Promise<void> {
  const { corrupt } = await eventually(`the cluster is whole ${when}`, async () => {
    const status = await json<Status>('skep status');
    const voters = status.servers.filter(({ health }) => health === 'leader' || health === 'follower');
    if (Math.min(voters.length, status.cells.present) < hosts.length)
      throw new Error(status.problems.join('; '));
    await rig.must('client', ask);
    return status;
  });
  notes.count(`records that cannot be read ${when}`, corrupt.length, 0);
  notes.holds(`the database has its rows ${when}`, (await sql('SELECT count(*) FROM orders')) === '100000');
}
