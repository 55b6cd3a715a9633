import { describe, expect, test } from 'vitest';
import { databaseSpec, MirrorWorld, sampleDatabase } from '../../../../test/kit/mirror/mirror-world.ts';
import { drivePage } from '../../../../test/kit/tui/page-driver.ts';
import { mirrorAnswers } from '../../../agent/mirror/answers.ts';
import { primaryStatusSchema } from '../../../api/mirror/protocol.ts';
import { failoverReserve } from '../../../scheduler/core/volumes/failover-reserve.ts';
import { volumeKey } from '../../../store/core/keys.ts';
import { restoredValue } from '../../../store/core/restored-orders.ts';
import { volumePage } from '../../../tui/core/volumes/volume-pages.ts';
import { mirrorNotes } from '../../volumes/failover-problems.ts';
import { standbyKind } from '../../volumes/standby.ts';
import { homesText } from '../../volumes/why.ts';

describe('the plan', () => {
  test('states the cost, and what the mirror does not protect', async () => {
    const world = await MirrorWorld.begin();
    world.primary = { ...world.primary, hasUnloggedTables: true, otherFiles: ['dump.sql'] };

    const { volumes, warnings } = await world.app.plan(databaseSpec('15m'));
    expect(volumes[0]).toMatchObject({
      failover: expect.stringContaining('round trip'),
      differences: [{ after: 'automatic, losing no confirmed commits' }],
    });
    expect(warnings.join()).toMatch(/unlogged tables, dump\.sql.*uploads, may be older/);
  });

  test.for([
    ['lossless', { state: 'unsupported', reason: 'fsync is off' }, {}, 'fsync is off'],
    ['15m', { state: 'unresponsive', reason: 'timed out' }, {}, 'timed out'],
    ['lossless', { state: 'absent' }, {}, 'does not contain a PostgreSQL database'],
    [
      'lossless',
      { state: 'running' },
      { others: 'job: {image: "j:1", volumes: ["data:/d"]}' },
      'with write access',
    ],
    [
      'lossless',
      { state: 'running' },
      { others: 'job: {image: "j:1", volumes: ["data:/d:ro", "more:/m"]}' },
      'together with volume more',
    ],
  ] as const)('with %s is rejected for %j %j', async ([setting, status, parts, reason]) => {
    const world = await MirrorWorld.begin();
    world.primary = status;

    await expect(world.app.plan(databaseSpec(setting, parts))).rejects.toMatchObject({
      message: expect.stringContaining(reason),
      hint: expect.stringContaining(status.state === 'absent' ? 'loss limit' : 'mirror: false'),
    });
    expect((await world.app.plan(databaseSpec('{maxLoss: 15m, mirror: false}', parts))).hasChanges).toBe(
      true,
    );
  });

  test('on a host without service networking, only lossless is rejected, and for that reason', async () => {
    const world = await MirrorWorld.begin();
    world.primary = primaryStatusSchema.parse(
      await mirrorAnswers(undefined)({ action: 'primary', volumeId: 'v' }),
    );

    await expect(world.app.plan(databaseSpec('lossless'))).rejects.toMatchObject({
      message: expect.stringContaining('service networking'),
      hint: expect.stringContaining('skep doctor'),
    });
    expect((await world.app.plan(databaseSpec('15m'))).hasChanges).toBe(true);
  });

  test.for([
    ['off', '', 'deletes the mirror'],
    [
      '15m',
      'x-skep: {schedules: {dump: {cron: "0 3 * * *", command: [pg_dump]}}}',
      'dump discards the mirror',
    ],
  ] as const)('with %s %s warns that the mirror is lost', async ([setting, db, warning]) => {
    const { app } = await MirrorWorld.paired();
    expect((await app.plan(databaseSpec(setting, { db }))).warnings.join()).toContain(warning);
  });

  test('stops a lossless update whose command would disable the mirror', async () => {
    const { app } = await MirrorWorld.paired();
    const plan = (options: string) =>
      app.plan(databaseSpec('lossless', { db: `command: "postgres ${options}"` }));

    for (const options of [
      '-c fsync=off',
      '--synchronous-commit=local',
      '-carchive_mode=on',
      '-c unix_socket_directories=/tmp',
    ])
      await expect(plan(options)).rejects.toThrow('unsupported value');
    expect(
      (await plan('-c fsync=on -c wal_level=logical -c unix_socket_directories=/tmp,/var/run/postgresql'))
        .hasChanges,
    ).toBe(true);
  });
});

describe('a running primary', () => {
  test('is restarted only once, even if that does not help', async () => {
    const world = await MirrorWorld.begin();
    world.primary.state = 'unprepared';
    await world.app.up(databaseSpec('15m'));
    await world.app.pass(120_000);

    expect(world.app.started).toHaveLength(2);
    expect(await world.problems()).toContain('has not restarted with its replication settings');
  });

  test('is not paused for a periodic sync that began before it was detected', async () => {
    const { world, app } = await MirrorWorld.paired();
    const job = { id: 'a'.repeat(16), kind: 'copy', since: 0 } as const;
    await world.store({ ...world.volume, mirror: undefined, job });
    await app.pass(6_000);

    expect(world.volume.job?.cancelledBy).toBe('mirror setup');
  });

  test('is shown with its mirror and lag, but not its superuser', async () => {
    const { world, app, home, mirror } = await MirrorWorld.paired();
    const view = await app.call('getVolume', { params: world.params });

    expect([view.failsOverTo, view.problems]).toEqual([mirror, []]);
    expect(JSON.stringify(view)).not.toContain('owner');

    const page = drivePage(volumePage(world.params));
    page.send({ kind: 'shown' });
    page.send({ kind: 'answer', id: 'volume', value: view });
    for (const text of [mirrorNotes(app.state).join(), homesText(app.state, 'shop_db'), page.screen()])
      expect(text).toContain(`primary on ${home}, mirror on ${mirror}, lag <1M`);
    expect(failoverReserve(app.state, mirror)?.reserved?.containers).toBe(1);

    world.primary.streams = [{ id: world.followers[0]?.id ?? '', lagBytes: 2 ** 31 }];
    await app.pass(6_000);
    expect(await world.problems()).toContain('too slowly');
  });

  test('that must be lossless gets no periodic copies if it stops qualifying', async () => {
    const { world, app } = await MirrorWorld.paired();
    await app.up(databaseSpec('lossless'));
    world.primary = { state: 'unsupported', reason: 'it has additional tablespaces' };
    await app.pass(30_000);

    expect(await world.problems()).toMatch(/additional tablespaces.*mirror: false/);
    expect([world.followers, standbyKind.due?.(app.state, world.volume, 0)]).toEqual([[], undefined]);
  });

  test.for([
    ['its disk never responds', 1, 45_000],
    ['it keeps restarting', 9, 15_000],
  ] as const)('keeps the mirror while its agent starts, but not if %s', async ([, starts, upMs]) => {
    const { world, app, mirror, third } = await MirrorWorld.paired();
    const hosts = () => world.followers.map(({ cellId }) => cellId);
    for (let start = 0; start < starts; start++) {
      await app.setCell(mirror, true, { volumeDisk: undefined, registeredAt: app.server.clock.now() });
      await app.pass(15_000);
      if (start === 0) expect(hosts()).toEqual([mirror]);
      await app.pass(upMs - 15_000);
    }

    expect(hosts()).toEqual([mirror, third]);
  });

  test('gets a new mirror, and keeps the lost one until that is in sync', async () => {
    const { world, app, mirror, third } = await MirrorWorld.paired();
    await world.setHost(mirror, false);
    await world.request({ kind: 'unpair' });
    world.follower = { phase: 'cloning', percent: 40 };
    await app.pass(130_000);

    expect(world.followers.map(({ cellId }) => cellId)).toEqual([mirror, third]);
    expect(await world.problems()).toContain(`the mirror on ${third} is being built (40%)`);
    await world.pair();
    expect([world.followers.length, app.state.volumes.discards.has(mirror)]).toEqual([1, true]);
  });
});

describe('a lost primary', () => {
  test('fails over only once its database is silent too, and can then no longer unpair', async () => {
    const { world, app, home, mirror } = await MirrorWorld.paired();
    const before = world.volume;
    await world.setHost(home, false);
    await app.pass(90_000);
    expect(world.sealed).toEqual([]);
    expect(await world.problems()).not.toContain('--lost');
    await expect(app.call('removeFailover', { params: world.params })).rejects.toThrow('only current copy');

    world.probe = 'nothing';
    await app.until(() => app.instance('db')?.cellId === mirror);
    expect(world.volume).toMatchObject({ data: world.sealed[0], sets: [{ id: before.data, kind: 'aside' }] });
    expect(await world.request({ kind: 'unpair' }, before)).toBe('ResourceConflict');
    expect(mirrorNotes(app.state).join()).toContain(`failed over from ${home} to ${mirror}`);
  });

  test('stays the primary if it unpairs during the seal', async () => {
    const { world, app, home } = await MirrorWorld.paired();
    world.probe = 'nothing';
    world.onSeal = () => world.request({ kind: 'unpair' });
    await world.setHost(home, false);
    await app.pass(30_000);

    expect([world.sealed.length, world.volume.home]).toEqual([1, home]);
  });

  test('with no mirror in sync waits for an operator, who can take over the outdated one', async () => {
    const { world, app, home, mirror } = await MirrorWorld.paired();
    await world.request({ kind: 'unpair' });
    world.probe = 'nothing';
    await world.setHost(home, false);
    await app.pass(300_000);

    expect(await world.problems()).toMatch(/its mirror was not in sync.*skep volume takeover/);
    expect(await app.call('getTakeover', { params: world.params })).toMatchObject({ from: home, to: mirror });
  });

  test('on a healthy host fails over after a minute', async () => {
    const { world, app, mirror } = await MirrorWorld.paired();
    world.primary = { state: 'stopped' };
    world.probe = 'kernel';
    await app.pass(50_000);
    expect(world.sealed).toEqual([]);

    await app.until(() => world.volume.home === mirror);
  });
});

describe('a switchover', () => {
  test.for([
    ['reuses the old data', {}, 5, 0],
    ['keeps old data that has other files', { otherFiles: ['dump.sql'] as string[] }, 5, 1],
    ['keeps old data that is ahead of the fork', {}, 9, 1],
  ] as const)('in a drain %s', async ([, found, lsn, oldCopies]) => {
    const { world, app, home, mirror } = await MirrorWorld.paired();
    world.primary = { ...world.primary, ...found };
    world.shutdown = { timeline: 1, lsn };
    const plan = await app.call('plan', { body: { kind: 'drain', cells: [home] } });
    expect([plan.moves[0]?.to, plan.unplaced, plan.volumes]).toEqual([mirror, [], undefined]);

    await app.call('drainCell', { params: { id: home }, body: {} });
    await app.until(() => world.volume.ended?.['move'] !== undefined);
    expect(world.volume.ended?.['move']?.text).toContain(`switched over from ${home} to ${mirror}`);
    expect(world.volume.sets).toHaveLength(oldCopies);
  });

  test('keeps the drain open after the database has stopped', async () => {
    const { world, app, home } = await MirrorWorld.paired();
    const drain = () => app.call('getDrain', { params: { id: home } });
    let whileSealing: unknown;
    world.onSeal = async () => (whileSealing = await drain());

    await app.call('drainCell', { params: { id: home }, body: {} });
    await app.until(() => world.volume.ended?.['move'] !== undefined);
    expect(whileSealing).toMatchObject({ done: false, rows: [{ guid: 'shop_db', state: 'stopping' }] });
    expect(await drain()).toMatchObject({ done: true });
  });

  test('to a third host stops nothing until a mirror there is in sync', async () => {
    const { world, app, third } = await MirrorWorld.paired();
    await app.call('moveVolume', { params: world.params, body: { cell: third } });
    await app.pass(30_000);
    expect([world.followers.length, app.stopped]).toEqual([2, []]);

    await world.pair();
    await app.until(() => app.instance('db')?.cellId === third);
  });

  test('is not used for a database with unlogged tables', async () => {
    const { world, app, mirror } = await MirrorWorld.paired();
    world.primary.hasUnloggedTables = true;
    await app.call('moveVolume', { params: world.params, body: { cell: mirror } });
    await app.pass(30_000);

    expect(world.sealed).toEqual([]);
  });
});

test("a restored record grants nothing until the mirror's host confirms that it did not take over", async () => {
  const { world, app } = await MirrorWorld.paired();
  const [key, old] = [volumeKey(world.params), world.followers[0]];
  world.newestEpoch = 2;
  await app.server.put(key, restoredValue(key, JSON.stringify(world.volume), 0));
  await app.pass(20_000);
  expect(await world.request({ kind: 'unpair' })).toBe('ResourceConflict');
  expect(await world.problems()).toContain('skep volume use');

  world.newestEpoch = 1;
  await app.pass(5_000);
  expect(await world.request({ kind: 'unpair' })).toBe('');
  expect(world.followers.map(({ id }) => id)).not.toContain(old?.id);
});

describe('the last mirror that was in sync', () => {
  test.for(['restore', 'reset'])('survives a %s, and is offered if the primary is lost', async (cause) => {
    const { world, app, home, mirror } = await MirrorWorld.paired();
    const [key, id] = [volumeKey(world.params), world.followers[0]?.id];
    if (cause === 'reset') await world.request({ kind: 'reset' });
    else await app.server.put(key, restoredValue(key, JSON.stringify(world.volume), 0));
    await world.setHost(home, false);
    await app.pass(90_000);

    expect(await app.call('getTakeover', { params: world.params })).toMatchObject({
      to: mirror,
      copies: [{ id }],
    });
  });

  test('is sealed and never deleted if the primary runs another database', async () => {
    const { world, app } = await MirrorWorld.paired();
    const id = world.followers[0]?.id;
    world.primary.database = { ...sampleDatabase, systemId: '2' };
    await app.pass(10_000);
    await world.pair();
    await app.pass(60_000);

    expect([world.sealed, world.volume.mirror?.retired, app.state.volumes.discards.size]).toEqual([
      [id],
      undefined,
      0,
    ]);
  });

  test('is not reported as ready if it breaks while the primary is stopped', async () => {
    const { world, app } = await MirrorWorld.paired();
    world.primary = { state: 'stopped' };
    world.follower = { phase: 'following', isDown: true, error: 'bad checksum' };
    await app.pass(10_000);

    expect(await world.problems()).toContain('bad checksum');
  });

  test('is not given up for a command that the plan can reject', async () => {
    const { app } = await MirrorWorld.paired();
    await expect(app.plan(databaseSpec('lossless', { db: 'command: sh -c postgres' }))).rejects.toThrow(
      'its command must be',
    );
  });
});

describe('after a change outside Skep', () => {
  test.for(['primary', 'follower', 'lag'])(
    'a follower that is ahead according to the %s is kept',
    async (source) => {
      const { world, app } = await MirrorWorld.paired();
      const id = world.followers[0]?.id ?? '';
      if (source === 'lag') world.primary.streams = [{ id, lagBytes: -1 }];
      else if (source === 'follower') world.follower.isAhead = true;
      else await world.request({ kind: 'reset', excluded: { follower: id, history: 'diverged' } });
      await app.until(() => world.volume.mirror?.pairedWith === undefined);
      world.follower.isAhead = false;
      expect(await world.problems()).toContain('may have commits that the database lacks');

      await app.pass(60_000);
      expect([world.sealed, world.followers.length, app.state.volumes.discards.size]).toEqual([[id], 1, 0]);
    },
  );

  test.for([true, false])('an altered follower is dropped (primary host up: %s)', async (isUp) => {
    const { world, app, home } = await MirrorWorld.paired();
    world.primary = { state: 'stopped' };
    world.follower = { phase: 'sealed', isAltered: true };
    world.probe = 'nothing';
    world.onSeal = () => Promise.reject(new Error('altered'));
    await world.setHost(home, isUp);
    await app.pass(90_000);

    expect([world.volume.home, world.volume.mirror?.pairedWith, world.followers]).toEqual([
      home,
      undefined,
      [],
    ]);
  });

  test('a kept follower is still sealed if the database fails over first', async () => {
    const { world, app, home } = await MirrorWorld.paired();
    const id = world.followers[0]?.id ?? '';
    world.onSeal = () => world.sealed.at(-1) === id && Promise.reject(new Error('not now'));
    await world.request({ kind: 'reset', excluded: { follower: id, history: 'diverged' } });
    await app.until(() => world.followers.length > 0);
    await world.pair();
    world.probe = 'nothing';
    await world.setHost(home, false);
    await app.until(() => world.volume.home !== home);

    world.onSeal = () => undefined;
    world.sealed.length = 0;
    await app.pass(120_000);
    expect([world.sealed, world.volume.mirror?.retired]).toEqual([[id], undefined]);
  });

  test('blocked writes are an error, and an unreadable file is a warning', async () => {
    const { world, app } = await MirrorWorld.paired();
    const healthy = world.primary;
    world.primary = { ...healthy, outage: 'commits wait', configError: 'line 9', unreadableFile: 'a b' };
    await app.pass(6_000);
    expect(await world.problems()).toMatch(
      /"error".*blocked: commits wait.*line 9.*chown -R 999:999 '.*\/a b'/,
    );

    world.primary = healthy;
    await app.pass(6_000);
    expect(await world.problems()).toBe('[]');
  });

  test('a server that cannot be queried stops counting as protected', async () => {
    const { world, app } = await MirrorWorld.paired();
    world.primary = { state: 'unresponsive', reason: 'timed out' };
    await app.pass(40_000);

    expect(await world.problems()).toContain('cannot query PostgreSQL');
  });
});

test('a database that is still initializing is pending, but only for a minute', async () => {
  const world = await MirrorWorld.begin();
  world.primary.state = 'unprepared';
  await world.app.up(databaseSpec('15m'));
  world.primary = { state: 'unresponsive', reason: 'there is no server socket' };
  const obstacle = () => world.volume.failover?.obstacle;

  await world.app.pass(20_000);
  expect(obstacle()).toMatchObject({ text: expect.stringContaining('no server socket'), isPending: true });

  await world.app.pass(60_000);
  expect(obstacle()).not.toHaveProperty('isPending');
});

test('marks are stored at intervals, and as soon as the primary stops', async () => {
  const { world, app } = await MirrorWorld.paired();
  const stored = [];
  for (const [lsn, state] of [
    [1, 'running'],
    [2, 'running'],
    [3, 'stopped'],
  ] as const) {
    const mark = { lsn, file: '0'.repeat(24), offset: lsn, hash: 'h' };
    world.primary = { ...world.primary, state, marks: { [world.followers[0]?.id ?? '']: mark } };
    await app.pass(6_000);
    stored.push(world.followers[0]?.mark?.lsn);
  }

  expect(stored).toEqual([1, 1, 3]);
});
