/** A shop and a wiki that start under Compose on h1, and are then migrated, backed up and given failover. */
import { waitForProtection } from '../app-failover/cluster.ts';
import { writeOn } from '../engines/migration.ts';
import { poll } from '../failover/shop.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { addHosts, laptop, type } from '../hosts/laptop.ts';
import { composeRig, must } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';
import { useInstalledRelease } from '../scale/laptop.ts';
import { makeHosts } from '../upkeep/world.ts';
import { backUpOverSftp } from './rows.ts';
import { giveNames } from './shop.ts';

const server = `image: ${imageOf('postgres')}
    command: [httpd, -f, -p, '8080', -h, /www]
    tmpfs: [/var/lib/postgresql/data]
    restart: always
    stop_grace_period: 1s`;

const shop = `name: shop
services:
  web:
    ${server}
    ports: ['127.0.0.1:8080:8080']
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: sesame }
    volumes: ['uploads:/srv/uploads', './www:/www:ro']
    depends_on: { db: { condition: service_healthy } }
  db:
    image: ${imageOf('postgres')}
    environment: { POSTGRES_PASSWORD: sesame }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 5s, timeout: 60s, start_period: 300s }
    restart: always
volumes: { data: , uploads: }
`;

const wiki = `name: wiki
services:
  web:
    ${server}
    ports: ['127.0.0.1:8081:8080']
    volumes: ['./pages:/www']
`;

/** An order is a row and an uploaded receipt. */
const page = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
cd /srv/uploads
[ "$QUERY_STRING" != order ] || touch "receipt-$(psql -qAtc 'INSERT INTO orders DEFAULT VALUES RETURNING id')"
count() { psql -Atc "SELECT count(*) FROM $1"; }
echo "orders=$(count orders) receipts=$(ls | grep -c receipt) coupons=$(count coupons) upload=$(cat 2026/a.pdf)"
`;

export const nas = 'h7';

export async function startUnderCompose(notes: Notes): Promise<void> {
  await makeHosts(7, composeRig);
  giveNames([laptop, 'h1', 'h2', 'h3', 'h4', 'h5', 'h6'], { nas });
  await type(
    notes,
    'DEBIAN_FRONTEND=noninteractive apt-get -qq install --no-install-recommends docker.io >/dev/null && systemctl start docker',
    'h1',
  );
  await loadImage('postgres', ['h1']);

  for (const [host, directory] of [
    ['h1', 'root/shop'],
    [laptop, 'root'],
  ] as const) {
    writeOn(host, `${directory}/compose.yaml`, shop);
    writeOn(host, `${directory}/www/cgi-bin/shop`, page);
    writeOn(host, 'root/wiki/compose.yaml', wiki);
    await must(host, `chmod +x /${directory}/www/cgi-bin/shop`);
  }
  writeOn('h1', 'root/wiki/pages/index.html', 'welcome\n');

  const tables =
    'CREATE TABLE orders (id serial); CREATE TABLE coupons (id int PRIMARY KEY); INSERT INTO coupons SELECT generate_series(1, 100)';
  await type(
    notes,
    `cd wiki && docker compose --progress quiet up -d && cd ../shop && docker compose --progress quiet up -d --wait &&
    docker compose exec -T web sh -c "psql -c '${tables}' && cd /srv/uploads && mkdir 2026 && echo invoice >2026/a.pdf"`,
    'h1',
  );
  await placeOrder('h1');
}

export async function migrate(notes: Notes): Promise<void> {
  await addHosts(notes, ['h1']);
  await useInstalledRelease();
  await type(notes, 'skep up --take-over --yes && cd wiki && skep up --take-over --yes');
  await checkShop(notes, 'h1', 'after the migration', 1);
  await backUpOverSftp(notes, nas);
}

export async function addFailover(notes: Notes): Promise<void> {
  await addHosts(notes, ['h2', 'h3']);
  for (const directory of ['.', 'wiki'])
    await type(notes, `cd ${directory} && echo 'x-skep: { failover: 5m }' >>compose.yaml && skep up --yes`);
  await waitForProtection();
}

/** Requests a page from the host's own loopback address, as a reverse proxy would. */
export const visit = (host: string, port: number, path: string): Promise<string> =>
  poll(`${host} serves ${path}`, async () =>
    (await must(host, `curl -fsS -m 60 '127.0.0.1:${port}${path}'`)).trim(),
  );

export const placeOrder = (host: string): Promise<string> => visit(host, 8080, '/cgi-bin/shop?order');

export async function checkShop(notes: Notes, host: string, when: string, orders: number): Promise<void> {
  const found = await visit(host, 8080, '/cgi-bin/shop');
  const expected = `orders=${orders} receipts=${orders} coupons=100 upload=invoice`;
  notes.holds(`the shop has all its data ${when}`, found === expected, found);
}
