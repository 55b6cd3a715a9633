/** Tests cluster backups, from the request to what a restore finds in the target. */

import { describe, expect, test } from 'vitest';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import {
  backedUp,
  backUpVolume,
  codes,
  data,
  digest,
  expectWhole,
  full,
  hour,
  loss,
  ownTarget,
  push,
  runLrp,
  shop,
  store,
} from '../../../test/kit/volumes/backed-up-shop.ts';
import { type BackupWorld, login, passphrase, target } from '../../../test/kit/volumes/backup-world.ts';
import { nfs } from '../../../test/kit/volumes/volume-play.ts';
import { parseManifest } from '../../api/backups/parse-manifest.ts';
import { SkepError } from '../../base/core/errors.ts';
import { manifestText } from '../../model/backup-manifest.ts';
import type { CellId } from '../../model/ids.ts';
import { noOwner } from '../../model/recovery.ts';
import { scheduleSpecSchema } from '../../model/schedule.ts';
import { inlineDefinition } from '../../store/core/definitions.ts';
import {
  actualKey,
  clusterBackupKey,
  definitionKey,
  presenceKey,
  recoveryKey,
  root,
} from '../../store/core/keys.ts';
import { restoredValue } from '../../store/core/restored-orders.ts';
import { scheduleKey } from '../schedules/records.ts';
import { lossChecks } from './core/problems.ts';

describe('a cluster backup', () => {
  test('includes every volume with its own password, and pauses once for volumes that are mounted together', async () => {
    const world = await backedUp();
    const [manifest] = await world.manifests();
    expect(manifest).toMatchObject({
      clusterId: 'one',
      release: '9.9.9',
      gaps: [],
      hosts: [{ name: 'a' }, { name: 'b' }],
    });
    const together = manifest?.volumes.map(({ name, mountedWith }) => [name, mountedWith]);
    expect(together).toEqual([
      ['data', ['dumps']],
      ['dumps', ['data']],
      ['queue', []],
    ]);
    const pauses = world.asks.flatMap((ask) =>
      ask.action === 'backUpTogether' ? [ask.parts.map(({ volume }) => volume.name).sort()] : [],
    );
    expect(pauses).toEqual([['data', 'dumps']]);
    const passwords = [...world.target.all.values()].flatMap((one) => one.passwords);
    expect(new Set(passwords).size).toBe(6);
    await expectWhole(world);
    expect(world.record?.checked?.faults).toEqual([]);
    expect(codes(world)).toEqual([]);
  });

  test("gives a cell only its own volumes' keys, and exposes no secret in records or responses", async () => {
    const world = await backedUp();
    const storeKeys = world.target.all.get(store)?.passwords ?? [];
    const [ofQueue = ''] = world.target.all.get(`${target}/volumes/id-queue`)?.passwords ?? [];
    const toA = JSON.stringify(world.asks.filter(({ cellId }) => cellId === 'a'));
    expect([...storeKeys, ofQueue].filter((one) => toA.includes(one))).toEqual([]);
    const answers = [await world.call('getClusterBackup', {}), await world.call('listClusterBackups', {})];
    const readable = JSON.stringify([answers, world.server.bbs.store.list(root)]);
    expect(storeKeys).toContain(passphrase);
    expect([...storeKeys, ofQueue, login.s3.secret].filter((one) => readable.includes(one))).toEqual([]);
  });

  test('runs nightly and includes new volumes unless they opt out', async () => {
    const world = await backedUp();
    await world.addVolume('later', 'b');
    await world.call('coverVolume', { params: { ...data, name: 'queue' }, body: { isCovered: false } });
    expect(loss(world)).toBe(
      'up to 1 min of changes to the cluster state and 2 volumes; not in the latest cluster backup: later; backups are disabled for queue',
    );
    await world.clock.advance(24 * hour);
    const [newest, ...older] = await world.manifests();
    expect(older).toHaveLength(1);
    expect(new Date(newest?.at ?? 0).toISOString()).toContain('T03:00');
    expect(newest?.volumes.map(({ name }) => name).sort()).toEqual(['data', 'dumps', 'later']);
    expect(newest?.gaps).toMatchObject([{ kind: 'off', name: 'queue' }]);
    expect(codes(world)).toEqual([]);
    await world.call('coverVolume', { params: { ...data, name: 'queue' }, body: { isCovered: true } });
    expect(loss(world)).toContain('3 volumes; not in the latest cluster backup: queue');
    await world.backUpNow();
    expect(world.record?.last?.volumes).toBe(4);
    await expectWhole(world);
  });

  test('references a volume that has its own target', async () => {
    const world = await shop();
    await ownTarget(world);
    await world.backUpTo();
    await world.backUpNow();
    const [entry] = (await world.manifests())[0]?.volumes ?? [];
    expect(entry?.repository).toEqual({ target: '/own/data', keys: { password: 'own' } });
    await expectWhole(world);
  });

  test('stores each image that no registry has once, for as long as a backup references it', async () => {
    const world = await shop();
    const first = await push(world, 'app:1', 'a');
    world.images.set('a by-hand:1', { id: digest('b'), isFromRegistry: false });
    world.images.set('a nginx:1', { id: digest('c'), isFromRegistry: true, repoDigest: digest('e') });
    for (const [guid, image] of Object.entries({ web: first, tool: 'by-hand:1', proxy: 'nginx:1' }))
      await runLrp(world, { guid, image });
    await world.backUpTo({ keep: { last: 2 } });
    await world.backUpNow();
    await world.lose('a');
    await world.backUpNow();
    expect((await world.manifests())[0]?.images.map(({ names }) => names)).toEqual([[first], ['by-hand:1']]);
    expect(world.asks.filter(({ action }) => action === 'backUpImage')).toHaveLength(2);
    await runLrp(world, { guid: 'web', image: await push(world, 'app:2', 'd') });
    await world.put(presenceKey('a' as CellId), knowingCell('a'));
    const counts = [];
    for (let run = 0; run < 2; run++) {
      await world.backUpNow();
      await expectWhole(world);
      counts.push(world.target.all.get(`${target}/images`)?.snapshots.length);
    }
    expect(counts).toEqual([3, 2]);
  });

  test('includes schedule and rollback images, and tolerates a rollback image that is already gone', async () => {
    const world = await shop();
    const [gone, earlier, current, job] = [
      await push(world, 'old:1', 'a'),
      await push(world, 'app:1', 'b'),
      await push(world, 'app:2', 'c'),
      await push(world, 'job:1', 'd'),
    ];
    world.images.delete(`b ${gone}`);
    for (const [guid, image] of Object.entries({ web: earlier, worker: gone })) {
      const before = buildDesired({ guid, image });
      await world.put(definitionKey(before.guid, 1), inlineDefinition(before, 'ann'));
      await runLrp(world, { guid, image: current, generation: 2 });
    }
    const spec = scheduleSpecSchema.parse({
      cron: 'daily',
      job: { kind: 'image', task: { image: 'job:1' } },
    });
    await world.put(scheduleKey('night'), {
      v: 1,
      name: 'night',
      ...spec,
      changedAt: 0,
      changedBy: '',
      doneUntil: 0,
      runs: [],
    });
    await world.backUpTo();
    await world.backUpNow();
    expect((await world.manifests())[0]?.images.flatMap(({ names }) => names)).toEqual([
      earlier,
      current,
      job,
    ]);
    expect(codes(world)).toEqual([]);
  });

  test('lists uncovered data in the plan and the manifest', async () => {
    const world = await shop();
    await world.addVolume('shared', undefined, { driver: nfs });
    await runLrp(world, { guid: 'web', mounts: [{ kind: 'host', source: '/srv/uploads', path: '/up' }] });
    const imageData = { cellId: 'a' as CellId, folders: [{ path: '/cache', place: 'container' }] };
    const instance = buildActual({ guid: 'web', state: 'RUNNING', cellId: 'a', imageData } as never);
    await world.put(actualKey(instance.guid, 0), instance);
    const plan = await world.call('planClusterBackup', { body: { target, ...login } });
    expect(plan.gaps.map(({ text }) => text)).toEqual([
      'volume shared uses a driver, so its data is stored externally',
      'VOLUME /cache of web is not in a named volume',
    ]);
    expect(plan.warnings.join()).toContain('any host can delete all backups');
    expect(world.target.changes).toEqual([]);
    await world.backUpTo();
    await world.backUpNow();
    const gaps = plan.gaps.map((gap) => (gap.kind === 'driver' ? gap : { ...gap, users: ['web'] }));
    const bindMount = expect.objectContaining({ kind: 'host', name: '/srv/uploads', users: ['web'] });
    expect((await world.manifests())[0]?.gaps).toEqual(gaps.toSpliced(1, 0, bindMount));
    expect(loss(world)).toContain('not backed up: shared, /cache');
    expect(loss(world)).toContain('everything in /srv/uploads');
  });

  test('resumes after a leader change', async () => {
    const world = await shop();
    await world.backUpTo();
    const steps = new Set<string | undefined>();
    world.target.trouble = () => {
      if (steps.size < steps.add(world.record?.run?.step).size) void world.elect();
    };
    expect(await world.backUpNow()).toBeUndefined();
    expect([...steps]).toEqual(['open', 'volumes', 'store', 'tidy']);
    expect(world.record?.last).toMatchObject({ volumes: 3, gaps: [] });
    await expectWhole(world);
  });

  test('does not resume when its own state snapshot is restored', async () => {
    const world = await backedUp();
    const running = JSON.stringify({ ...world.record, run: { id: 'r', since: 0, step: 'store' } });
    expect(JSON.parse(restoredValue(clusterBackupKey, running, 7))).not.toHaveProperty('run');
  });
});

describe('old backups', () => {
  test('of a volume are kept while a cluster backup references them, regardless of its retention', async () => {
    const world = await shop();
    await ownTarget(world, { keep: { last: 1 } });
    await world.backUpTo({ keep: { last: 3 } });
    for (let day = 0; day < 5; day++) {
      await world.backUpNow();
      await backUpVolume(world);
      await expectWhole(world);
    }
    expect(await world.manifests()).toHaveLength(3);
    expect(world.target.all.get('/own/data')?.snapshots).toHaveLength(4);
  });

  test.each([true, false])('are kept if a restore skipped them (cluster target: %s)', async (hasTarget) => {
    const world = hasTarget ? await backedUp() : await shop();
    if (!hasTarget) await ownTarget(world);
    await backUpVolume(world);
    const volume = world.volume('data');
    const skipped = volume?.backup?.last?.id ?? '';
    await world.addVolume('data', 'a', { ...volume, skippedBackups: [skipped] });

    for (let run = 0; run < 4; run++) await backUpVolume(world);
    const { rows } = await world.call('listVolumeBackups', { params: data, body: {} });
    expect(rows.map(({ id }) => id)).toContain(skipped);
  });

  test("are kept while the cluster target is unreachable, and a volume's own target still gets new ones", async () => {
    const world = await backedUp();
    await ownTarget(world, { keep: { last: 1 } });
    world.target.trouble = (what) => {
      if (what.includes(target)) throw new SkepError('Unavailable', 'no route to host');
    };
    await backUpVolume(world);
    expect(await backUpVolume(world)).toMatchObject({
      outcome: 'done',
      text: expect.stringContaining('old backups were kept'),
    });
    expect(world.target.all.get('/own/data')?.snapshots).toHaveLength(2);
  });
});

describe('backup problems', () => {
  test('reports a failed volume, which keeps its last good backup and is retried alone', async () => {
    const world = await backedUp();
    const good = world.volume('queue')?.backup?.last?.id;
    world.beforeAsk = (_ask, cellId) => {
      if (cellId === 'b') throw full;
    };
    await world.clock.advance(9 * hour - 60_000);
    await world.backUpNow();
    const entry = (await world.manifests())[0]?.volumes.find(({ name }) => name === 'queue');
    expect(entry).toMatchObject({ backup: { id: good }, failure: 'the target is full' });
    expect(world.problems()).toMatchObject([
      { code: 'backup.incomplete', text: expect.stringContaining('volume queue has only an earlier') },
    ]);
    world.beforeAsk = () => undefined;
    world.asks.length = 0;
    await world.clock.advance(hour + 60_000);
    expect(world.asks.map(({ cellId, action }) => `${cellId} ${action}`)).toEqual([
      'b backUp',
      'b tidyBackups',
    ]);
    expect(codes(world)).toEqual([]);
  });

  test.each<[string, (world: BackupWorld) => Promise<unknown>, string]>([
    ['whose home is down', (world) => world.lose('b'), 'volume queue has no backup: its host b is down'],
    [
      'that is waiting to be restored',
      (world) => world.addVolume('queue', 'b', { isNew: true, hold: { text: '', since: 0 } }),
      'the volume has no data yet',
    ],
    [
      'that stays busy',
      (world) => world.addVolume('queue', 'b', { job: { kind: 'copy', id: 'j', since: 0 } }),
      'has a standby copy in progress',
    ],
    [
      'or an image that no cell has',
      (world) => runLrp(world, { image: `app:built-${'a'.repeat(16)}` }),
      'no reachable host has the image',
    ],
  ])('reports a volume %s, and the others are still backed up', async (_name, spoil, text) => {
    const world = await shop();
    await world.backUpTo({ schedule: 'never' });
    await spoil(world);
    expect(await world.backUpNow()).toBeUndefined();
    expect(world.problems()).toMatchObject([
      { code: 'backup.incomplete', text: expect.stringContaining(text) },
    ]);
    expect(world.volume('data')?.backup?.forCluster).toBeDefined();
  });

  test('reports a full target, and the failed run neither adds nor removes backups', async () => {
    const world = await backedUp({ keep: { last: 1 } });
    const before = await world.manifests();
    world.target.trouble = (what) => {
      if (what === `write ${store}`) throw full;
    };
    for (let run = 0; run < 5; run++) expect(await world.backUpNow()).toBe('the target is full');
    expect(codes(world)).toEqual(['backup.failed']);
    expect(await world.manifests()).toEqual(before);
    await expectWhole(world);
    world.target.trouble = () => undefined;
    await world.clock.advance(hour + 60_000);
    expect(codes(world)).toEqual([]);
  });

  test('reports an overdue backup', async () => {
    const world = await backedUp();
    await world.put(`${root}brain/leader`, { v: 1, server: 'nobody', raftTerm: 99, since: 0 });
    const { nextAt = 0 } = await world.call('getClusterBackup', {});
    await world.clock.advance(nextAt + hour - 1_000 - world.clock.now());
    expect(codes(world)).toEqual([]);
    await world.clock.advance(2_000);
    expect(codes(world)).toEqual(['backup.late']);
  });

  test.each<[string, (world: BackupWorld) => void, string]>([
    [
      'a damaged repository',
      () => undefined,
      'volume queue: the repository is damaged: pack 4f2a is missing',
    ],
    [
      'no key for the passphrase',
      (world) => world.target.all.get(store)?.passwords.shift(),
      'no key for the passphrase',
    ],
  ])('is reported when the weekly check finds %s', async (_name, spoil, text) => {
    const world = await backedUp();
    spoil(world);
    world.target.trouble = (what) => {
      if (what.startsWith('check') && what.endsWith('id-queue')) throw new Error('pack 4f2a is missing');
    };
    await world.backUpNow();
    expect(codes(world)).toEqual([]);
    await world.put(clusterBackupKey, {
      ...world.record,
      checked: { at: world.clock.now() - 7 * 24 * hour, faults: [] },
    } as never);
    await world.backUpNow();
    expect(world.problems()).toMatchObject([{ code: 'backup.damaged', text: expect.stringContaining(text) }]);
  });
});

test('status and doctor report what would be lost if all hosts failed', async () => {
  const world = await shop();
  const doctor = () => lossChecks(world.state, world.clock.now());
  expect(doctor()).toMatchObject([
    { verdict: 'warn', value: expect.stringContaining('data, dumps, queue have no backup') },
  ]);
  await world.backUpTo({ schedule: 'never' });
  expect(loss(world)).toContain('all services and secrets (the target has no backups yet)');
  await world.backUpNow();
  await world.clock.advance(8.5 * hour);
  expect(doctor()).toMatchObject([
    {
      verdict: 'ok',
      value: 'if all hosts failed, you would lose up to 9 h of changes to the cluster state and 3 volumes',
    },
  ]);
  await world.addVolume('shop/queue', 'b', { createdAt: world.clock.now() });
  expect(doctor()).toMatchObject([
    { verdict: 'warn', value: expect.stringContaining('3 volumes; shop/queue has no backup') },
  ]);
});

test('rejects a manifest from a newer release, and does not quote a corrupt one', async () => {
  const [manifest] = await (await backedUp()).manifests();
  const text = manifestText({ ...manifest, storeFormat: 99 } as never);
  expect(() => parseManifest(text)).toThrow('this backup was created by a newer Skep version: 9.9.9');
  expect(() => parseManifest(text.slice(0, -9))).toThrow(/^cannot read the backup manifest$/);
});

test('a cluster restored on new hosts runs no backup until it has started', async () => {
  const world = await backedUp();
  const last = () => world.record?.last?.id;
  const [before, recovery] = [last(), { v: 1, at: 1, asOf: 1, heirs: {} } as const];
  await world.put(recoveryKey, recovery);
  await world.clock.advance(25 * hour);
  expect(last()).toBe(before);
  await world.put(recoveryKey, { ...recovery, startedAt: 2 });
  await world.clock.advance(hour);
  expect(last()).not.toBe(before);
});

test.each([
  ['an earlier backup takes a new one after starting', 1, 3],
  ['the newest backup takes no new one', 0, 2],
])('a cluster restored from %s', async (_name, place, count) => {
  const world = await backedUp({ schedule: 'never', keep: { last: 5 } });
  await world.backUpNow();
  const rows = async () => (await world.call('listClusterBackups', {})).rows;
  const recovery = { v: 1, at: 1, asOf: 1, heirs: {}, snapshot: (await rows())[place]?.id } as const;
  await world.put(recoveryKey, recovery);
  await world.put(clusterBackupKey, { ...world.record, owner: noOwner } as never);
  await world.backUpTo({ takeOver: true });
  await world.clock.advance(120_000);
  expect(await rows()).toHaveLength(2);
  await world.put(recoveryKey, { ...recovery, startedAt: 2 });
  await world.clock.advance(120_000);
  expect(await rows()).toHaveLength(count);
});

test('a backup has a single timestamp, however long it takes to write', async () => {
  const world = await shop();
  await runLrp(world, { guid: 'web', image: await push(world, 'app:1', 'a') });
  world.beforeAsk = () => world.clock.sleep(5_000, world.server.life.signal);
  await world.backUpTo();
  await world.backUpNow();
  const [row] = (await world.call('listClusterBackups', {})).rows;
  expect([row?.at, world.record?.last?.at]).toEqual(Array(2).fill((await world.manifests())[0]?.at));
});
