/** Tests moves, standby copies and takeovers, from the command through to the cells' directories. */
import { buffer } from 'node:stream/consumers';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { buildDrained, buildTask } from '../../../test/kit/builders.ts';
import { copyWorld } from '../../../test/kit/images/copy-world.ts';
import { buildVolume, mountOf, volumeCell } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { type DataSet, newVolume, type Volume } from '../../model/volume.ts';
import type { Standby } from '../../model/volume-standby.ts';
import { refreshAt, standbyCopyOf } from '../../rules/standby.ts';
import { jobEnded } from '../../rules/volume-jobs.ts';
import { Transfer } from '../../server/volumes/transfer.ts';
import { cellSpecKey, presenceKey, rosterKey, taskKey, volumeKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 120_000 });
type World = Awaited<ReturnType<typeof copyWorld>>;

const rowsAtHome = ({ volume, rowsOf }: World) => rowsOf({ cellId: volume().home, id: volume().data });
const copyOf = ({ volume }: World, name?: string) => standbyCopyOf(volume(name)) as DataSet;

/** Starts a move and stalls it once it holds the volume. */
async function heldMove() {
  const world = await copyWorld();
  world.brain.isStuck = true;
  const run = world.start('volume move data b');
  await until(() => world.volume().hold);
  world.brain.isStuck = false;
  return { world, run };
}

async function expectUnmoved(world: World): Promise<void> {
  await until(() => world.runsOn() === 'a' && world.volume('wal').job === undefined);
  for (const { home, epoch, hold, job, spares = [] } of [world.volume(), world.volume('wal')])
    expect({ home, epoch, hold, job, spares }).toEqual({ home: 'a', epoch: 1, spares: [] });
}

describe('moving a volume', () => {
  test('waits for a task, then transfers its writes, the co-mounted volume and the image', async () => {
    const world = await copyWorld();
    const key = taskKey('job' as TaskGuid);
    await world.put(key, buildTask({ state: 'RUNNING', cellId: 'a', mounts: [mountOf('data')] }));
    const run = world.start('volume move data b');
    await until(() => run.err.text.includes('waiting for task job'));
    expect(world.volume().hold).toBeUndefined();
    expect(await world.skep('volume move wal c')).toMatchObject({
      code: 4,
      text: expect.stringContaining('has a move in progress'),
    });
    world.write('12');
    await world.api.seed({ deletes: [key] });
    expect(await run.code).toBe(0);
    expect(run.out.text).toMatch(/^data: moved 1K from a to b\. Downtime was [\d.]+ s\.\n$/);
    expect(run.err.text).toContain('skep volume rm data@1 wal@1');
    expect([rowsAtHome(world), world.volume('wal').home, world.runsOn()]).toEqual(['12', 'b', 'b']);
    expect(world.volume().sets.map(world.rowsOf)).toEqual(['12']);
    expect(world.cells.b.engine.images).toEqual(['busybox:latest']);
  });

  test('waits for a job inside an instance', async () => {
    const world = await copyWorld();
    await until(() => world.runsOn() === 'a');
    const [claim] = world.api.replica.state.claimsByCell.get('a' as CellId)?.values() ?? [];
    const inside = {
      instance: 'db/0',
      instanceGuid: claim?.record.value.instanceGuid ?? expect.unreachable(),
    };
    const key = taskKey('job' as TaskGuid);
    await world.put(key, buildTask({ state: 'RUNNING', cellId: 'a', inside }));
    const run = world.start('volume move data b');
    await until(() => run.err.text.includes('waiting for task job') || world.volume().home === 'b');
    expect(world.volume().home).toBe('a');
    await world.api.seed({ deletes: [key] });
    expect(await run.code).toBe(0);
  });

  test.each<[string, (world: World) => unknown, string]>([
    [
      'no rsync at the target',
      ({ cells }) => (cells.b.copier.state.isInstalled = false),
      'host b: rsync is not installed',
    ],
    [
      'no rsync at the home',
      ({ cells }) => (cells.a.copier.state.isInstalled = false),
      'host a: rsync is not installed',
    ],
    [
      'insufficient space',
      ({ cells }) => (cells.b.folders.state.freeBytes = 2_048),
      'host b: only 2K is free, but the copy requires',
    ],
    [
      'a drained target',
      ({ put }) => put(cellSpecKey('b' as CellId), buildDrained('b')),
      'host b is drained',
    ],
    [
      'a copy that differs',
      ({ cells }) =>
        vi.spyOn(cells.b.copier, 'receive').mockImplementation(async (_path, line) => {
          await buffer(line.chunks);
          await line.end();
        }),
      'differs from the original',
    ],
    [
      'a target that has a newer epoch',
      ({ cells }) =>
        cells.b.folders.begin({ id: 'x', volumeId: 'id-data', domain: 'default', name: 'data', epoch: 2 }),
      'rejected a copy from epoch 1',
    ],
  ])('fails with %s and keeps the original data active', async (_name, spoil, said) => {
    const world = await copyWorld();
    await spoil(world);
    const { code, text } = await world.skep('volume move data b');
    expect(text).toContain(said);
    expect(code).not.toBe(0);
    await expectUnmoved(world);
  });

  test('is rejected if the target host cannot run the LRP', async () => {
    const world = await copyWorld({ memoryMb: 5_000 });
    expect(await world.skep('volume move data b')).toMatchObject({
      code: 5,
      text: expect.stringContaining('host b cannot run db/0: it lacks'),
    });
  });

  test.each(['a', 'b'] as const)('releases its hold when cell %s is lost', async (cell) => {
    const { world, run } = await heldMove();
    await world.lose(cell);
    expect(await run.code).toBe(1);
    expect(run.err.text).toContain(`host ${cell} is down`);
    await expectUnmoved(world);
  });

  test('continues after Ctrl-C and can be cancelled', async () => {
    const { world, run } = await heldMove();
    await until(() => run.err.text.includes('Moving'));
    run.signal('SIGINT');
    expect([await run.code, world.volume().job?.kind]).toEqual([130, 'move']);
    world.brain.isStuck = true;
    expect(await world.skep('volume cancel wal')).toMatchObject({
      code: 0,
      text: expect.stringContaining('The move of wal was cancelled.'),
    });
    await expectUnmoved(world);
    expect(world.api.replica.state.volumes.discards.get('b' as CellId)?.size).toBe(2);
  });

  test('is completed by the next leader using a new data set', async () => {
    const { world, run } = await heldMove();
    const [first] = world.volume().spares ?? [];
    world.write('12');
    await world.elect();
    expect(await run.code).toBe(0);
    expect([rowsAtHome(world), world.volume().epoch, world.runsOn()]).toEqual(['12', 2, 'b']);
    expect([...world.cells.b.folders.sets.keys()]).toHaveLength(2);
    expect(world.cells.b.folders.sets.has(first?.id ?? '')).toBe(false);
  });
});

async function withCopy() {
  const world = await copyWorld();
  await world.skep('update db --standby');
  await until(() => copyOf(world));
  return world;
}

describe('standby copies', () => {
  test.each([false, true])(
    'is placed in another zone and syncs both volumes in one pause (snapshots: %s)',
    async (canSnapshot) => {
      const world = await copyWorld();
      world.cells.a.folders.state.canSnapshot = canSnapshot;
      const snapshots = vi.spyOn(world.cells.a.copier, 'clone');
      for (const rows of ['12', '123', '1234']) {
        world.write(rows);
        expect((await world.skep('volume standby data --now')).text).toContain('Standby copy of data: on c,');
        expect(world.rowsOf(copyOf(world))).toBe(rows);
      }
      expect(world.cells.a.engine).toMatchObject({ pauses: 3, isPaused: false });
      expect(snapshots).toHaveBeenCalledTimes(canSnapshot ? 6 : 0);
      expect([world.cells.a, world.cells.c].map(({ folders }) => folders.sets.size)).toEqual([2, 4]);
    },
  );

  test('is enabled for a new volume and for per-instance volumes created later', async () => {
    const world = await copyWorld({ mounts: [mountOf('own', { each: true })] });
    await world.skep('volume create fresh --standby');
    expect((await world.skep('update db --standby')).text).toContain('standby copy of own.0 ');
    const later = buildVolume('own.7', undefined);
    await world.put(volumeKey(later), later);
    await until(() => world.volume('own.7').standby);
    expect([world.volume('fresh').standby, world.volume('data').standby]).toMatchObject([
      { everyMs: 300_000 },
      undefined,
    ]);
  });

  test('is left unchanged and reports the failure when the pause limit is reached', async () => {
    const world = await withCopy();
    const before = copyOf(world);
    const { copier, engine } = world.cells.a;
    const { send } = copier;
    copier.send = (...all) => {
      copier.state.runMs = engine.isPaused ? 3_600_000 : 0;
      return send(...all);
    };
    world.write('12');
    const said = 'the pause reached its limit of 0.1 s';
    expect(await world.skep('volume standby data --pause-limit 100ms --now')).toMatchObject({
      code: 1,
      text: expect.stringContaining(said),
    });
    expect([copyOf(world), world.rowsOf(before), engine.isPaused]).toEqual([before, '1', false]);
    expect(world.cells.c.folders.sets.get(before.id)?.label.isComplete).toBe(true);
    expect(world.volume().standby).toMatchObject({ failed: { ranOut: true } });
    for (const words of ['status', 'volume show data', 'events data'])
      expect((await world.skep(words)).text).toContain(said);
  });

  test('estimates the pause with --plan before changing anything', async () => {
    const world = await copyWorld();
    for (const one of [world.volume(), world.volume('wal')])
      await world.put(volumeKey(one), { ...one, bytes: 2.5 * 2 ** 30 });
    for (const words of ['volume standby data', 'update db --standby', 'run two img:1 -v wal:/wal --standby'])
      expect((await world.skep(`${words} --plan`)).text).toMatch(
        /If all 5G .* about 17 s.*--pause-limit 26s/s,
      );
    const { text } = await world.skep('volume standby data --pause-limit 26s --plan');
    expect([text.includes('The limit is 26 s'), text.includes('Warning')]).toEqual([true, false]);
    expect((await world.skep('run two img:1 -v new:/new --standby --plan')).text).toContain(
      '1.5G can be read',
    );
    expect(world.volume().standby).toBeUndefined();
  });

  test('records no pause when the host declines to pause, and a move resets the backoff', async () => {
    const world = await withCopy();
    const standby = () => world.volume().standby as Standby;
    const { pause } = standby();
    const volumeDisk = { folder: '/fake/volumes', freeMb: 1_000, canSnapshot: true };
    await world.put(presenceKey('b' as CellId), volumeCell('b', { volumeDisk }));
    const last = vi
      .spyOn(Transfer.prototype, 'last')
      .mockResolvedValueOnce({ lateMs: 0, expectedMs: 17_000 });
    onTestFinished(() => last.mockRestore());
    for (const words of ['volume standby data --now', 'status', 'volume show data']) {
      const text = (await world.skep(words)).text.replace(/\s+/g, ' ');
      expect(text).toContain(
        'estimated pause of 17 s exceeds the limit of 5 s, so the containers were not paused',
      );
      expect(text).toMatch(/--pause-limit 26s --now.*skep volume move data b.*built-in replication/);
      expect(text).not.toContain('Try: or');
    }
    expect(standby()).toMatchObject({ pause, failed: { expectedMs: 17_000 } });
    const waitMs = () =>
      refreshAt(world.volume(), standby(), false) - (world.volume().ended?.['copy']?.at ?? 0);
    expect(waitMs()).toBe(5_000_000);
    await world.skep('volume move data b');
    expect(waitMs()).toBe(10_000);
  });

  test('does not postpone syncs when the host only declined to sync without a snapshot', async () => {
    const world = await withCopy();
    const volumeDisk = { folder: '/fake/volumes', freeMb: 1_000, canSnapshot: true };
    await world.put(presenceKey('a' as CellId), volumeCell('a', { volumeDisk }));
    const last = vi.spyOn(Transfer.prototype, 'last');
    onTestFinished(() => last.mockRestore());
    last
      .mockRejectedValueOnce(new Error('the line broke'))
      .mockResolvedValueOnce({ lateMs: 0, expectedMs: 17_000 });
    await world.skep('volume standby data --now');
    expect((await world.skep('volume standby data --now')).text).toContain(
      'without a snapshot, the estimated pause',
    );
    expect((world.volume().standby as Standby).failed).toEqual({ count: 2 });
  });

  test('stays on a drained cell until its replacement is complete, and is deleted by --off', async () => {
    const world = await withCopy();
    const discards = (cell: string) => [
      ...(world.api.replica.state.volumes.discards.get(cell as CellId)?.keys() ?? []),
    ];
    const old = copyOf(world);
    world.cells.b.copier.state.isInstalled = false;
    await world.put(cellSpecKey('c' as CellId), buildDrained('c'));
    await world.put(volumeKey(world.volume()), { ...world.volume(), ended: undefined });
    await until(() => world.volume().ended?.['copy']?.outcome === 'failed');
    expect([copyOf(world), discards('c')]).toEqual([old, []]);
    world.cells.b.copier.state.isInstalled = true;
    await world.skep('volume standby data --now');
    const next = copyOf(world);
    expect([next.cellId, discards('c')]).toEqual(['b', expect.arrayContaining([old.id])]);
    await world.skep('volume standby data --off --yes');
    expect([world.volume('wal').sets, discards('b')]).toEqual([[], expect.arrayContaining([next.id])]);
  });
});

describe('taking over a volume', () => {
  async function lostHome() {
    const world = await withCopy();
    world.write('12');
    await world.lose('a');
    await world.put(rosterKey, { v: 1, cells: { ['a' as CellId]: { zone: 'near', lostAt: Date.now() } } });
    return world;
  }

  test('is offered once, prompts, fails over both volumes and keeps the old data', async () => {
    const world = await lostHome();
    const offers = () => world.journal().filter(({ type }) => type === 'volume.offered');
    await until(() => offers().length);
    expect(await world.skep('volume standby data --off --yes')).toMatchObject({ code: 4 });
    const run = world.start('volume takeover data', true);
    await until(() => run.err.text.includes('[y/N]'));
    expect(run.err.text).toMatch(
      /copy of wal on c is \d+ \w+ old.*Writes from .* until a was lost .* may still be running and writing.*data@1, wal@1/s,
    );
    expect(world.volume().home).toBe('a');
    run.stdin.type('y\n');
    expect(await run.code).toBe(0);
    expect([rowsAtHome(world), world.volume('wal').home, offers().length]).toEqual(['1', 'c', 1]);
    await world.join('a');
    await until(() =>
      world.journal().some(({ message }) => message.includes('a is back online. Old copy data@1')),
    );
    expect(
      world
        .volume()
        .sets.filter(({ kind }) => kind === 'aside')
        .map(world.rowsOf),
    ).toEqual(['12']);
  });

  test.each<[string, (world: World) => unknown, string]>([
    ['the home has returned', ({ join }) => join('a'), 'is not marked as lost'],
    [
      'the copy has been replaced',
      ({ put, volume }) =>
        put(volumeKey(volume()), {
          ...volume(),
          sets: volume().sets.map((set) => ({ ...set, id: 'other' })),
        }),
      'changed since the plan was shown',
    ],
    [
      'the copy is incomplete on its disk',
      (world) =>
        world.cells.c.folders.begin({
          ...world.volume('wal'),
          volumeId: 'id-wal',
          id: copyOf(world, 'wal').id,
        }),
      'could not confirm that it has a copy of wal',
    ],
    [
      'the other volume has no copy',
      ({ put, volume }) => put(volumeKey(volume('wal')), { ...volume('wal'), sets: [] }),
      'wal, which is mounted with data, has no complete standby copy',
    ],
  ])('changes nothing if, by the time of confirmation, %s', async (_name, change, said) => {
    const world = await lostHome();
    const run = world.start('volume takeover data', true);
    await until(() => run.err.text.includes('[y/N]'));
    await change(world);
    run.stdin.type('y\n');
    expect([await run.code, world.volume().home, world.volume('wal').home]).toEqual([4, 'a', 'a']);
    expect(run.err.text).toContain(said);
  });
});

test('a move waits for a cell that is still reconnecting', async () => {
  const world = await copyWorld();
  const { b } = world.cells;
  const { openStream } = b;
  b.openStream = () => {
    b.openStream = openStream;
    throw new SkepError('Unavailable', 'host b disconnected before opening the stream');
  };
  await world.skep('volume move data b');
  expect(world.volume().home).toBe('b');
});

test('a new volume stays locked after a failed restore until an operator cancels it', async () => {
  const backup = { id: 'a1b2c3d4', at: 0, volume: 'default/old', bytes: 1, writers: [] };
  const job = { kind: 'restore', id: 'j1', since: 0, to: 'a' as CellId, backup, isForeign: true } as const;
  const failed = (volume: Volume) => jobEnded({ ...volume, job }, { at: 1, outcome: 'failed', text: 'gone' });
  const fresh = newVolume({ domain: 'default', name: 'fresh' }, 0, () => 'id1');
  expect(failed({ ...fresh, isNew: undefined }).hold).toBeUndefined();
  expect(failed(fresh).hold?.text).toContain('skep volume cancel fresh');

  const world = await copyWorld();
  await world.put(volumeKey(fresh), failed(fresh));
  expect(await world.skep('volume cancel fresh')).toMatchObject({
    code: 0,
    text: expect.stringContaining('Volume fresh will start empty.'),
  });
  expect(world.volume('fresh')).not.toHaveProperty('hold');
});
