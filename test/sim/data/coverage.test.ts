/** What the single line `failover: 15m` protects. */

import { expect, test } from 'vitest';
import { SkepError } from '../../../src/base/core/errors.ts';
import { applicationSpecSchema } from '../../../src/model/application.ts';
import { protectionOf } from '../../../src/model/volume-protection.ts';
import { standbyCopyOf } from '../../../src/rules/standby.ts';
import { buildService, buildShop } from '../../kit/applications/application-world.ts';
import { specOf, translated } from '../../kit/applications/compose-apps.ts';
import { ComposeCluster } from './compose-cluster.ts';

const file = (services: string, line = '') =>
  specOf(
    translated(
      `x-skep:\n  failover: 15m\n  ${line}\nservices: {${services}}\nvolumes: {data: {}, files: {}}`,
    ),
  );
const postgres = (more = '') =>
  `db: {image: "postgres:17", volumes: ["data:/var/lib/postgresql/data", ${more}]}`;

async function protectionsAfter(cluster: ComposeCluster, spec: ReturnType<typeof file>) {
  await cluster.up(spec);
  await cluster.untilProtected();
  expect(cluster.unprotected.map(({ failover }) => failover?.obstacle)).toEqual([]);
  return Object.fromEntries(cluster.volumes.map((one) => [one.name, protectionOf(one).kind]));
}

test("an image's VOLUME is covered on the first deployment, even after a slow pull", async () => {
  const cluster = await ComposeCluster.start();
  cluster.shop.stage.cluster.world.images['mariadb:11'] = { volumes: ['/var/lib/mysql'], pullMs: 50_000 };
  const spec = file('db: {image: "mariadb:11"}');

  await expect(cluster.plan(spec)).rejects.toMatchObject({ code: 'Busy' });
  expect(await protectionsAfter(cluster, spec)).toEqual({ 'db-var-lib-mysql.0': 'copies' });
});

test("without failover, the VOLUMEs of a service's and a sidecar's image get volumes before the first start", async () => {
  const cluster = await ComposeCluster.start();
  const { images } = cluster.shop.stage.cluster.world;
  images['mariadb:11'] = { volumes: ['/var/lib/mysql'] };
  images['cache:1'] = { volumes: ['/cache'] };
  const spec = buildShop([
    buildService('db', { image: 'mariadb:11', sidecars: [{ name: 'cache', image: 'cache:1' }] }),
  ]);

  const { volumes, warnings } = await cluster.plan(applicationSpecSchema.parse(spec));
  expect(volumes.map(({ name }) => name).sort()).toEqual(['cache-cache', 'db-var-lib-mysql']);
  expect(warnings.join()).not.toContain('cannot check');
});

test('an image that cannot be pulled stops the plan, but a service that cannot be fenced does not', async () => {
  const cluster = await ComposeCluster.start();
  cluster.shop.stage.cluster.world.images['gone:1'] = {
    pullError: new SkepError('ResourceNotFound', 'unknown'),
  };

  await expect(cluster.plan(file('a: {image: "gone:1"}'))).rejects.toThrow('cannot pull gone:1');
  expect(await cluster.plan(file('b: {image: "redis:7", network_mode: host}'))).toMatchObject({
    hasChanges: true,
  });
});

test.for([
  [
    'add :ro',
    postgres('"./init:/docker-entrypoint-initdb.d"'),
    postgres('"./init:/docker-entrypoint-initdb.d:ro"'),
  ],
  [
    'add "tmpfs: [/var/lib/postgresql/data]"',
    'db: {image: "postgres:17", environment: {PGDATA: /pgdata}, volumes: ["data:/pgdata"]}',
    'db: {image: "postgres:17", environment: {PGDATA: /pgdata}, volumes: ["data:/pgdata"], tmpfs: [/var/lib/postgresql/data]}',
  ],
] as const)(
  'PostgreSQL with a second volume gets copies, and a mirror if you %s',
  async ([advice, before, after]) => {
    const cluster = await ComposeCluster.start();
    expect((await cluster.plan(file(before))).warnings.join()).toContain(advice);
    expect(await protectionsAfter(cluster, file(before))).toMatchObject({ data: 'copies' });

    await cluster.shop.stage.until(() => cluster.shop.volume('shop/data')?.fallback !== undefined, 60_000);
    expect(await protectionsAfter(cluster, file(after))).toMatchObject({
      data: 'mirror',
    });
  },
);

test('a database that falls back drops its follower once it has a copy, and fails over with the files', async () => {
  const cluster = await ComposeCluster.start();
  const { shop } = cluster;
  const spec = file(`${postgres()}, web: {image: "web:1", volumes: ["files:/files"]}`);
  await protectionsAfter(cluster, { ...spec, failover: { maxLossMs: 900_000, mirror: true } });
  const database = () => shop.volume('shop/data') ?? expect.unreachable();

  cluster.unsupported = 'fsync is off';
  await shop.stage.until(() => database().fallback?.retired !== undefined, 60_000);
  await shop.stage.until(() => database().fallback?.retired === undefined, 300_000);
  expect(database().failover?.isReady).toBe(true);

  const syncTimes = () => new Set(cluster.volumes.map((one) => standbyCopyOf(one)?.at));
  await shop.stage.until(() => syncTimes().size === 1, 600_000);
  await cluster.untilProtected();
  const { home } = database();
  shop.host(home).lose();
  await shop.stage.until(() => cluster.volumes.every((one) => one.home !== home), 120_000);
  expect(shop.volume('shop/files')?.home).toBe(database().home);
  expect(protectionOf(database())).toMatchObject({ kind: 'copies', fallbackReason: 'fsync is off' });
});

test('the printed bindsAsVolumes line gives PostgreSQL its own volume', async () => {
  const cluster = await ComposeCluster.start();
  const services = `db: {image: "postgres:17", volumes: ["/srv/shop/db:/var/lib/postgresql/data"]},
    web: {image: "web:1", volumes: ["/srv/shop/a $$b:/a", "/srv/shop/a $$b/c:/c", "/srv/old:/old", "/srv/ro:/ro:ro"]}`;
  const { warnings, volumes } = await cluster.plan(file(services, 'bindsAsVolumes: [/srv/old]'));
  expect(volumes.map(({ name }) => name)).toEqual(['srv-old.host']);

  const line = /`(bindsAsVolumes.*?)`/.exec(warnings.join())?.[1];
  expect(await protectionsAfter(cluster, file(services, line))).toEqual({
    'srv-old.host': 'copies',
    'srv-shop-a-b.host': 'copies',
    'srv-shop-db.host': 'copies',
  });
});

test('the import command names the host that has the data', async () => {
  const cluster = await ComposeCluster.start();
  const spec = file('web: {image: "web:1", volumes: ["/srv/used:/d"]}');
  const importing = (host = '') =>
    `skep volume import shop/srv-used.host --host ${host} --host-path /srv/used && skep up`;
  expect((await cluster.plan(spec)).warnings.join()).toContain(`run: ${importing('c2')}`);

  await cluster.up(spec);
  expect((await cluster.plan(spec)).warnings.join()).toContain(
    `skep stop shop && ${importing(cluster.shop.instance('web')?.cellId)}`,
  );
});

test('a read-only file that the standby host lacks is an obstacle', async () => {
  const missing = new Set(['c2:/srv/app.conf', 'c3:/srv/app.conf']);
  const cluster = await ComposeCluster.start(missing);
  await cluster.shop.ask('createVolume', { params: { domain: 'shop', name: 'data' }, body: { home: 'c1' } });
  await cluster.up(file('web: {image: "web:1", volumes: ["data:/data", "/srv/app.conf:/app.conf:ro"]}'));
  await cluster.shop.stage.advance(40_000);
  expect(cluster.unprotected[0]?.failover?.obstacle?.text).toContain('/srv/app.conf does not exist');

  missing.clear();
  await cluster.shop.untilProtected('shop/data');
});

test.for([
  [
    'a: {image: "web:1", network_mode: host, volumes: ["/srv/a:/data"]}',
    /uses host networking/,
    /bindsAsVolumes/,
  ],
  [
    'a: {image: "web:1", volumes: ["/srv/a/app.yml:/app.yml", "/srv/a/data:/data"]}',
    /app\.yml, which Skep does not copy","hint":"make the mount read-only/,
    /bindsAsVolumes: \[[^\]]*yml/,
  ],
  [
    'a: {image: "web:1", volumes: ["data:/data"]}, b: {image: "web:1", volumes: ["data:/data"], deploy: {mode: global}}',
    /runs on every host/,
    /enable failover for it/,
  ],
  [
    'a: {image: "web:1", volumes: ["data:/data", "/etc/shop/key.pem:/key.pem:ro", "/etc/localtime:/etc/localtime:ro"]}',
    /"[^"]* \/etc\/shop\/key\.pem[^"]* (host|exist)/,
    /"[^"]* \/etc\/localtime[^"]* (host|exist)/,
  ],
] as const)('the advice fits the file: %s', async ([services, expected, wrong]) => {
  const cluster = await ComposeCluster.start();
  const plan = JSON.stringify(await cluster.plan(file(services)));
  expect(plan).toMatch(expected);
  expect(plan).not.toMatch(wrong);
});

test.for([
  ['a backend', 1, 'RUNNING'],
  ['the whole server', 137, 'CRASHED'],
] as const)(
  'a mirrored database with restart: "no" behaves as under Docker when %s is killed',
  async ([, status, state]) => {
    const cluster = await ComposeCluster.start();
    const { shop } = cluster;
    const db = 'db: {image: "postgres:17", restart: "no", volumes: ["data:/var/lib/postgresql/data"]}';
    expect(await protectionsAfter(cluster, file(db))).toEqual({ data: 'mirror' });

    const { cellId, instanceGuid } = shop.instance('db') ?? {};
    const { engine } = shop.host(cellId);
    const container = engine.running().find(({ spec }) => spec.identity.guid === 'shop_db');
    engine.exit(container?.id ?? '', status);
    await shop.stage.advance(30_000);

    expect(shop.instance('db')?.state).toBe(state);
    expect(shop.instance('db')?.instanceGuid).not.toBe(instanceGuid);
  },
);
