/** What happens to a mirrored PostgreSQL when people and other programs change it. See mirror.test.ts for the images. */
import { expect, onTestFinished } from 'vitest';
import { longTest } from '../kit/long-run.ts';
import { buildPostgresImage, postgresImage } from '../kit/mirror/database.ts';
import { docker } from '../kit/mirror/pairs.ts';
import { poll, SupervisedPair } from '../kit/mirror/supervised-pair.ts';

const images = process.env['SKEP_TEST_POSTGRES']?.split(',') ?? [postgresImage];
const timeout = 900_000;

const insert = "insert into rows values ('')";
const archive = 'tar cf ../old.tar . || [ $? = 1 ]';
const changes = {
  empties: 'rm -rf ./*',
  replaces: 'rm -rf ./* && tar xf ../old.tar',
  overwrites: 'tar xf ../old.tar --overwrite',
};

let loading: Promise<unknown> | undefined;

async function startPair(image: string, options: readonly string[] = []): Promise<SupervisedPair> {
  if (image === postgresImage) loading ??= buildPostgresImage().then((file) => docker('load', '-i', file));
  await loading;

  const pair = new SupervisedPair(image);
  onTestFinished(() => pair.remove(), timeout);
  await pair.createDatabase(options);
  await pair.addFollower();
  return pair;
}

function scenario(
  title: string,
  play: (pair: SupervisedPair) => Promise<void>,
  options: readonly string[] = [],
): void {
  for (const image of images)
    longTest(`${title} (${image})`, async () => play(await startPair(image, options)), timeout);
}

async function commitAndAwaitMark(pair: SupervisedPair) {
  await pair.sql(insert);
  const lsn = Number(await pair.sql("select pg_current_wal_flush_lsn() - '0/0'"));
  return await poll(async () => {
    const mark = (await pair.primaryStatus(false)).marks?.[pair.follower];
    if (mark === undefined || mark.lsn < lsn) throw new Error('the mark has not advanced');
    return mark;
  });
}

scenario('the mirror keeps its commits if the primary is restored from an archive', async (pair) => {
  await pair.stopPrimary();
  pair.shell(pair.id, archive);
  await pair.startPrimary();
  await pair.paired();
  await pair.sql('insert into rows select generate_series(1, 50000)');

  await pair.stopPrimary();
  pair.shell(pair.id, changes.replaces);
  await pair.startPrimary();
  await poll(() => expect(pair.isGateClosed).toBe(false));
  await pair.sql(insert);
  expect(pair.mirror.pairedWith).toBeUndefined();
  expect(pair.mirror.retired).toMatchObject({ id: pair.follower, isLastCopy: true });

  await pair.seal();
  expect(await pair.sqlOnFollower('select count(*) from rows')).toBe('50000');
});

for (const [verb, change] of Object.entries(changes))
  scenario(`a primary is stopped if root ${verb} its directory`, async (pair) => {
    pair.shell(pair.id, archive);
    await commitAndAwaitMark(pair);
    pair.shell(pair.id, change);

    await poll(async () =>
      expect(await docker('inspect', '-f', '{{.State.Running}}', pair.id)).toBe('false'),
    );
    expect(pair.mirror.pairedWith).toBe(pair.follower);
    await pair.seal();
    expect(await pair.sqlOnFollower('select count(*) from rows')).toBe('1');
  });

scenario('a primary keeps its mirror through crashes', async (pair) => {
  for (let round = 0; round < 2; round++) {
    await pair.sql('select pg_switch_wal()');
    await commitAndAwaitMark(pair);
    await docker('kill', pair.id);
    await pair.stopPrimary();
    await pair.startPrimary();
    await pair.paired();
  }
});

scenario('a file that only root can read is reported before a clone fails', async (pair) => {
  expect((await pair.primaryStatus()).unreadableFile).toBeUndefined();
  pair.shell(pair.id, 'cp pg_hba.conf pg_hba.conf.bak');
  expect(await pair.primaryStatus()).toMatchObject({ state: 'running', unreadableFile: 'pg_hba.conf.bak' });

  pair.shell(pair.id, 'chown --reference=pg_hba.conf pg_hba.conf.bak');
  expect((await pair.primaryStatus()).unreadableFile).toBeUndefined();
  await pair.addFollower();
});

// As with a disk snapshot, this leaves the files that identify the directory alone.
const rollBack = 'tar xf ../old.tar --overwrite ./pg_wal';

for (const [verb, change] of Object.entries({ ...changes, 'rolls back': rollBack }))
  scenario(`a follower is never promoted after root ${verb} its directory`, async (pair) => {
    pair.shell(pair.follower, archive);
    await pair.sql(insert);
    if (change === rollBack) {
      const mark = { ...(await commitAndAwaitMark(pair)), savedAt: 0 };
      pair.mirror = { ...pair.mirror, followers: pair.mirror.followers.map((one) => ({ ...one, mark })) };
    }
    pair.shell(pair.follower, change);

    await poll(async () => expect(await pair.followerStatus()).toMatchObject({ isAltered: true }));
    await expect(pair.seal()).rejects.toThrow('outside Skep');
    await pair.sql(insert);
    expect(pair.mirror.pairedWith).toBeUndefined();
  });

scenario('a role or database setting cannot hide synchronous_commit=off', async (pair) => {
  for (const scope of ['role', 'database']) {
    await pair.sql(`alter ${scope} postgres set synchronous_commit = on`);
    await pair.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'skep'");
    expect((await pair.primaryStatus(false)).state).toBe('running');

    await pair.sql('alter system set synchronous_commit = off');
    await pair.sql('select pg_reload_conf()');
    await poll(() => expect(pair.mirror.pairedWith).toBeUndefined());
    expect((await pair.primaryStatus()).reason).toContain('synchronous_commit');

    await pair.sql('alter system reset all');
    await pair.sql('select pg_reload_conf()');
    await pair.paired();
    expect((await pair.primaryStatus()).state).toBe('running');
    await pair.sql(`alter ${scope} postgres reset all`);
  }
});

scenario('a configuration with an error does not block commits, and is not copied', async (pair) => {
  const settings =
    "select string_agg(name || setting, ' ') || current_setting('app.key') from pg_settings where name !~ 'wal_keep|standby_names'";
  pair.shell(
    pair.id,
    String.raw`printf '%s\n' work_mem=7MB log_statement=ddl "app.key='it''s \\\\'" max_connections=99 >>postgresql.conf`,
  );
  pair.shell(pair.id, 'cp -p postgresql.conf ..');
  await pair.sql('select pg_reload_conf()');
  const before = await poll(() => pair.sql(settings));
  expect((await pair.primaryStatus()).configError).toBeUndefined();

  for (const line of ['work_mme = 8MB', "work_mem = 'unclosed"]) {
    pair.shell(pair.id, `echo "${line}" >>postgresql.conf`);
    await pair.controlFollower('pause');
    await poll(async () => expect(await pair.sql('show synchronous_standby_names')).toBe(''));
    await pair.sql(insert);
    expect(await pair.sql(settings)).toBe(before);
    expect((await pair.primaryStatus()).configError).toContain('postgresql.conf, line');

    await pair.controlFollower('unpause');
    await poll(async () =>
      expect((await pair.followerStatus(line)).error).toContain('postgresql.conf, line'),
    );
    expect(pair.shell(pair.follower, 'cat postgresql.conf')).not.toContain(line);
    pair.shell(pair.id, 'cp -p ../postgresql.conf .');
    await pair.paired();
  }
});

scenario(
  'a configuration is reported if a server could not start with it',
  async (pair) => {
    for (const [file, change] of [
      ['postgresql.conf', 'echo shared_buffers=8XB >>'],
      ['postgresql.conf', 'chown 0'],
      ['pg_hba.conf', 'echo host all all all trsut >>'],
      ['pg_hba.conf', 'echo hots >>'],
    ] as const) {
      pair.shell(pair.id, `cp -p ${file} ..; ${change} ${file}`);
      await poll(async () => expect((await pair.primaryStatus(false)).configError).toContain(file));
      pair.shell(pair.id, `cp -p ../${file} .`);
      await poll(async () => expect((await pair.primaryStatus(false)).configError).toBeUndefined());
    }
  },
  ['-c', 'max_connections=50'],
);

scenario('an error in postgresql.auto.conf does not block commits', async (pair) => {
  await pair.sql("alter system set work_mem = '7MB'");
  await pair.sql('select pg_reload_conf()');
  const describe = () => pair.shell(pair.id, 'stat -c %a postgresql.auto.conf; cat postgresql.auto.conf');

  for (const change of [
    'echo work_mme=8MB >>postgresql.auto.conf',
    `echo "work_mme = 'unclosed" | tee -a postgresql.conf postgresql.auto.conf`,
  ]) {
    pair.shell(pair.id, change);
    const before = describe();
    await pair.controlFollower('pause');
    await pair.sql(insert);
    expect(await pair.sql('show work_mem')).toBe('7MB');
    await poll(() => expect([pair.isGateClosed, describe()]).toEqual([false, before]));
    expect((await pair.primaryStatus()).configError).toContain('.conf, line');

    pair.shell(pair.id, 'sed -i /work_mme/d postgresql.conf postgresql.auto.conf');
    await pair.controlFollower('unpause');
    await pair.paired();
  }

  // This is what a power cut during the reload leaves behind.
  await pair.stopPrimary();
  pair.shell(pair.id, 'chmod 1300 postgresql.auto.conf');
  await pair.startPrimary();
  expect(await poll(() => pair.sql('show work_mem'))).toBe('7MB');
});

scenario('blocked commits are an outage even while Skep is locked out', async (pair) => {
  pair.shell(pair.id, "sed -i '1i local all all reject' pg_hba.conf; echo work_mme=8MB >>postgresql.conf");
  await pair.sql('select pg_reload_conf()');
  await pair.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name = 'skep'");
  await pair.controlFollower('pause');
  const committing = pair.sql(insert).catch(() => undefined);
  await poll(async () =>
    expect((await pair.primaryStatus(false)).outage).toMatch(/commits still wait.*pg_hba/),
  );

  pair.shell(pair.id, 'sed -i /work_mme/d postgresql.conf');
  await committing;
  await poll(async () => expect((await pair.primaryStatus(false)).outage).toBeUndefined());
  await pair.sql(insert);
});

scenario("the primary's files show whether a retired follower is the last copy", async (pair) => {
  pair.shell(pair.id, archive);
  const mark = { ...(await commitAndAwaitMark(pair)), savedAt: 0 };
  const { followers, database } = pair.mirror;
  const retired = { ...(followers[0] ?? expect.unreachable()), database };
  const hasHistory = async (fields: object) => {
    pair.mirror = { term: 0, followers: [], retired: { ...retired, ...fields } };
    return (await pair.primaryStatus(false)).hasRetiredHistory;
  };

  expect(await hasHistory({ mark })).toBe(true);
  expect(await hasHistory({ database: { ...database, systemId: '1' } })).toBe(false);
  await pair.sql(insert);
  await pair.stopPrimary();
  for (const change of [changes.replaces, changes.empties]) {
    pair.shell(pair.id, change);
    expect(await hasHistory({ mark })).toBe(false);
  }
});

scenario('a server that moves its socket runs without the mirror', async (pair) => {
  await pair.stopPrimary();
  await pair.startPrimary(['-c', 'unix_socket_directories=/tmp']);
  await poll(() => expect([pair.isGateClosed, pair.mirror.pairedWith]).toEqual([false, undefined]));

  await pair.sql(insert);
  expect((await pair.primaryStatus()).reason).toContain('unix_socket_directories');
});

scenario('a database can have 64 MB WAL segments', async (pair) => {
  await pair.stopPrimary();
  await pair.runTool('sh', '-c', 'pg_resetwal --wal-segsize=64 "$PGDATA"');
  pair.mirror = { term: pair.mirror.term + 1, followers: [] };
  await pair.startPrimary(['-c', 'min_wal_size=320MB']);

  await pair.addFollower();
  expect(await pair.sql('show wal_segment_size')).toBe('64MB');
});

scenario(
  'a mirror pairs while clients use every connection',
  async (pair) => {
    await pair.controlFollower('pause');
    const client =
      'while :; do psql -h /var/run/postgresql -U postgres -c "select pg_sleep(900)"; sleep 1; done';
    for (let count = 0; count < 5; count++) await docker('exec', '-d', pair.id, 'sh', '-c', client);
    await poll(() => expect(pair.sql('select 1')).rejects.toThrow('too many clients'));
    await poll(() => expect(pair.mirror.pairedWith).toBeUndefined());

    await pair.controlFollower('unpause');
    await pair.paired();
    const { state, configHash } = await pair.primaryStatus();
    expect(state).toBe('running');
    await poll(async () => expect((await pair.followerStatus(configHash)).configHash).toMatch(/^\w{32}$/));
  },
  ['-c', 'max_connections=5'],
);

scenario('the postgres database can be dropped and recreated', async (pair) => {
  await pair.sql('drop database postgres', { database: 'template1' });
  await pair.sql('create database postgres template template0', { database: 'template1' });

  await poll(async () => expect((await pair.primaryStatus()).streams).toHaveLength(1));
  expect(pair.mirror.pairedWith).toBe(pair.follower);
});

scenario('a bulk import on a slow link keeps its mirror', async (pair) => {
  pair.isLinkSlow = true;
  const fillSegment = `${insert}; select pg_switch_wal();`;
  await pair.sql(`begin; ${fillSegment.repeat(16)} checkpoint; rollback`);
  pair.isLinkSlow = false;

  await pair.sql(insert);
  await pair.paired();
  await pair.seal();
  expect(await pair.sqlOnFollower('select count(*) from rows')).toBe('1');
});
