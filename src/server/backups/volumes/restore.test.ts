/** Restores of groups, of deleted volumes and into new volumes. */

import { expect, test } from 'vitest';
import { knowingCell } from '../../../../test/kit/applications/application-world.ts';
import { socketPair } from '../../../../test/kit/socket-pair.ts';
import { backedUp, backUpVolume, data, shop } from '../../../../test/kit/volumes/backed-up-shop.ts';
import type { BackupWorld } from '../../../../test/kit/volumes/backup-world.ts';
import type { Caller } from '../../../api/access.ts';
import type { RouteInput } from '../../../api/endpoints.ts';
import { pointText } from '../../../api/volumes/restore-points.ts';
import type { CellId } from '../../../model/ids.ts';
import { switchData } from '../../../model/volume.ts';
import { withFailover } from '../../../rules/failover-setting.ts';
import { presenceKey, root, rosterKey, volumeKey } from '../../../store/core/keys.ts';
import { waysWithoutHome } from '../../../store/core/volume-ways.ts';
import { restorableWarnings } from '../core/deleted-volumes.ts';
import { prepareImport } from './archives.ts';
import { prepareDownload } from './files.ts';

const queue = { ...data, name: 'queue' };
const operator: Caller = {
  name: 'bob',
  actor: 'bob',
  roles: ['operator', 'console'],
  how: 'certificate',
  address: undefined,
};

async function restore(world: BackupWorld, input: RouteInput<'restoreVolume'>): Promise<void> {
  await world.call('restoreVolume', input);
  await world.clock.advance(10_000);
}

test('backs up and restores co-mounted volumes together, and warns when restoring only one', async () => {
  const world = await backedUp();
  await backUpVolume(world);
  const { warnings } = await world.call('planVolumeRestore', { params: data, body: {} });
  expect(warnings).toEqual([expect.stringMatching(/together with dumps.*--group/)]);

  await restore(world, { params: data, body: { group: true } });
  const [first, second] = ['data', 'dumps'].map(world.volume);
  expect(first?.ended?.['restore']).toMatchObject({ outcome: 'done', id: second?.ended?.['restore']?.id });
  for (const volume of [first, second]) expect(volume?.restored?.backup?.id).toBe(volume?.backup?.last?.id);
  expect(second?.restored?.backup?.id).not.toBe(second?.backup?.forCluster?.id);
});

test('a time selects the latest point before it, and a new volume inherits no settings', async () => {
  const world = await backedUp();
  const [first, at] = [world.volume('data')?.backup?.last?.id, world.clock.now()];
  await world.call('setVolumeBackup', { params: data, body: { before: 'dump', exclude: ['cache/'] } });
  await backUpVolume(world);
  const original = world.volume('data');
  expect((await world.call('planVolumeRestore', { params: data, body: {} })).warnings[0]).toContain(
    'excludes these paths: /cache',
  );

  await restore(world, { params: data, body: { at, as: { ...data, name: 'rescue' } } });
  expect(world.volume('rescue')?.restored?.backup?.id).toBe(first);
  expect(world.volume('rescue')?.backup?.before).toBeUndefined();
  expect(world.volume('data')).toEqual(original);
  await expect(restore(world, { params: data, body: { as: queue } })).rejects.toThrow('already in use');
  await expect(restore(world, { params: data, body: { at: 1 } })).rejects.toThrow(
    'from that time or earlier',
  );
});

test('a copy does not inherit automatic failover', async () => {
  const world = await backedUp();
  await world.addVolume(
    'data',
    'a',
    withFailover(world.volume('data') ?? expect.unreachable(), { maxLossMs: 900_000 }, 0),
  );

  await restore(world, { params: data, body: { as: { ...data, name: 'rescue' } } });
  expect(['data', 'rescue'].map((name) => world.volume(name)?.failover !== undefined)).toEqual([true, false]);
});

test('a copy and a deleted volume keep the hostname that their data was written with', async () => {
  const world = await backedUp();
  const hostnames = [{ service: 'mq', index: 0, name: 'rabbit' }];
  await world.addVolume('queue', 'b', { ...world.volume('queue'), hostnames });
  await world.backUpNow();

  await restore(world, { params: queue, body: { as: { ...queue, name: 'rescue' } } });
  await world.call('removeVolume', { params: queue, query: {} });
  await restore(world, { params: queue, body: {} });
  expect(['rescue', 'queue'].map((name) => world.volume(name)?.hostnames)).toEqual([hostnames, hostnames]);
});

test('only an admin can restore a deleted volume, which keeps its dump command', async () => {
  const world = await backedUp();
  await world.call('setVolumeBackup', { params: queue, body: { before: 'dump' } });
  await world.call('removeVolume', { params: queue, query: {} });
  expect(restorableWarnings(world.state, [queue, data], [])).toEqual([
    expect.stringMatching(/queue is new, but .* has a backup.*skep volume restore \S*queue$/),
  ]);
  expect(restorableWarnings(world.state, [queue], [queue.name])).toEqual([]);
  await world.backUpNow();

  for (const route of ['listVolumeFiles', 'listVolumeBackups', 'restoreVolume'] as const)
    await expect(world.call(route, { params: queue, body: {} }, operator)).rejects.toThrow('admin role');
  await restore(world, { params: queue, body: {} });
  expect(world.volume('queue')).toMatchObject({
    ended: { restore: { outcome: 'done' } },
    backup: { before: 'dump' },
  });
});

test('another host reads the backups of a volume whose host is down', async () => {
  const world = await backedUp();
  await world.lose('b');
  expect((await world.call('listVolumeFiles', { params: queue, body: {} }, operator)).point.cellId).toBe('a');
});

test('only an admin can import a host directory', async () => {
  const { context } = await backedUp();
  const prepare = (caller: Caller, hostPath?: string) =>
    prepareImport(
      context,
      { ...data, name: 'notes', cell: 'a', hostPath },
      caller,
      new AbortController().signal,
    );

  await expect(prepare(operator, '/srv/notes')).rejects.toThrow('requires the admin role');
  await expect(prepare(operator)).resolves.toBeTypeOf('function');
  await expect(prepare({ ...operator, roles: ['admin'] }, '/srv/notes')).resolves.toBeTypeOf('function');
});

test('a download requires the console role, and a listing is audited', async () => {
  const world = await backedUp();
  const caller: Caller = { ...operator, roles: ['operator'] };
  expect(() => prepareDownload(world.context, { ...data, path: '/' }, caller)).toThrow(
    'not allowed to access containers',
  );

  await world.call('listVolumeFiles', { params: data, body: { path: '/2026' } }, operator);
  const event = world.server.bbs.store.list(root).find(({ value }) => value.includes('volume.exported'));
  expect(event?.value).toContain('a listing of /2026');
});

test('a download is audited before the host reads anything', async () => {
  const world = await backedUp();
  let event: string | undefined;
  world.beforeAsk = () => {
    event ??= world.server.bbs.store.list(root).find(({ value }) => value.includes('volume.exported'))?.value;
  };

  void prepareDownload(world.context, { ...data, path: '/a.pdf' }, operator)(socketPair().left);
  await world.clock.advance(1_000);
  expect(event).toContain(`backup ${world.volume('data')?.backup?.last?.id}: a download of /a.pdf`);
  expect(event).toContain('bob');
});

test('a time selects a local copy with a warning if the target is unreachable', async () => {
  const world = await backedUp();
  const host = { ...knowingCell('b'), volumeDisk: { folder: '/v', canSnapshot: false } };
  await world.put(presenceKey(host.cellId), host);
  const before = world.clock.now() - 1;
  await restore(world, { params: queue, body: {} });
  world.beforeAsk = () => Promise.reject(new Error('connection refused'));
  const plan = (at: number) => world.call('planVolumeRestore', { params: queue, body: { at } });

  const { volumes, warnings } = await plan(world.clock.now());
  expect(volumes.map(({ point }) => pointText('queue', point)).join()).toMatch(/^old copy queue@1, taken/);
  expect(warnings.join()).toMatch(/could not check whether a backup .*connection refused/);
  await expect(plan(before)).rejects.toThrow('connection refused');
});

test('a restore is suggested only once the volume has a backup', async () => {
  const world = await shop();
  await world.backUpTo();
  await world.clock.advance(1_000);
  const options = () =>
    waysWithoutHome(world.state, world.volume('data') ?? expect.unreachable(), String).map(
      ({ text }) => text,
    );

  expect(options()).not.toContain('restore a backup');
  await world.backUpNow();
  expect(options()).toContain('restore a backup');
});

test('a restore into a new volume does not claim to stop instances', async () => {
  const world = await backedUp();
  let progress: string | undefined;
  world.beforeAsk = ({ action }) => {
    if (action === 'completeSet') progress = world.volume('rescue')?.job?.progress?.text;
  };
  await restore(world, { params: data, body: { as: { ...data, name: 'rescue' } } });
  expect(progress).toBe('activating the data');
});

test('the plan for an emptied volume names the last backup that has its data', async () => {
  const world = await backedUp();
  const full = world.volume('data')?.backup?.last?.id;
  const warnings = async (backup?: string) =>
    (await world.call('planVolumeRestore', { params: data, body: { backup } })).warnings.join();

  world.target.volumeBytes = 0;
  for (let count = 0; count < 2; count++) await backUpVolume(world);
  expect(await warnings()).toContain(`skep volume restore data ${full}`);
  expect(await warnings(full)).not.toContain('emptied');
});

test('a volume that has already left its failed host is restored elsewhere only from a named backup', async () => {
  const world = await backedUp();
  const volume = world.volume('queue') ?? expect.unreachable();
  const plan = (body: object) =>
    world.call('planVolumeRestore', { params: queue, body: { cell: 'a', ...body } });
  await world.lose('b');
  await world.put(rosterKey, { v: 1, cells: { ['b' as CellId]: { zone: 'z', lostAt: world.clock.now() } } });
  await plan({});

  await world.put(volumeKey(volume), { ...volume, failover: { maxLossMs: 180_000, attempt: 'one' } });
  await expect(plan({})).rejects.toThrow('is about to fail over');

  const failedOver = switchData(volume, { id: 'standby', cellId: 'a' as CellId }, world.clock.now());
  await world.put(volumeKey(volume), failedOver);
  await expect(plan({})).rejects.toThrow('has already been recovered from b');
  await plan({ backup: volume.backup?.last?.id });

  await world.put(rosterKey, { v: 1, cells: {} });
  await plan({});
});
