/**
 * The behaviour of PostgreSQL that mirrors rely on, for the fake and for real servers. SKEP_TEST_POSTGRES lists local
 * images to test instead of Debian's version, separated by commas.
 */
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { followerPrefix } from '../../src/agent/mirror/postgres/core/command.ts';
import { observationQuery } from '../../src/agent/mirror/postgres/core/queries.ts';
import { mayRejoin } from '../../src/rules/mirror.ts';
import { run } from '../kit/e2e-cluster.ts';
import { buildPostgresImage, postgresImage } from '../kit/mirror/database.ts';
import { fakePair, RealPair } from '../kit/mirror/pairs.ts';
import { eventually, until } from '../kit/wait.ts';

const images = process.env['SKEP_TEST_POSTGRES']?.split(',') ?? [postgresImage];
const timeout = 900_000;

beforeAll(async () => {
  if (images.includes(postgresImage))
    await run('docker', ['load', '-i', await buildPostgresImage()], { deadlineMs: timeout });
}, timeout);

async function startPair(image: string): Promise<RealPair> {
  const pair = new RealPair();
  onTestFinished(() => pair.remove(), timeout);
  await pair.start(image);
  return pair;
}

test.for(['fake', ...images])('%s replicates as the safety rules assume', { timeout }, async (image) => {
  const pair = image === 'fake' ? fakePair() : await startPair(image);

  // A follower is reported as synchronous before the checkpointer makes commits wait.
  await pair.follow();
  await pair.stallCheckpointer(true);
  await pair.waitForFollower(true);
  await until(async () => (await pair.stream())?.isSynchronous);
  await pair.killFollower();

  let proof: number | undefined;
  const proving = pair.prove().then((lsn) => (proof = lsn));
  expect([await pair.commit(), proof]).toEqual([true, undefined]);

  // After the proof, commits wait for the follower. A restart still makes them visible.
  await pair.stallCheckpointer(false);
  const position = await proving;
  expect([await pair.commit(), await pair.visibleRows()]).toEqual([false, 1]);
  await pair.crashPrimary();
  expect(await pair.visibleRows()).toBe(2);

  await pair.follow();
  await until(async () => ((await pair.stream())?.replayed ?? -1) >= position);
  expect(await pair.commit()).toBe(true);

  // Sealing works after a crash and can be repeated. From then on, the follower confirms nothing.
  await pair.killFollower();
  await pair.seal();
  await pair.seal();
  expect([await pair.commit(), await pair.rowsOfSealed()]).toEqual([false, 3]);

  await pair.waitForFollower(false);
  await eventually(async () => expect(await pair.visibleRows()).toBe(4));
});

const unsupported = [
  ['alter role postgres set synchronous_commit = off', 'alter role postgres reset all', 'synchronous_commit'],
  [
    "alter system set synchronous_standby_names = ''",
    'alter system reset all',
    'its own synchronous_standby_names',
  ],
  ['alter system set full_page_writes = off', 'alter system reset all', 'full_page_writes'],
  [
    "select pg_create_physical_replication_slot('s')",
    "select pg_drop_replication_slot('s')",
    'replication slots',
  ],
] as const;

/** A WAL switch is over in milliseconds, so a temporary view stands in for the positions that a follower reports. */
async function observeLag(pair: RealPair, received: string, replayed: string): Promise<number | undefined> {
  const view = `create temp view pg_stat_replication as select
    '${followerPrefix}f' as application_name, -1 as client_port, 'streaming' as state, 'sync' as sync_state,
    now() as backend_start, ${received} as flush_lsn, ${replayed} as replay_lsn;`;

  const seen = observationQuery.schema.parse(JSON.parse(await pair.sql(`${view} ${observationQuery.sql}`)));
  return seen.streams[0]?.lagBytes;
}

describe.for(images)('%s', (image) => {
  test('reports a follower as ahead only if it has WAL that the primary lacks', { timeout }, async () => {
    const pair = await startPair(image);
    await pair.sql('select pg_switch_wal()');
    await pair.sql('checkpoint');
    const flushed = Number(await pair.sql("select pg_current_wal_flush_lsn() - '0/0'"));
    const segmentEnd = (Math.floor(flushed / 2 ** 24) + 1) * 2 ** 24;
    const lsn = (position: number): string => `'0/${position.toString(16)}'::pg_lsn`;

    expect(await observeLag(pair, lsn(flushed), lsn(segmentEnd))).toBeGreaterThanOrEqual(0);
    expect(await observeLag(pair, lsn(segmentEnd), lsn(segmentEnd))).toBeLessThan(0);
    expect(await observeLag(pair, lsn(flushed), lsn(segmentEnd - 8))).toBeLessThan(0);
  });

  test('can be inspected and switched over, and leaves no Skep files in either copy', {
    timeout,
  }, async () => {
    const pair = await startPair(image);
    for (const [change, undo, reason] of unsupported) {
      await pair.sql(change).then(() => pair.server.reload());
      await eventually(async () => expect(await pair.server.check()).toContain(reason));
      await pair.sql(undo).then(() => pair.server.reload());
    }

    await pair.sql(`create database "host=x ' \\ é"`);
    await pair.sql('create extension pg_trgm; create unlogged table cache ()');
    expect(await pair.server.check()).toMatchObject({
      hasUnloggedTables: true,
      extensions: expect.arrayContaining(['pg_trgm']),
    });

    await pair.follow();
    await pair.waitForFollower(true);
    await pair.sql("alter system set work_mem = '7MB'");
    await pair.copyConfig();
    expect(mayRejoin(await pair.stopPrimary(), await pair.seal())).toBe(true);

    const write =
      "insert into rows default values returning current_setting('work_mem'), (select count(*) from pg_replication_slots)";
    for (const which of ['primary', 'copy'] as const)
      expect(await pair.sqlWithoutSkep(which, write)).toBe('7MB|0');
  });
});
