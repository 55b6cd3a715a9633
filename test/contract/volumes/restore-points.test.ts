/** Restore points of real syncs, on ext4 and XFS. */
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { requireFreeSpace } from '../../../src/agent/volumes/free-space.ts';
import { PointKeeper } from '../../../src/agent/volumes/points/keeper.ts';
import { makePoint } from '../../../src/agent/volumes/points/make-point.ts';
import type { PointPlan } from '../../../src/api/volumes/point-protocol.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { systemRng as rng } from '../../../src/base/node/system-rng.ts';
import { shell, signal } from '../../kit/volumes/backup-cell.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';
import { eventually } from '../../kit/wait.ts';

const megabyte = 2 ** 20;
const contents = `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %T@\\n' -exec cksum {} ';' | sort`;
const inodesIn = (path: string) => shell(`find . -printf '%i\\n'`, path).trim().split('\n');

describe.each(['ext4', 'xfs'] as const)('on %s', (type) => {
  let disk: SmallDisk;
  beforeAll(() => {
    disk = smallDisk(400, type);
  });
  afterAll(() => disk?.close());

  /** A volume on host `a` that syncs to host `b`, which keeps the points. */
  async function open() {
    const world = await twoCells(disk.path);
    const { b, volumeId } = world;
    const store = b.volumes.points ?? expect.unreachable();
    const names = { id: volumeId, name: 'data', epoch: 1, bytes: 0 };
    let made = 0;

    const plan = (): PointPlan => {
      const { id: setId, fingerprint } = world.standbyCopy();
      const at = clock.now() - (20 - made) * 300_000;
      return { application: 'shop', at, services: [], volumes: [{ ...names, setId, fingerprint }] };
    };
    async function keep(from = plan(), volumes = b.volumes): Promise<string> {
      const own = volumes.points ?? expect.unreachable();
      const id = `rp-${String(++made).padStart(8, '0')}`;
      const making = { volumes, store: own, clock, id, plan: from, baseId: (await own.list()).at(-1)?.id };
      await own
        .writeDraft(id, (inner) => makePoint({ ...making, signal: inner }))
        .finally(() => own.release(id));
      return id;
    }
    async function write(script: string): Promise<void> {
      shell(script, world.home());
      await world.copy();
    }
    const read = (pointId: string, from = store) =>
      from.read({ pointId, volumeId }, { depth: 'content', signal }, async (path) => shell(contents, path));
    const pathOf = (pointId: string) => store.directories.pathOf({ pointId, volumeId });
    const ids = async () => (await store.list()).map(({ id }) => id);
    return { ...world, store, names, plan, keep, write, read, pathOf, ids };
  }

  function fillUntil(freeBytes: number, disks: { freeBytes: number }): void {
    shell(`fallocate -l ${Math.floor(disks.freeBytes - freeBytes)} $(mktemp filler.XXXX)`, disk.path);
    onTestFinished(() => void shell('rm -f filler.*', disk.path));
  }

  test('each point keeps its own sync, and shares no inode with the standby copy or its spare', async () => {
    const { b, home, keep, write, read, pathOf } = await open();
    const expected = new Map<string, string>();
    for (const script of [
      `echo one >db; echo same >still; ln still twin; mkdir up; echo x >"up/$(printf 'caf\\351')"; ln -s /etc l`,
      // The size and time stay the same, as with a memory-mapped database.
      'cp -p db ../was; echo two >db; touch -r ../was db',
      'rm twin; cp -p still twin; cp -p db ../was; echo six >db; touch -r ../was db; chmod 600 db',
      'rm -r up twin; ln still twin; echo three >>db',
    ]) {
      await write(script);
      expected.set(await keep(), shell(contents, home()));
    }
    await write('echo mistake | tee db >still');
    await write('true');

    const copies = (await b.folders.list()).flatMap(({ id }) => inodesIn(b.folders.pathOf(id)));
    for (const [id, listing] of expected) {
      expect(await read(id)).toBe(listing);
      expect(inodesIn(pathOf(id)).filter((inode) => copies.includes(inode))).toEqual([]);
    }
  });

  test('unchanged files take no more space, and a restored copy is independent of its point', async () => {
    const { b, store, volumeId, keep, write, read } = await open();
    await write('head -c 20M /dev/urandom >photo; echo one >db');
    await keep();
    await write('echo two >db');
    const before = await b.folders.disk();
    const pointId = await keep();
    expect(before.freeBytes - (await b.folders.disk()).freeBytes).toBeLessThan(2 * megabyte);

    const [restored, listing] = [mkdtempSync(join(disk.path, 'restored-')), await read(pointId)];
    onTestFinished(() => rmSync(restored, { recursive: true }));
    await store.directories.copyOut({ pointId, volumeId }, restored, type === 'xfs', signal);
    expect(shell(contents, restored)).toBe(listing);
    shell('echo new | dd of=photo conv=notrunc status=none', restored);
    expect(await read(pointId)).toBe(listing);
  });

  test.each([
    ['a deleted file', 'rm db', 'it has 1 file instead of 2'],
    [
      'changed bytes',
      'cp -p db ../was; echo bad | dd of=db conv=notrunc status=none; touch -r ../was db',
      'content',
    ],
  ])('a point with %s is refused, and does not spoil the next', async (_name, damage, reason) => {
    const { store, home, keep, write, read, pathOf } = await open();
    await write('echo one >db; echo photo >photo');
    const id = await keep();
    shell(damage, pathOf(id));

    await expect(read(id)).rejects.toThrow(reason);
    expect((await store.list())[0]?.damage).toContain(reason);
    expect(await read(await keep())).toBe(shell(contents, home()));
  });

  test.each([
    ['was changed by hand', ({ copied }: World) => void shell('sleep 0.1; echo bad >db', copied())],
    [
      'has been activated',
      ({ b, standbyCopy }: World) => b.folders.stamp(standbyCopy().id, { hasCounted: true }),
    ],
    ['has been reused by a sync', ({ b, standbyCopy }: World) => b.folders.rename(standbyCopy().id, 'next')],
  ])('a standby copy that %s meanwhile gives no point', async (_name, interfere) => {
    const world = await open();
    const { store, keep, write, ids } = world;
    await write('echo one >db');
    const capture = store.directories.capture.bind(store.directories);
    vi.spyOn(store.directories, 'capture').mockImplementation(async (...args) => {
      const prepared = await capture(...args);
      await interfere(world);
      return prepared;
    });

    await expect(keep()).rejects.toThrow(/changed since|differs|missing|No such file/);
    await store.tidy();
    expect([await ids(), (await store.directories.list()).drafts]).toEqual([[], []]);
  });
  type World = Awaited<ReturnType<typeof open>>;

  test('a power cut keeps a finished point, and leaves nothing of an interrupted one', async () => {
    const { b, store, home, keep, write, read, ids } = await open();
    await write('head -c 1M /dev/urandom >db');
    const [id, listing] = [await keep(), shell(contents, home())];
    await write('head -c 1M /dev/urandom >db');
    vi.spyOn(store.directories, 'flush').mockImplementationOnce(async () => {
      await disk.cutPower();
      throw new Error('the power is off');
    });

    await expect(keep()).rejects.toThrow('the power is off');
    await store.tidy();
    expect([await ids(), readdirSync(join(b.folders.root, '.points'))]).toEqual([[id], [id]]);
    expect(await read(id)).toBe(listing);
  });

  test('on a filling disk, the oldest points go first, and all of them before a copy is refused', async () => {
    const { b, store, keep, write, ids } = await open();
    const all: string[] = [];
    for (let round = 0; round < 5; round++) {
      await write('head -c 20M /dev/urandom >db');
      all.push(await keep());
    }
    const { totalBytes } = await b.folders.disk();

    fillUntil(totalBytes / 4 - 10 * megabyte, await b.folders.disk());
    await store.tidy();
    expect(await ids()).toEqual(all.slice(1));

    const { freeBytes } = await b.folders.disk();
    await requireFreeSpace(b.volumes, freeBytes);
    expect((await ids()).length).toBeLessThan(4);
    await expect(requireFreeSpace(b.volumes, totalBytes)).rejects.toThrow('the copy requires');
    expect(await ids()).toEqual([]);

    fillUntil(totalBytes / 5, await b.folders.disk());
    await expect(keep()).rejects.toThrow('less than 25% of the disk free');
  });

  test('a point that a restore is reading is not evicted', async () => {
    const { store, volumeId, keep, write, ids } = await open();
    await write('echo one >db');
    const [pointId] = [await keep(), await keep()];
    await store.read({ pointId, volumeId }, { depth: 'content', signal }, () => store.makeRoom(2 ** 40));
    expect(await ids()).toEqual([pointId]);
  });

  test('a point of data in use is independent of it, and later changes to the point are found', async () => {
    const { a, home, data, names, volumeId, plan, keep, write, read } = await open();
    const store = a.volumes.points ?? expect.unreachable();
    await write('echo one >db');
    const listing = shell(contents, home());
    const pointId = await keep(
      { ...plan(), volumes: [{ ...names, setId: data }], pauseLimitMs: 5_000 },
      a.volumes,
    );
    shell('echo two | dd of=db conv=notrunc status=none', home());
    expect(await read(pointId, store)).toBe(listing);

    const path = store.directories.pathOf({ pointId, volumeId });
    shell('sleep 0.1; cp -p db ../was; echo bad >db; touch -r ../was db', path);
    await expect(read(pointId, store)).rejects.toThrow('is damaged');
  });

  test('the host resumes an overtaken first point, reports it, and deletes it with its volume', async () => {
    const { b, store, volumeId, standbyCopy, plan, write, ids } = await open();
    const removed: string[] = [];
    const request = async () => ({ points: { plans: removed.length > 0 ? [] : [plan()], removed } });
    // Skips the wait that follows each attempt.
    let skippedMs = 0;
    const later = { ...clock, monotonic: () => clock.monotonic() + skippedMs };
    const cell = {
      clock: later,
      rng,
      log,
      signal,
      volumes: b.volumes,
      config: { cellId: 'b' },
      links: { request },
    };
    const keeper = new PointKeeper(cell as never, store, () => undefined);
    async function syncUntil(summaries: object[]): Promise<void> {
      await write('date +%N >db; test -e photo || echo photo >photo');
      skippedMs += 3_600_000;
      keeper.tend({ records: [{ sets: [standbyCopy()] }], discards: [] } as never);
      await eventually('the summary changes', async () =>
        expect(await keeper.summaries()).toMatchObject(summaries),
      );
    }

    const capture = vi.spyOn(store.directories, 'capture');
    vi.spyOn(store.directories, 'flush').mockRejectedValueOnce(new Error('overtaken'));
    await syncUntil([{ application: 'shop', count: 0, limit: 'failure' }]);
    const { drafts } = await store.directories.list();
    await syncUntil([{ count: 1, gapMs: 300_000 }]);
    expect([capture.mock.lastCall?.[2].baseId]).toEqual(drafts);

    removed.push(volumeId);
    await syncUntil([]);
    expect(await ids()).toEqual([]);
  });
});
