/** Tests a cell's volume handling together with the server side of its link. */

import { describe, expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { cell, other } from '../../../test/kit/cells/cell-requests.ts';
import { buildDb, dataVolume, volumeWorld } from '../../../test/kit/volumes/volume-world.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Mount } from '../../model/mount.ts';
import { discardKey, taskKey, volumeKey } from '../../store/core/keys.ts';

type World = Awaited<ReturnType<typeof volumeWorld>>;

const sources = ({ runtime }: World) =>
  runtime
    .running()
    .flatMap(({ spec }) => spec.mounts?.map((one) => (one.kind === 'folder' ? one.source : one.name)));

async function runningDb(): Promise<World> {
  const world = await volumeWorld();
  await world.putVolume({ isNew: true });
  await world.claim('i1');
  await world.until(() => world.actual()?.state === 'RUNNING');
  return world;
}

async function expectWait(world: World, words: string): Promise<void> {
  await world.until(() => world.waitsFor().includes(words));
  await world.clock.advance(10_000);
  expect(world.runtime.calls.filter((call) => call.startsWith('create'))).toEqual([]);
  expect(world.actual()).toMatchObject({ state: 'CLAIMED', crashCount: 0 });
}

test('creates a new volume once and records that in the store before a container starts', async () => {
  const world = await runningDb();
  expect(world.volume()?.isNew).toBeUndefined();
  expect(world.folders.sets.get('s1')?.label).toMatchObject({ epoch: 1, isComplete: true, hasCounted: true });
  expect(sources(world)).toEqual(['/fake/volumes/s1/data']);
});

describe('an instance waits instead of getting an empty volume', () => {
  const cases: [string, (world: World) => Promise<unknown>, string][] = [
    ['the directory is missing', (w) => w.putVolume(), 'is missing'],
    [
      'the disk is not mounted',
      (w) => ((w.folders.state.isMounted = false), w.putVolume({ isNew: true })),
      'not mounted',
    ],
    [
      'the data set has a newer epoch',
      (w) => w.onDisk('s1', 2).then(() => w.putVolume()),
      'skep volume use data',
    ],
    [
      'another data set has a newer epoch',
      (w) => Promise.all([w.onDisk('s1', 1), w.onDisk('s2', 2), w.putVolume()]),
      'data on disk is newer',
    ],
    [
      'the store has no record of the volume',
      (w) => w.onDisk('old', 1, 'v0').then(() => w.putVolume({ isNew: true })),
      'skep volume add data --empty',
    ],
    [
      'the volume is locked by a move',
      (w) => w.onDisk('s1', 1).then(() => w.putVolume({ hold: { text: 'it moves', since: 0 } })),
      'it moves',
    ],
    [
      "the volume's home is another cell",
      (w) => w.putVolume({ home: other }),
      'has not received the configuration',
    ],
  ];
  test.each(cases)('%s', async (_name, prepare, words) => {
    const world = await volumeWorld();
    await prepare(world);
    const before = [...world.folders.sets.keys()];
    await world.claim('i1');
    await expectWait(world, words);
    expect([...world.folders.sets.keys()]).toEqual(before);
  });
});

test('without quorum, a container restarts after a crash but waits after a reboot', async () => {
  const world = await runningDb();
  const { runtime, server } = world;
  server.bbs.setAvailable(false);
  runtime.exit('c1', 1);
  await world.until(() => runtime.running().length === 1);
  runtime.exit('c2', 137);
  await world.restartAgent();
  await world.until(() => world.waitsFor().includes('quorum'));
  expect(runtime.running()).toEqual([]);
});

test('a replacement waits for the previous, now unassigned container to stop', async () => {
  const world = await runningDb();
  world.runtime.failNext('stop', new SkepError('Busy', 'slow'));
  await world.claim('i2');
  await world.until(() => world.actual()?.state === 'RUNNING');
  expect(world.waitsFor()).toContain('a previous container for db/0');
  expect(world.runtime.calls.indexOf('stop c1')).toBeLessThan(world.runtime.calls.indexOf('create c2'));
});

test('stops a container whose set is no longer active, and deletes the set only on a discard', async () => {
  const world = await runningDb();
  const { folders, server } = world;
  const aside = { id: 's1', kind: 'aside', cellId: cell, epoch: 1, at: 0 } as const;
  await world.putVolume({ home: other, epoch: 2, data: 's2', sets: [aside] });
  await world.until(() => folders.sets.get('s1')?.label.replacedIn === 2 && sources(world).length === 0);

  await server.bbs.commit([{ compare: [], puts: [], deletes: [volumeKey(dataVolume)] }], server.life);
  await world.until(() => world.disk()?.found !== undefined);
  expect(world.disk()?.found).toMatchObject([{ id: 's1', epoch: 1, replacedIn: 2 }]);

  await world.put(discardKey(cell, 's1'), { v: 1, cellId: cell, id: 's1', volumeId: 'v1', at: 0 });
  await world.until(() => server.replica.state.volumes.discards.size === 0);
  expect([...folders.sets.keys()]).toEqual([]);
});

test('keeps and reports a copy that a restored store discards, if it has been active since', async () => {
  const world = await volumeWorld();
  await world.onDisk('counted', 2);
  await world.folders.begin({ ...dataVolume, id: 'copy', volumeId: 'v1', epoch: 1 });
  for (const id of ['counted', 'copy'])
    await world.put(discardKey(cell, id), { v: 1, cellId: cell, id, volumeId: 'v1', isCopy: true, at: 0 });
  await world.until(() => world.server.replica.state.volumes.discards.size === 0);
  expect([...world.folders.sets.keys()]).toEqual(['counted']);
  expect(world.disk()?.found).toMatchObject([{ id: 'counted', epoch: 2 }]);
});

test('removes an incomplete set after an hour unless the record references it', async () => {
  const world = await volumeWorld();
  await world.onDisk('s1', 1);
  for (const id of ['left', 'spare'])
    await world.folders.begin({ ...dataVolume, id, volumeId: 'v1', epoch: 1 });
  await world.putVolume({ spares: [{ id: 'spare', cellId: cell }] });
  await world.clock.advance(3_000_000);
  expect(world.folders.sets.size).toBe(3);
  await world.clock.advance(700_000);
  expect([...world.folders.sets.keys()]).toEqual(['s1', 'spare']);
});

test('does not record a size change of less than 10%', async () => {
  const world = await runningDb();
  const files = world.folders.sets.get('s1')?.files;
  files?.set('a', 'x'.repeat(1_000));
  await world.until(() => world.volume()?.bytes === 1_000);
  files?.set('b', 'x'.repeat(50));
  await world.clock.advance(100_000);
  expect(world.volume()?.bytes).toBe(1_000);
});

test('takes a snapshot before starting a new definition, and retains three', async () => {
  const world = await runningDb();
  for (const generation of [2, 3, 4, 5]) {
    world.folders.sets.get('s1')?.files.set('by', String(generation - 1));
    await world.claim(`i${generation}`, buildDb({ generation }));
    await world.until(() => world.actual()?.state === 'RUNNING');
  }
  await world.until(() => world.folders.sets.size === 4);
  const kept = world
    .volume()
    ?.sets.map(({ id, before }) => [before?.from, world.folders.sets.get(id)?.files.get('by')]);
  expect(kept).toEqual([
    [2, '2'],
    [3, '3'],
    [4, '4'],
  ]);
});

test('reports the actual size of a snapshot if the volume was last measured while empty', async () => {
  const world = await runningDb();
  await world.until(() => world.volume()?.bytes === 0);
  world.folders.sets.get('s1')?.files.set('rows', 'x'.repeat(1_000));
  await world.claim('i2', buildDb({ generation: 2 }));
  await world.until(() => world.volume()?.sets[0]?.bytes !== undefined);
  expect(world.volume()?.sets[0]?.bytes).toBe(1_000);
});

test('a cell can neither open nor change a volume of another cell', async () => {
  const { server, putVolume, claim, volume } = await volumeWorld();
  await putVolume({ isNew: true });
  await claim('i1', buildDb({ image: 'waits', mounts: undefined }));
  const names = { ...dataVolume, volumeId: 'v1' };
  const user = { kind: 'lrp', guid: 'db', index: 0, instanceGuid: 'i1' };
  const before = volume();
  const stranger = server.contextOf(other);
  expect(
    await server.ask('openVolume', { ...names, epoch: 1, data: 's1', user, isMade: true }, stranger),
  ).toBe('ResourceConflict');
  await server.ask('reportVolumes', { sizes: [{ ...names, id: 's1', bytes: 5 }], deleted: [] }, stranger);
  expect(volume()).toBe(before);
});

test('rejects a task whose volume is missing and reports the reason', async () => {
  const world = await volumeWorld();
  await world.putVolume();
  const task = buildTask({ guid: 'job', cellId: cell, mounts: buildDb().mounts });
  await world.put(taskKey(task.guid), task);
  await world.until(() => world.server.events().some((line) => /task.rejected.*is missing/.test(line)));
  expect(world.runtime.containers.size).toBe(0);
});

describe('mounts passed to the engine', () => {
  const nfs = { name: 'local', options: { type: 'nfs', o: 'addr=nas,rw', device: ':/shop' } };
  const bind = (device: string) => ({ name: 'local', options: { type: 'none', o: 'bind', device } });
  const host = (source: string, readOnly = false): Mount[] => [
    { kind: 'host', source, path: '/in', readOnly },
  ];
  const cases: [string, Mount[] | undefined, typeof nfs | undefined, object | string][] = [
    [
      'NFS',
      undefined,
      nfs,
      { kind: 'driver', name: 'skep-default-data-v1', driver: 'local', options: nfs.options },
    ],
    ['o=bind of an allowed directory', undefined, bind('/srv/a'), { kind: 'folder', source: '/srv/a' }],
    ['o=bind of another directory', undefined, bind('/etc'), 'does not allow the host directory /etc'],
    [
      'a host block device',
      undefined,
      { ...nfs, options: { ...nfs.options, type: 'ext4' } },
      'requires cell.allowPrivileged',
    ],
    [
      "the host's time zone file",
      host('/etc/localtime', true),
      undefined,
      { source: '/etc/localtime', isReadOnly: true, isAlone: true },
    ],
    ['a symlink within the directory', host('/srv/in'), undefined, { source: '/srv/real' }],
    [
      'a symlink that points outside the directory',
      host('/srv/out'),
      undefined,
      '/srv/out resolves to /root',
    ],
    ['a symlink to the socket', host('/srv/sock', true), undefined, 'cell.allowDockerSocket'],
  ];
  test.each(cases)('%s', async (_name, mounts, driver, expected) => {
    const world = await volumeWorld({ writable: ['/srv'] });
    world.links.set('/srv/in', '/srv/real').set('/srv/out', '/root').set('/srv/sock', '/run/docker.sock');
    await world.putVolume({ home: undefined, driver });
    await world.claim('i1', buildDb(mounts && { mounts }));
    await world.until(() => world.actual()?.state !== 'CLAIMED');
    if (typeof expected === 'string') expect(world.actual()?.crashReason).toContain(expected);
    expect(world.runtime.running().flatMap(({ spec }) => spec.mounts)).toMatchObject(
      typeof expected === 'string' ? [] : [expected],
    );
  });

  test('reports a missing directory under a read-only path as missing', async () => {
    const world = await volumeWorld({ readOnly: ['/srv'] });
    const mount = {
      kind: 'host',
      source: '/srv/missing',
      path: '/in',
      readOnly: true,
      create: true,
    } as const;
    await world.claim('i1', buildDb({ mounts: [mount] }));
    await world.until(() => world.actual()?.crashCount === 1);
    expect(world.actual()?.crashReason).toMatch(
      /\/srv\/missing does not exist on host .*\. Create it first$/,
    );
  });

  test('stops the container if a directory is replaced by a symlink during startup', async () => {
    const world = await volumeWorld({ writable: ['/srv'] });
    const start = world.runtime.start.bind(world.runtime);
    world.runtime.start = (...all) => (world.links.set('/srv/a', '/root'), start(...all));
    await world.claim('i1', buildDb({ mounts: host('/srv/a') }));
    await world.until(() => world.actual()?.crashCount === 1);
    expect(world.actual()?.crashReason).toContain('/srv/a was replaced');
    expect(world.runtime.running()).toEqual([]);
  });
});

test('a time zone file that the host lacks is not mounted', async () => {
  const world = await volumeWorld();
  world.hostPaths.resolve = async (path) => ({ path, inode: path === '/etc/timezone' ? undefined : path });
  const mounts = ['/etc/timezone', '/etc/localtime'].map(
    (path): Mount => ({ kind: 'host', source: path, path, readOnly: true }),
  );
  await world.claim('i1', buildDb({ mounts }));
  await world.clock.advance(10_000);
  expect(sources(world)).toEqual(['/etc/localtime']);
});
