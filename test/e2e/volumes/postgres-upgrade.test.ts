/** Major upgrades on real PostgreSQL and a local cluster. postgres-upgrade-mirror.test.ts adds a mirror and a rehearsal. */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { type E2eCluster, e2eCluster } from '../../kit/e2e-cluster.ts';
import { longTest } from '../../kit/long-run.ts';
import { docker, loadVersions, newImage, newPath, oldImage, oldPath } from '../../kit/mirror/versions.ts';
import { eventually, until } from '../../kit/wait.ts';

const timeout = 900_000;

let cluster: E2eCluster;
beforeAll(async () => {
  await loadVersions((archive) => docker('load', '-i', archive));
  cluster = await e2eCluster({ cells: 2, servers: 1 });
}, timeout);
afterAll(() => cluster?.stop(), timeout);

async function skep(args: readonly string[], code = 0): Promise<string> {
  const result = await cluster.skep(args, { deadlineMs: timeout });
  expect(result, result.stdout + result.stderr).toMatchObject({ code });
  return result.stdout + result.stderr;
}

/** A database on the host that is not the server, with a superuser whose name needs quoting. */
class Database {
  readonly name: string;
  readonly service: string;

  constructor(name: string) {
    this.name = name;
    this.service = `${name}_db`;
  }

  up(image: string, path: string, flags: readonly string[] = [], { code = 0, command = 'postgres' } = {}) {
    const file = join(cluster.folder, `${this.name}.yaml`);
    const db = {
      image,
      command,
      restart: 'always',
      stop_signal: 'SIGINT',
      environment: { POSTGRES_USER: 'Shop admin', POSTGRES_PASSWORD: 'secret', POSTGRES_DB: 'shop' },
      volumes: [`data:${path}`],
      deploy: { placement: { constraints: ['node.hostname == cell-2'] } },
    };
    writeFileSync(file, JSON.stringify({ name: this.name, services: { db }, volumes: { data: {} } }));
    return skep(['up', '-f', file, '--yes', ...flags], code);
  }

  upgrade(options: Parameters<Database['up']>[3] = {}): Promise<string> {
    return this.up(newImage, newPath, ['--upgrade-postgres'], options);
  }

  async shell(script: string, ...args: string[]): Promise<string> {
    return (await skep(['exec', this.service, '--', 'sh', '-ec', script, 'sh', ...args])).trim();
  }

  /** Connects over TCP, which the temporary server of an image's first start does not accept. */
  sql(text: string): Promise<string> {
    const psql =
      'PGPASSWORD=secret psql -XqAt -v ON_ERROR_STOP=1 -h 127.0.0.1 -U "$POSTGRES_USER" shop -c "$1"';
    return this.shell(
      `for try in $(seq 300); do pg_isready -qh 127.0.0.1 && break; sleep 0.2; done; ${psql}`,
      text,
    );
  }

  volume() {
    const params = { domain: this.name, name: 'data' };
    return cluster.client().call('getVolume', { params }, { signal: AbortSignal.timeout(60_000) });
  }

  async expectOldVersion(): Promise<void> {
    await eventually('the old version runs', async () => {
      expect(await this.shell('echo $PGDATA')).toBe(oldPath);
    });
    expect(await this.sql('select count(*) from orders')).toBe('1000');
    expect(await upgradeContainers()).toBe('');
  }
}

const upgradeContainers = (): Promise<string> =>
  docker(
    'ps',
    '-aq',
    '-f',
    `label=skep.cluster=${cluster.clusterId}`,
    '-f',
    'label=skep.cell=cell-2/upgrade',
  );

async function oldDatabase(name: string, sql = ''): Promise<Database> {
  const database = new Database(name);
  await database.up(oldImage, oldPath);
  await database.sql(`create unlogged table orders as select generate_series(1, 1000) as id; ${sql}`);
  return database;
}

test('refuses a new major version, upgrades with the flag, and goes back', { timeout }, async () => {
  const shop = await oldDatabase(
    'shop',
    "create user reader password 'r'; alter role reader set work_mem = '9MB'",
  );
  await shop.sql("alter system set work_mem = '7MB'");
  await shop.shell('echo kept >$PGDATA/notes.txt');
  const roles = 'select usename, passwd, useconfig from pg_shadow order by 1';
  const [rolesBefore, containers] = [await shop.sql(roles), await cluster.containers()];

  expect(await shop.up(newImage, oldPath, [], { code: 4 })).toContain(
    `change the mount's path to ${newPath},`,
  );
  expect(await shop.up(newImage, newPath, [], { code: 4 })).toContain('run: skep up --upgrade-postgres');
  expect(await cluster.containers()).toEqual(containers);

  expect(await shop.upgrade()).toContain('shop_db will be down while Skep upgrades volume shop/data');
  expect((await shop.volume()).ended?.['upgrade']?.text).toContain('tables: 1, rows: 1000');
  expect(await shop.sql("select count(*), current_setting('work_mem') from orders")).toBe('1000|7MB');
  expect(await shop.sql(roles)).toBe(rolesBefore);
  expect(await shop.shell('echo $PGDATA; cat $PGDATA/notes.txt')).toMatch(/\/docker\nkept$/);

  await shop.sql('delete from orders');
  expect(await skep(['rollback', 'shop', '--yes'], 4)).toContain('cannot be downgraded');
  await skep(['rollback', 'shop', '--data', '--yes']);
  await shop.expectOldVersion();
});

longTest(
  'a failed dump, a wrong row count or a failed start leaves the old version running',
  async () => {
    const shop = await oldDatabase('faults');
    const fails = async (text: string, command?: string) => {
      expect(await shop.upgrade({ code: 1, command })).toContain(text);
      await shop.expectOldVersion();
    };

    await shop.sql('create table broken as select 1 as id');
    await shop.sql('checkpoint');
    await shop.shell('rm "$PGDATA/$1"', await shop.sql("select pg_relation_filepath('broken')"));
    await fails('the dump and restore failed: pg_dump: error: Dumping the contents of table "broken" failed');

    // The constraint adds a row whenever it is checked, which a restore does too.
    await shop.sql(`drop table broken; create table audit (id int);
    create function audited(int) returns bool language sql as 'insert into public.audit values ($1) returning true';
    create table payments (id int check (audited(id))); insert into payments values (1)`);
    await fails('shop.public.audit has 1 row before the upgrade, but 2 rows after it');

    await shop.sql("drop table payments; select pg_create_physical_replication_slot('replica')");
    const containers = await cluster.containers();
    await fails('a dump cannot carry over replication slot replica');
    expect(await cluster.containers()).toEqual(containers);
    expect((await shop.volume()).sets).toEqual([]);

    await shop.sql("select pg_drop_replication_slot('replica')");
    await fails('did not start, because it crashed', 'postgres -c removed_setting=1');
  },
  timeout,
);

longTest(
  'an agent that is killed during the dump leaves the old version running',
  async () => {
    // The constraint stalls only the restore, whose server has no autovacuum.
    const shop = await oldDatabase(
      'killed',
      `create function stall() returns bool language sql
      as $$select pg_catalog.pg_sleep(case pg_catalog.current_setting('autovacuum') when 'on' then 0 else 600 end) is not null$$;
    create table slow (id int check (stall())); insert into slow values (1)`,
    );
    const upgrading = shop.upgrade({ code: 1 });
    await until(async () => (await shop.volume()).job?.progress?.text.includes('is dumping'));

    const agent = cluster.agentNamed('cell-2');
    agent.process?.kill('SIGKILL');
    await until(async () => (await shop.volume()).job === undefined);
    cluster.start(agent);
    expect(await upgrading).toContain('its PostgreSQL upgrade failed');
    await shop.expectOldVersion();

    await shop.sql('drop table slow');
    const update = [
      'update',
      shop.service,
      '--image',
      newImage,
      '--volume-rm',
      oldPath,
      '-v',
      `data:${newPath}`,
      '--yes',
    ];
    expect(await skep(update, 4)).toContain('--upgrade-postgres');
    expect(await skep([...update, '--upgrade-postgres'])).toContain('The row counts match');
    await skep(['rollback', shop.service, '--data', '--yes']);
    await shop.expectOldVersion();
  },
  timeout,
);
