/** The application of scenarios 130 and 131, and the machine `nas` that keeps its backups. */
import { appendFileSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { eventually } from '../../kit/wait.ts';
import { imageOf, loadImage } from '../hosts/images.ts';
import { laptop, type } from '../hosts/laptop.ts';
import { addressOf, fileOn, must, rigDirectory } from '../hosts/rig.ts';
import type { Notes } from '../notes.ts';

const site = 'shop.example.com';
export const secret = 'a-word-that-only-the-vault-has';

const composeFile = (pinnedTo: string): string => `
name: shop
services:
  front:
    image: ${imageOf('nginx')}
    expose: [80]
    configs: [{ source: site, target: /etc/nginx/conf.d/default.conf }]
    depends_on: { web: { condition: service_healthy } }
    deploy: { replicas: 2 }
    restart: unless-stopped
    x-skep: { routes: [${site}] }
  web:
    build: web
    expose: [8080]
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: '\${DB_PASSWORD}' }
    secrets: [word]
    tmpfs: [/var/lib/postgresql/data]
    depends_on: { migrate: { condition: service_completed_successfully }, redis: { condition: service_healthy } }
    healthcheck: { test: 'wget -qO- 127.0.0.1:8080/cgi-bin/shop', interval: 2s, timeout: 10s, start_period: 120s }
    restart: unless-stopped
    stop_grace_period: 1s
  migrate:
    image: ${imageOf('postgres')}
    command: [psql, -c, 'CREATE TABLE orders (id int)']
    environment: { PGHOST: db, PGUSER: postgres, PGPASSWORD: '\${DB_PASSWORD}' }
    tmpfs: [/var/lib/postgresql/data]
    depends_on: { db: { condition: service_healthy } }
  db:
    image: ${imageOf('postgres')}
    environment: { POSTGRES_PASSWORD: '\${DB_PASSWORD}' }
    volumes: ['data:/var/lib/postgresql/data']
    healthcheck: { test: 'pg_isready -h 127.0.0.1 -U postgres', interval: 2s, timeout: 10s, start_period: 300s }
    restart: unless-stopped
    x-skep:
      schedules:
        tidy: { cron: '* * * * *', command: [psql, -U, postgres, -c, ANALYZE], in: true }
  redis:
    image: ${imageOf('redis')}
    command: [redis-server, --protected-mode, 'no', --appendonly, 'yes', --appendfsync, always]
    volumes: ['queue:/data']
    healthcheck: { test: 'redis-cli ping', interval: 2s, timeout: 10s, start_period: 120s }
    deploy: { placement: { constraints: ['node.hostname == ${pinnedTo}'] } }
    restart: unless-stopped
volumes: { data: , queue: }
secrets: { word: { file: word } }
configs:
  site: { content: 'server { listen 80; location / { proxy_pass http://web:8080/cgi-bin/shop; } }' }
`;

/** The container exits immediately without its database, so a wrong start order shows up as a crash. */
const dockerfile = `FROM ${imageOf('postgres')}
COPY shop /www/cgi-bin/shop
CMD psql -c 'SELECT FROM orders LIMIT 0' && exec httpd -f -p 8080 -h /www
`;

const page = `#!/bin/sh
printf 'Content-Type: text/plain\\r\\n\\r\\n'
queue=$(printf 'LLEN queue\\r\\nQUIT\\r\\n' | nc redis 6379 | head -n 1 | tr -dc 0-9)
echo "orders=$(psql -Atc 'SELECT count(*) FROM orders') queue=$queue word=$(cat /run/secrets/word)"
`;

/** Adds host aliases to /etc/hosts on the hosts in `on`. */
export function giveNames(on: readonly string[], names: Readonly<Record<string, string>>): void {
  for (const [name, host] of Object.entries(names)) {
    for (const one of on) appendFileSync(fileOn(one, 'etc/hosts'), `${addressOf(host)} ${name}\n`);
    const key = readFileSync(join(rigDirectory, 'ssh', `${host}.pub`), 'utf8');
    appendFileSync(fileOn(laptop, 'root/.ssh/known_hosts'), `${name} ${key}`);
  }
}

/** The laptop builds with h1's Docker. No host can reach a registry, so the laptop also pushes the other images. */
export async function openShop(notes: Notes, redisHost: string): Promise<void> {
  mkdirSync(fileOn(laptop, 'root/shop/web'), { recursive: true });
  const files = {
    'compose.yaml': composeFile(redisHost),
    '.env': 'DB_PASSWORD=sesame\n',
    word: secret,
    'web/Dockerfile': dockerfile,
    'web/shop': page,
  };
  for (const [name, text] of Object.entries(files))
    writeFileSync(fileOn(laptop, `root/shop/${name}`), text, { mode: 0o755 });
  const names = ['postgres', 'redis', 'nginx'];
  for (const name of names) await loadImage(name, ['h1']);
  await must(laptop, 'scp -q h1:/usr/bin/docker /usr/local/bin/');
  await must(laptop, 'ssh -fN -L /run/docker.sock:/run/docker.sock h1 >/dev/null 2>&1');
  for (const name of names) await type(notes, `skep image push ${imageOf(name)}`);
  await type(notes, 'cd shop && skep up --yes');
}

export async function placeOrders(count: number): Promise<void> {
  const insert = `INSERT INTO orders SELECT generate_series(1, ${count})`;
  await must(laptop, `skep exec shop_db -- psql -U postgres -c '${insert}'`);
  await must(laptop, 'skep exec shop_redis -- redis-cli rpush queue mail');
}

/** Returns the page and certificate that this host serves. */
export async function visit(host: string): Promise<{ page: string; certificate: string }> {
  const ask = `curl -fsSk -m 20 -w '%{certs}' --resolve ${site}:443:${addressOf(host)} https://${site}`;
  const answer = await eventually(`${host} answers for ${site}`, () => must(laptop, ask));
  const [certificate] = /-----BEGIN CERTIFICATE[^]*?END CERTIFICATE-----/.exec(answer) ?? [];
  if (certificate === undefined) throw new Error(`curl showed no certificate: ${answer.slice(0, 300)}`);
  return { page: answer.split('\n')[0] ?? '', certificate };
}

/** Wipes the laptop except for `kept` and the SSH keys. */
export async function loseLaptop(kept: readonly string[]): Promise<void> {
  const others = ['.ssh', ...kept].map((name) => `! -name ${name}`).join(' ');
  await must(laptop, `find /root -mindepth 1 -maxdepth 1 ${others} -exec rm -rf {} +`);
  await must(laptop, 'rm -f /run/docker.sock /usr/local/bin/docker');
}

/**
 * @param before the responses at the time of the backup
 * @param from when the hosts were lost
 */
export async function checkShop(
  notes: Notes,
  hosts: readonly string[],
  before: Awaited<ReturnType<typeof visit>>,
  from: number,
): Promise<void> {
  const now = await visit(hosts[0] ?? '');
  notes.holds(
    `every row, the queue and the secret are back: ${before.page}`,
    now.page === before.page,
    now.page,
  );
  notes.holds('the certificate is the same', now.certificate === before.certificate);
  const cells = (await must(laptop, 'skep cells -o name')).trim().split('\n');
  notes.holds('only the new hosts are cells', cells.join() === hosts.join(), cells.join());
  const events = await must(laptop, `skep events --since ${Math.floor(from / 1_000)} -o json`);
  notes.holds(
    'no instance has crashed, so each has waited for what it needs',
    events.includes('instance.running') && !events.includes('instance.crashed'),
  );
  await eventually('the schedule has run', async () => {
    const text = await must(laptop, 'skep schedule show shop_db_tidy -o json');
    const { runs } = JSON.parse(text) as { runs: { at: number; result?: string }[] };
    if (!runs.some(({ at, result }) => result === 'succeeded' && at > from)) throw new Error(text);
  });
  await type(notes, 'skep status');
}
