import { describe, expect, test } from 'vitest';
import { buildActual } from '../../test/kit/builders.ts';
import { instance, World } from '../../test/kit/tui/log-feed-world.ts';

describe('all instances of an LRP', () => {
  test('adds a note when the instance list may be stale', async () => {
    const world = new World().begin();
    await world.instances(instance(0));
    world.stale('no quorum');
    await world.clock.advance(200);
    expect(world.texts()).toEqual(['-- output may be stale: no quorum --']);
    await world.end();
  });

  test('orders lines by timestamp and labels them with their source', async () => {
    const world = new World().begin({ since: 5 });
    await world.instances(instance(0), instance(1));
    expect(world.logs.map(({ query }) => query)).toMatchObject([
      { kind: 'logs', target: 'web/0', instanceGuid: 'guid-0', follow: true, tail: 100, since: 5 },
      { kind: 'logs', target: 'web/1', follow: true, tail: 100, since: 5 },
    ]);
    for (const log of world.logs) await log.opens();
    await world.log(0).line(10, 'a');
    await world.log(0).line(30, 'c');
    await world.log(1).line(20, 'b', 'stderr');
    await world.clock.advance(1_000);
    expect(world.texts()).toEqual(['web/0: a', 'web/1: b', 'web/0: c']);
    expect(world.lines[1]).toMatchObject({ at: 20, cell: 'cell-1', stream: 'stderr' });
    await world.end();
    expect(world.clock.pendingTimers).toBe(0);
  });

  test('reads a new instance from the start, with notes when instances join or exit', async () => {
    const world = new World().begin();
    await world.instances(instance(0));
    await world.log(0).opens();
    await world.instances(instance(0), instance(1));
    expect(world.log(1).query.tail).toBeUndefined();
    await world.log(1).opens();
    await world.log(0).line(10, 'last words');
    await world.log(0).says({ kind: 'exit', code: 137 });
    await world.clock.advance(1_000);
    expect(world.texts()).toEqual([
      '-- new instance: web/1 on cell-1 --',
      'web/0: last words',
      'web/0: -- web/0 exit 137 on cell-1 --',
    ]);
    await world.end();
  });

  test('timestamps an exit note with the exit time, not the viewing time', async () => {
    const world = new World().begin();
    await world.clock.advance(60_000);
    await world.instances(instance(0), instance(1));
    for (const log of world.logs) await log.opens();
    await world.log(0).line(10_000, 'last words');
    const end = { cellId: 'cell-1', at: 10_200, ranMs: 200, code: 3, nextTryAt: world.clock.now() + 96_000 };
    await world.log(0).says({ kind: 'exit', code: 3, end });
    // Simulate a cell that runs an older release.
    await world.log(1).line(20_000, 'older words');
    await world.log(1).says({ kind: 'exit', code: 4 });
    await world.clock.advance(1_000);
    expect(world.lines.map(({ at, text }) => [at, text])).toEqual([
      [10_000, 'last words'],
      [10_200, `-- web/0 exit 3 after 0.2s on cell-1; retrying at at ${end.nextTryAt} --`],
      [20_000, 'older words'],
      [20_000, '-- web/1 exit 4 on cell-1 --'],
    ]);
    await world.end();
  });

  test('resumes after a lost connection without duplicating or losing lines', async () => {
    const world = new World().begin();
    await world.instances(instance(0));
    await world.log(0).opens();
    await world.log(0).line(10, 'a');
    await world.log(0).line(20, 'b');
    await world.log(0).line(20, 'b');
    await world.clock.advance(500);
    world.log(0).cut();
    world.breakWatch();
    await world.clock.advance(3_000);
    await world.instances(instance(0));
    expect(world.logs).toHaveLength(2);
    expect(world.log(1).query).toMatchObject({ target: 'web/0', since: 20 });
    await world.log(1).opens();
    // The workload wrote this line three times with the same timestamp.
    for (let times = 0; times < 3; times++) await world.log(1).line(20, 'b');
    await world.log(1).line(20, 'b2');
    await world.log(1).line(30, 'c');
    await world.clock.advance(1_000);
    expect(world.texts().filter((text) => text.startsWith('web'))).toEqual([
      'web/0: a',
      'web/0: b',
      'web/0: b',
      'web/0: b',
      'web/0: b2',
      'web/0: c',
    ]);
    expect(world.texts()).toContain('-- the server has gone; retrying --');
    expect(world.texts()).toContain('-- reconnected --');
    await world.end();
  });

  test('follows 50 instances, notes the rest and starts another when one exits', async () => {
    const world = new World().begin();
    const all = Array.from({ length: 60 }, (_, index) => instance(index));
    await world.instances(...all);
    expect(world.logs).toHaveLength(50);
    await world.log(3).opens();
    await world.log(3).says({ kind: 'exit', code: 0 });
    await world.clock.advance(500);
    expect(world.logs).toHaveLength(51);
    expect(world.log(50).query).toMatchObject({ target: 'web/50', tail: 100 });
    expect(world.texts()[0]).toContain('50 instances; open one of the other 10 to');
    await world.end();
  });

  test('adds a note when there are no instances', async () => {
    const world = new World().begin();
    await world.instances();
    await world.clock.advance(500);
    expect(world.texts()[0]).toContain('no instance has a container');
    await world.end();
  });

  test('reports a service that does not exist', async () => {
    const world = new World();
    world.exists = false;
    world.begin();
    await world.instances();
    await world.clock.advance(500);
    expect(world.texts()[0]).toBe('-- service "web" not found: use ":lrps" to list services --');
    await world.end();
  });
});

test('does not request logs for an instance that failed to start', async () => {
  const world = new World().begin();
  const crashReason = 'failed to create container: cannot pull image a/b:1: no such host';
  await world.instances(buildActual({ guid: 'web', index: 0, state: 'CRASHED', crashCount: 3, crashReason }));
  await world.clock.advance(1_000);
  expect(world.logs).toEqual([]);
  expect(world.texts()).toEqual([
    `-- web/0 has no container: CRASHED, 3 crashes in a row: ${crashReason}; see ":why web/0" --`,
  ]);
  await world.end();
});

test('shows the state and last output of an instance without a container', async () => {
  const world = new World().begin({ target: { instance: 'web/1' }, tail: 200 });
  await world.instances(
    instance(0),
    buildActual({
      guid: 'web',
      index: 1,
      state: 'CRASHED',
      crashCount: 3,
      crashReason: 'exited with status 7',
    }),
  );
  expect(world.logs.map(({ query }) => query)).toMatchObject([
    { target: 'web/1', previous: true, follow: false, tail: 20 },
  ]);
  await world.log(0).opens();
  await world.log(0).line(1, 'cannot open /data');
  await world.log(0).says({ kind: 'exit', code: 7 });
  await world.clock.advance(1_000);
  expect(world.texts()).toEqual([
    '-- web/1 has no container: CRASHED, 3 crashes in a row: exited with status 7 --',
    '-- last lines before the crash; use ":logs -p" for the full log --',
    'web/1: cannot open /data',
    'web/1: -- end of previous logs for web/1 --',
  ]);
  await world.instances(instance(1));
  expect(world.log(1).query).toMatchObject({ target: 'web/1', previous: false, follow: true });
  await world.end();
});

test("a pane shows only a crash's last output and its exit note", async () => {
  const world = new World().begin({ isBrief: true });
  const change = { state: 'CRASHED', crashCount: 3, crashReason: 'exited with status 7' } as const;
  await world.instances(buildActual({ guid: 'web', index: 0, ...change }));
  await world.log(0).opens();
  await world.log(0).line(1, 'cannot open /data');
  await world.log(0).says({ kind: 'exit', code: 7, end: { at: 2, ranMs: 200, cellId: 'cell-1' } });
  await world.clock.advance(1_000);
  expect(world.texts()[0]).toBe('web/0: cannot open /data');
  expect(world.texts()[1]).toMatch(/^web\/0: -- web\/0 exit 7 after 0.2s on cell-1/);
  await world.instances(...Array.from({ length: 12 }, (_, index) => instance(index)));
  expect(world.logs).toHaveLength(9);
  await world.end();
});

test.each([
  ['pane', { isBrief: true }],
  ['page', {}],
] as const)(
  'a %s also requests the crash output of a restarted instance, unless the crash is old',
  async (_, request) => {
    const world = new World().begin(request);
    const crashed = (index: number, agoMs: number) => {
      const again = instance(index);
      const crashes = [{ cellId: again.cellId!, at: world.clock.now() - agoMs }];
      return { ...again, crashCount: 1, crashReason: 'exited with status 7', crashes };
    };
    await world.instances(crashed(0, 5_000), crashed(1, 3_600_000));
    expect(world.logs.map(({ query }) => query).filter((query) => query.previous)).toMatchObject([
      { target: 'web/0' },
    ]);
    await world.end();
  },
);

test('lists the first few instances without a container and counts the rest', async () => {
  const world = new World().begin();
  const waiting = Array.from({ length: 12 }, (_, index) => buildActual({ guid: 'web', index }));
  await world.instances(instance(20), ...waiting);
  await world.clock.advance(500);
  expect(world.texts()[0]).toBe('-- web/0 has no container: WAITING --');
  expect(world.texts().at(-1)).toBe('-- 2 more instances have no container --');
  await world.end();
});

test('reads only the requested instance', async () => {
  const world = new World().begin({ target: { instance: 'web/1' } });
  await world.instances(instance(0), instance(1));
  expect(world.logs.map(({ query }) => query.target)).toEqual(['web/1']);
  await world.end();
});

test('follows a task and shows a note if its logs cannot be read', async () => {
  const world = new World().begin({ target: { task: 'night' } });
  await world.clock.settle();
  expect(world.log(0).query).toMatchObject({ target: 'night', task: true, follow: true });
  await world.log(0).says({ kind: 'error', code: 'NotRunning', message: 'it was never started' });
  await world.clock.advance(5_000);
  expect(world.logs.length).toBeGreaterThan(1);
  world.taskState = 'COMPLETED';
  for (const log of world.logs)
    await log.says({ kind: 'error', code: 'NotRunning', message: 'gone' }).catch(() => undefined);
  await world.clock.advance(5_000);
  for (const log of world.logs)
    await log.says({ kind: 'error', code: 'NotRunning', message: 'gone' }).catch(() => undefined);
  await world.clock.advance(5_000);
  expect(world.texts()).toEqual(['night: -- night: gone --']);
  await world.end();
});

test('reads previous logs once, without following', async () => {
  const world = new World().begin({ previous: true });
  await world.clock.settle();
  expect(world.logs.map(({ query }) => query)).toMatchObject([
    { target: 'web/0', previous: true, follow: false },
    { target: 'web/1', previous: true, follow: false },
  ]);
  for (const log of world.logs) {
    await log.opens();
    await log.line(1, 'crash');
    await log.says({ kind: 'exit', code: 1 });
  }
  await world.clock.advance(1_000);
  expect(world.texts().filter((text) => text.includes('end of previous logs'))).toHaveLength(2);
  await world.end();
});

test('delivers at most ten batches per second and applies backpressure to the cell', async () => {
  const world = new World().begin();
  await world.instances(instance(0));
  await world.log(0).opens();
  let sent = 0;
  const flood = (async () => {
    for (; sent < 40_000; sent += 1) await world.log(0).line(sent, `line ${sent}`);
  })();
  for (let i = 0; i < 50; i += 1) await world.clock.settle();
  expect(sent).toBeLessThan(25_000);
  const before = world.batches.length;
  await world.clock.advance(1_000);
  expect(world.batches.length - before).toBeLessThanOrEqual(11);
  for (let i = 0; i < 200 && sent < 40_000; i += 1) await world.clock.advance(200);
  await flood;
  await world.clock.advance(2_000);
  expect(world.lines).toHaveLength(40_000);
  expect(Math.max(...world.batches.map(({ length }) => length))).toBeLessThanOrEqual(5_000);
  await world.end();
});

test.each([
  [undefined, ['web/0: of main', 'web/0:vpn: of vpn', 'web/0:cache: of cache']],
  ['cache', ['web/0:cache: of cache']],
])('labels sidecar lines with their name (requested: %s)', async (sidecar, texts) => {
  const world = new World();
  world.sidecars = [{ name: 'vpn' }, { name: 'cache' }];
  await world.begin({ sidecar }).instances(instance(0));
  for (const [at, log] of world.logs.entries()) {
    await log.opens();
    await log.line(at + 1, `of ${log.query.sidecar ?? 'main'}`);
  }
  await world.clock.advance(2_000);
  expect(world.texts()).toEqual(texts);
  await world.end();
});
