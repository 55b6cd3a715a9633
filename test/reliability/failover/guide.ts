/** Scenario 163: follows docs/guides/high-availability.md with the npm package, on three bare hosts. */
import { readFileSync, writeFileSync } from 'node:fs';
import { waitForProtection } from '../app-failover/cluster.ts';
import type { Playable } from '../definition.ts';
import { blocksOf } from '../getting-started/page.ts';
import { installPackage } from '../getting-started/rows.ts';
import { loadImages, makeWorld, type } from '../getting-started/world.ts';
import { laptop, type as typeOn } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, rig, shell } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { hosts, publicAddress } from '../upkeep/world.ts';
import { poll, waitUntilProtected } from './shop.ts';

const guide = readFileSync(new URL('../../../docs/guides/high-availability.md', import.meta.url), 'utf8');

/** The guide also mentions shop/uploads and a PostgreSQL mirror, without showing their files. */
const files = {
  'compose.yaml': blocksOf('yaml', guide)[0] ?? '',
  'compose.override.yaml': `services:
  web:
    image: nginx:1.27
    restart: unless-stopped
    expose: [80]
    volumes: ['uploads:/uploads']
    x-skep: {routes: [shop.example.com]}
volumes: {uploads: {}}`,
  'blog.yaml': `name: blog
x-skep: {failover: lossless}
services:
  db:
    image: postgres:17
    restart: unless-stopped
    environment: {POSTGRES_PASSWORD: not-a-secret}
    volumes: ['db:/var/lib/postgresql/data']
    healthcheck: {test: pg_isready -h 127.0.0.1 -U postgres, start_period: 60s}
volumes: {db: {}}`,
};

export const highAvailabilityGuide: Playable = {
  id: 163,
  name: 'high-availability',
  fault: 'The commands in the [high availability guide](../guides/high-availability.md)',
  outcome:
    'MariaDB, PostgreSQL and the site fail over, a lost upload is recovered, and a fence can be lifted',
  packages: ['pebble'],
  async play(notes) {
    await deploy(notes);
    await failOver(notes);
    await waitForProtection();
    await followSection(notes, 'Move before maintenance');
    await liftFence(notes);
  },
};

function commandsIn(heading: string): string[] {
  const section = guide.split(/^## /m).find((text) => text.startsWith(heading));
  const blocks = blocksOf('sh', section ?? '');
  if (blocks.length === 0) throw new Error(`the guide has no commands under "${heading}"`);
  return blocks.flatMap((block) => block.trim().split('\n'));
}

async function followSection(notes: Notes, heading: string): Promise<void> {
  // host-a is only an SSH alias here.
  for (const command of commandsIn(heading)) await type(notes, `${command.replace(/ host-a$/, ' h1')} --yes`);
}

const visit = (address: string): string =>
  `curl -fsSk -m 5 --resolve shop.example.com:443:${address} https://shop.example.com`;

async function deploy(notes: Notes): Promise<void> {
  await makeWorld();
  await installPackage();
  await followSection(notes, 'Run three servers');

  await loadImages({ mariadb: 'mariadb:11' });
  for (const [name, text] of Object.entries(files)) writeFileSync(fileOn(laptop, `root/shop/${name}`), text);
  // With all volumes on one host, a single power cut tests all three.
  for (const volume of ['shop/data', 'shop/uploads', 'blog/db'])
    await type(notes, `skep volume add ${volume} --host h1`);
  await type(notes, `skep up --yes && skep up --yes -f blog.yaml && skep address add ${publicAddress}`);

  await waitForProtection();
  await followSection(notes, 'Check that failover is ready');
}

async function failOver(notes: Notes): Promise<void> {
  const [mariadb, psql] = ['skep exec shop_db -- mariadb -Ne', 'skep exec blog_db -- psql -U postgres -Atc'];
  await type(notes, `${mariadb} 'CREATE DATABASE shop; CREATE TABLE shop.orders AS SELECT 163 AS id'`);
  await type(notes, 'skep volume standby shop/data --now && skep volume standby shop/uploads --now');
  // The volumes sync once more to rejoin their recovery group. That sync must not include the upload.
  await waitForProtection();
  await type(notes, `${psql} 'CREATE TABLE posts AS SELECT 163 AS id'`);
  await type(
    notes,
    "skep exec shop_web -- sh -c 'mkdir /uploads/2026; echo paid >/uploads/2026/invoice.pdf'",
  );
  await rig('kill', 'h1');

  for (const query of [`${psql} 'SELECT id FROM posts'`, `${mariadb} 'SELECT id FROM shop.orders'`])
    notes.holds(`${query} finds the row`, (await poll(query, () => must(laptop, query))).trim() === '163');
  const page = await poll('the site is back', () => must(laptop, visit(publicAddress)));
  notes.holds('the floating IP serves the site', page.trim() === 'nginx', page);
  await type(notes, 'skep status');

  await rig('start', 'h1');
  await poll('the old copy is listed', () => must(laptop, 'skep volume files shop/uploads@1'));
  await followSection(notes, 'After a failover');
  const upload = await type(notes, 'cat recovered/2026/invoice.pdf');
  notes.holds('the lost upload is recovered', upload.trim() === 'paid');
}

async function liftFence(notes: Notes): Promise<void> {
  const survivor = (await waitUntilProtected()).find(({ name }) => name === 'uploads')?.home ?? '';
  const request = visit(addressOf(survivor));
  await Promise.all(hosts.filter((host) => host !== survivor).map((host) => rig('kill', host)));
  await poll('the site is fenced', async () => {
    if ((await shell(laptop, request)).code === 0) throw new Error('it still responds');
  });

  for (const command of commandsIn('Fencing')) await typeOn(notes, `${command} --yes`, survivor);
  const page = await poll('the fence is lifted', () => must(laptop, request));
  notes.holds('the survivor serves the site again', page.trim() === 'nginx', page);

  for (const host of hosts) await rig('start', host);
}
