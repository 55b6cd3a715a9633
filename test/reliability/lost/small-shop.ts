/** A shop that takes orders, and a wiki beside it, both on h1. */

import { mkdirSync, writeFileSync } from 'node:fs';
import { testImage } from '../../kit/e2e-cluster.ts';
import { imageOf, loadImage, loadTestImage } from '../hosts/images.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, rig } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const shop = `
name: shop
services:
  web:
    image: ${imageOf('postgres')}
    command: [sh, -c, 'mkdir -p /www/cgi-bin && cp /order /www/cgi-bin/ && chmod +x /www/cgi-bin/order && exec httpd -f -p 8080 -h /www']
    ports: ['8080:8080']
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: '\${DB_PASSWORD}' }
    configs: [order]
    volumes: ['uploads:/srv/uploads']
    tmpfs: [/var/lib/postgresql/data]
    depends_on: { db: { condition: service_healthy } }
    restart: always
    stop_grace_period: 1s
  db:
    image: ${imageOf('postgres')}
    environment: { POSTGRES_PASSWORD: '\${DB_PASSWORD}' }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 5s, timeout: 60s, start_period: 300s }
    deploy: { update_config: { monitor: 0s } }
    restart: always
volumes: { data: , uploads: }
configs: { order: { file: order } }
`;

const order = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
psql -c 'INSERT INTO orders DEFAULT VALUES'
`;

const wiki = `
name: wiki
services:
  migrate:
    image: ${testImage}
    command: [sh, -c, 'echo migration 1 >>/pages/log']
    volumes: ['pages:/pages']
  web:
    image: ${testImage}
    command: [sleep, '99999']
    secrets: [word]
    volumes: ['pages:/pages']
    depends_on: { migrate: { condition: service_completed_successfully } }
    deploy: { update_config: { monitor: 0s } }
    restart: always
    stop_grace_period: 0s
volumes: { pages: }
secrets: { word: { file: word } }
`;

export const sql = async (text: string, application = 'shop'): Promise<string> =>
  (await must('h1', `skep exec ${application}_db -- psql -U postgres -Atc '${text}'`)).trim();

export async function deployShopAndWiki(notes: Notes): Promise<void> {
  mkdirSync(fileOn(laptop, 'root/wiki'), { recursive: true });
  const files = {
    'compose.yaml': shop,
    '.env': 'DB_PASSWORD=sesame\n',
    order,
    'wiki/compose.yaml': wiki,
    'wiki/word': 'first-word\n',
  };
  for (const [name, text] of Object.entries(files)) writeFileSync(fileOn(laptop, `root/${name}`), text);

  await loadImage('postgres', ['h1']);
  await loadTestImage(['h1']);
  await must('h1', `docker rmi ${testImage} && skep image load /tmp/image.tar`);
  await type(notes, 'skep up --yes && cd wiki && skep up --yes');

  await sql('CREATE TABLE orders (id serial); CREATE TABLE coupons AS SELECT generate_series(1, 100) AS id');
  await sql('ALTER TABLE coupons ADD PRIMARY KEY (id)');
  await must(
    'h1',
    "skep exec shop_web -- sh -c 'cd /srv/uploads; mkdir 2026; echo invoice >2026/a.pdf; chown 33:33 2026/a.pdf'",
  );
}

export async function whileTakingOrders(notes: Notes, work: () => Promise<void>): Promise<void> {
  const client = `until [ -e /root/closed ]; do echo "$(curl -sS -m 60 ${addressOf('h1')}:8080/cgi-bin/order 2>&1)"; sleep 1; done`;
  await rig('spawn', laptop, 'orders', 'flock', '/root/ordering', 'sh', '-c', client);
  await work();

  const answers = (await must(laptop, 'touch closed; flock ordering cat /var/log/orders.log'))
    .trim()
    .split('\n');
  notes.count('orders', answers.length, 10, true);
  notes.count(
    `of ${answers.length} orders, failed`,
    answers.filter((line) => line !== 'INSERT 0 1').length,
    0,
  );
  notes.holds(
    'the database has every order',
    (await sql('SELECT count(*) FROM orders')) === `${answers.length}`,
  );
}
