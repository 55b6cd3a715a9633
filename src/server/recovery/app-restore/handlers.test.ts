/** Tests which changes an application restore reverts. The reliability tests cover volumes. */

import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../../test/kit/applications/application-world.ts';
import { socketPair } from '../../../../test/kit/socket-pair.ts';
import { login, passphrase, target } from '../../../../test/kit/volumes/backup-world.ts';
import { MemoryTarget } from '../../../../test/kit/volumes/memory-target.ts';
import { buildVolume } from '../../../../test/kit/volumes/volume-play.ts';
import { saveStore } from '../../../../test/sim/store-backups.ts';
import { sendControl, sendData } from '../../../agent/links/send.ts';
import {
  clusterTag,
  imagesPath,
  type Manifest,
  manifestFile,
  manifestText,
  repositoryAt,
  storeFile,
  storePath,
} from '../../../model/backup-manifest.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { backupDefaults } from '../../../model/volume-backup.ts';
import { encode } from '../../../store/core/codec.ts';
import { clusterBackupKey, clusterBackupKeysKey, volumeKey } from '../../../store/core/keys.ts';
import { volumeOf } from '../../../store/core/volumes.ts';
import { operations } from '../../http/operations.ts';
import { jobKinds } from '../../job-kinds.ts';
import { followKey } from '../../records/gitops.ts';
import { sealedPut } from '../../records/sealed.ts';
import { readValue } from '../../secrets/values.ts';
import { volumeJobs } from '../../volumes/jobs.ts';

const params = { name: 'shop' };

const shopWith = (value: string, more = {}) =>
  buildShop(
    [
      buildService('web', {
        image: 'web:1.0',
        secrets: [{ name: 'shop_own' }, { name: 'shop_shared' }],
        sidecars: [{ name: 'side', image: `side:${value}` }],
        watchImage: { autoUpdate: '00:00-24:00' },
        ...more,
      }),
    ],
    { secrets: [buildSecret('shop_own', value), buildSecret('shop_shared', value)] },
  );

async function backedUpShop(
  more = {},
  gaps: Manifest['gaps'] = [],
  image?: string,
  prepare?: (world: ApplicationWorld) => Promise<void>,
) {
  const world = await ApplicationWorld.begin();
  const { clock, bbs, life } = world.server;
  world.registry.set('web:1.0', { digest: `sha256:${'a'.repeat(64)}` });
  await world.up(shopWith('old', more));
  await prepare?.(world);

  const memory = new MemoryTarget(clock);
  Object.assign(world.context, memory.serverParts());
  const store = memory.open(repositoryAt(target, storePath, login, passphrase));
  const imageStore = memory.open(repositoryAt(target, imagesPath, login, 'images'));
  await imageStore.create();
  const saved = { id: 'sha256:1', platform: 'linux/x64', bytes: 1, snapshot: await imageStore.write({}, []) };
  const images = image === undefined ? [] : [{ ...saved, names: [image] }];
  const about = {
    release: '1',
    clusterId: 'test',
    at: clock.now(),
    hasMesh: false,
    hosts: [],
    imagesPassword: 'images',
  };
  const manifest = Buffer.from(manifestText({ ...about, volumes: [], images, gaps }));
  await store.create();
  const backup = await store.write(
    { [storeFile]: await saveStore(bbs.store, about.at), [manifestFile]: manifest },
    [clusterTag],
  );

  const keys = await sealedPut(
    world.context,
    clusterBackupKeysKey,
    JSON.stringify({ login, password: passphrase, seed: '' }),
    life.signal,
  );
  await world.server.put(keys.key, keys.value);
  await world.server.put(
    clusterBackupKey,
    encode('clusterBackup', { v: 1, ...backupDefaults, target, since: 0, owner: '', repository: '' }),
  );
  return { world, backup };
}

test('reverts the definition and owned secrets, keeps a shared secret, and pauses automatic updates', async () => {
  const { world, backup } = await backedUpShop();
  await world.up(shopWith('new'));
  await world.call('desireLrp', {
    body: { guid: 'other', image: 'other:1', secrets: [{ name: 'shop_shared' }] },
  });

  const { warnings } = await world.call('planAppRestore', { params, body: {} });
  expect(warnings.join('\n')).toMatch(
    /revert .*: shop_own\n.*current values: secret shop_shared\n.*paused .*: web/,
  );
  await world.call('deployRestoredApp', { params, body: { backup } });
  await world.ended();

  const { secrets = [], sidecars, watchImage } = world.lrp('web') ?? {};
  const values = secrets.map(({ name, version = 0 }) =>
    readValue(world.context, { kind: 'secret', name }, version, world.server.life.signal),
  );
  await world.pass(250);
  expect((await Promise.all(values)).join()).toBe('old,new');
  expect([sidecars?.[0]?.image, watchImage?.autoUpdate]).toEqual(['side:old', undefined]);
});

test('an in-place restore pauses Git deployments, but a copy does not', async () => {
  const { world } = await backedUpShop();
  const source = { url: 'https://git.test/shop', login: 'none', hostKeys: [] };
  const follow = { v: 1, ...params, ...source, at: 0, by: 'ann', turn: 'a', isDue: false, restoredAt: 0 };
  await world.server.put(followKey('shop'), JSON.stringify(follow));
  const paused = () => world.state.follows.get('shop')?.value.paused;

  await world.call('restoreAppData', { params, body: { as: 'rescue', volumes: [] } });
  expect(paused()).toBeUndefined();
  await world.call('restoreAppData', { params, body: { volumes: [] } });
  expect(paused()).toBeDefined();
});

test('enforces the current conflict checks and grants', async () => {
  const service = { name: 'web', publish: [{ hostPort: 8080, containerPort: 80 }] };
  const { world } = await backedUpShop({ service });
  await world.up(shopWith('new'));
  await world.call('desireLrp', { body: { guid: 'other', image: 'other:1', service } });
  await expect(world.call('planAppRestore', { params, body: {} })).rejects.toThrow('8080');

  await world.call('changeGrants', { params, body: {} });
  for (const body of [{}, { as: 'rescue' }])
    await expect(world.call('planAppRestore', { params, body })).rejects.toMatchObject({
      code: 'Unauthorized',
    });
});

test('a restored copy is kept until it is removed, and requires an unused name', async () => {
  const { world } = await backedUpShop();
  const start = (as: string) => world.call('restoreAppData', { params, body: { as, volumes: [] } });
  const phase = () => world.state.rehearsals.get('rescue')?.value.phase;

  await start('rescue');
  await world.until(() => phase() === 'kept');
  world.server.clock.set(30 * 86_400_000);
  await world.pass(35_000);
  expect(phase()).toBe('kept');
  for (const name of ['shop', 'rescue']) await expect(start(name)).rejects.toThrow('already in use');

  await world.call('endRehearsal', { params: { ...params, id: 'rescue' } });
  await world.until(() => phase() === 'over' && world.state.desired.size === 1);
  expect((await start('rescue')).copy?.phase).toBe('copying');
});

/** Runs the job of a restore whose download has finished, with no client. `onStopped` runs before the data is replaced. */
async function runRestoreJob(onStopped: (world: ApplicationWorld) => Promise<unknown>, active = 'current') {
  const { world, backup } = await backedUpShop();
  await world.up(shopWith('new', { instances: 2 }));

  const { dispatcher } = world.context;
  const openStream: typeof dispatcher.openStream = async (cellId, request, options) => {
    if (request.kind !== 'volume' || request.ask.action !== 'backup')
      return await dispatcher.openStream(cellId, request, options);
    await onStopped(world);
    const { left, right } = socketPair();
    void sendData(right, {})
      .then(() => sendControl(right, { kind: 'exit' }))
      .catch(() => undefined);
    return left;
  };
  void volumeJobs(jobKinds).run(
    { ...world.context, dispatcher: { ...dispatcher, openStream } },
    world.server.life.signal,
  );

  const volume = buildVolume('shop/data', 'a', {
    data: active,
    job: {
      kind: 'restore',
      id: 'j',
      since: 0,
      to: 'a' as CellId,
      isForeign: false,
      set: 'restored',
      backup: { id: 'abcd1234', at: 1, volume: 'shop/data', bytes: 1, writers: [] },
      stops: ['shop_web' as ProcessGuid],
      application: { backup },
    },
  });
  await world.server.put(volumeKey(volume), encode('volume', volume));
  await world.until(() => volumeOf(world.state, volume)?.ended !== undefined);
  await world.ended();

  const [after, web] = [volumeOf(world.state, volume), world.lrp('web')];
  return [after?.ended?.['restore']?.outcome, after?.data, web?.sidecars?.[0]?.image, web?.instances];
}

test('the leader deploys the restored configuration without the client', async () => {
  const result = await runRestoreJob(async (world) => expect(world.instance('web')).toBeUndefined());
  expect(result).toEqual(['done', 'restored', 'side:old', 1]);
});

test('a new leader deploys the restored configuration if the data has already been replaced', async () => {
  expect(await runRestoreJob(() => expect.unreachable(), 'restored')).toEqual([
    'done',
    'restored',
    'side:old',
    1,
  ]);
});

test.each([
  ['failed', () => Promise.reject(new Error('the disk is full'))],
  [
    'cancelled',
    (world: ApplicationWorld) =>
      operations.cancelVolumeJob(
        world.context,
        { params: { domain: 'shop', name: 'data' } },
        { actor: 'ann', signal: world.server.life.signal },
      ),
  ],
])('a %s restore restarts the services that it stopped', async (outcome, interrupt) => {
  expect(await runRestoreJob(interrupt)).toEqual([outcome, 'current', 'side:new', 2]);
});

/** Restores a service whose image was built on a host. Returns the plan and the hosts that loaded the image. */
async function restoreLocalImage(constraints: string[], hosts: Record<string, 'has it' | 'silent'>) {
  const image = 'local:1';
  const { world } = await backedUpShop(
    { image, placement: { constraints }, watchImage: undefined },
    [],
    image,
  );
  await world.up(shopWith('new'));
  world.imageVolumes.set(image, undefined);

  const loaded: string[] = [];
  const { dispatcher } = world.context;
  const original = dispatcher.openStream;
  dispatcher.openStream = async (cellId, request, options) => {
    const isLoad = request.kind === 'volume' && request.ask.action === 'backup';
    if (!isLoad && request.kind !== 'imageCopy') return await original(cellId, request, options);
    if (hosts[cellId] === 'silent') throw new Error('timed out');
    if (isLoad) loaded.push(cellId);

    const { left, right } = socketPair();
    void sendData(right, { store: cellId, copies: hosts[cellId] ? [{ image, layers: [] }] : [] })
      .then(() => sendControl(right, { kind: 'exit' }))
      .catch(() => undefined);
    return left;
  };

  const plan = await world.call('planAppRestore', { params, body: {} });
  await world.call('restoreAppData', { params, body: { volumes: [] } });
  return { plan, loaded };
}

const onB = ['node.hostname==b'];

test.each([
  ['on the host that its service is pinned to', onB, {}, ['b']],
  ['there even if another host has it', onB, { a: 'has it' }, ['b']],
  ['on every host that can run its service', [], {}, ['a', 'b']],
  ['only on hosts that report it missing', [], { a: 'silent' }, ['b']],
] as const)('a host-built image is loaded %s', async (_name, constraints, hosts, expected) => {
  const { plan, loaded } = await restoreLocalImage([...constraints], hosts);

  expect(loaded).toEqual(expected);
  expect(plan.deployment?.warnings).toEqual([]);
});

test("a restore fails if the service's only host does not report whether it has the image", async () => {
  await expect(restoreLocalImage(onB, { b: 'silent' })).rejects.toThrow('b did not respond');
});

test("the plan reports only the gaps of the application's own services", async () => {
  const gap = { kind: 'host', name: '/srv' } as const;
  const { world } = await backedUpShop({}, [
    { ...gap, text: 'own', users: ['shop_web'] },
    { ...gap, text: 'schedule shop_web', users: ['schedule shop_web'] },
    { ...gap, text: '/srv of shop_web in an older backup' },
  ]);
  const { warnings } = await world.call('planAppRestore', { params, body: {} });

  expect(warnings.filter((one) => one.startsWith('not fully covered'))).toEqual([
    expect.stringMatching(/own$/),
    expect.stringMatching(/older backup$/),
  ]);
});

test('a schedule that was paused in the backup returns paused', async () => {
  const schedules = ['night', 'noon'].map((name) => ({ name, cron: 'daily', command: ['report'] }));
  const { world, backup } = await backedUpShop({}, [], undefined, async (before) => {
    await before.up(buildShop([{ ...buildService('web', { image: 'web:1.0' }), schedules }]));
    await before.call('pauseSchedule', { params: { name: 'shop_web_night' } });
  });
  await world.up(shopWith('new'));
  expect(world.state.schedules.size).toBe(0);

  await world.call('deployRestoredApp', { params, body: { backup } });
  await world.ended();
  const paused = [...world.state.schedules.values()].map(({ value }) => [
    value.name,
    value.paused !== undefined,
  ]);
  expect(Object.fromEntries(paused)).toEqual({ shop_web_night: true, shop_web_noon: false });
});

const hashOf = (letter: string) => `$6$rounds=1000$salt$${letter.repeat(86)}`;
const published = { service: { name: 'web', publish: [{ hostPort: 8080, containerPort: 80 }] } };

async function startStaging(world: ApplicationWorld, backup: string, hash = hashOf('a')) {
  const body = { as: 'staging', route: { host: 'staging.test', hash }, volumes: [] };
  await world.call('restoreAppData', { params, body });
  await world.call('deployRestoredApp', { params: { name: 'staging' }, body: { backup } });
  await stagingDeployed(world);
}

async function stagingDeployed(world: ApplicationWorld) {
  const apply = () => world.state.applications.get('staging')?.value.apply;
  await world.until(() => apply()?.endedAt !== undefined);
  expect(apply()?.steps.filter(({ state }) => state !== 'done')).toEqual([]);
}

test('a staging copy has its own secrets and a route with a password, which a refresh keeps', async () => {
  const { world, backup } = await backedUpShop(published);
  await startStaging(world, backup);
  await startStaging(world, backup, hashOf('b'));

  const web = world.state.desired.get('staging_web' as ProcessGuid)?.value;
  expect(web).toMatchObject({ rehearsal: { of: 'shop_web' }, service: { egress: [] } });
  expect(web?.secrets?.[0]).toMatchObject({ name: 'staging_own', path: '/run/secrets/shop_own' });
  expect([web?.service?.publish, web?.watchImage]).toEqual([undefined, undefined]);
  expect(world.state.edge.routes.get('staging.test')?.value).toMatchObject({
    targets: [{ guid: 'staging_web', port: 80 }],
    users: [{ name: 'staging', hash: hashOf('a') }],
  });
  expect(JSON.stringify(await world.call('debugState', { query: { limit: 1_000 } }))).toContain('"hash":""');
});

test("deploying the original's file to a staging copy keeps it isolated", async () => {
  const { world, backup } = await backedUpShop(published);
  await startStaging(world, backup);

  const lrp = { guid: 'staging_api', domain: 'staging', image: 'web:1.0', ...published };
  const mounts = [{ kind: 'host' as const, source: '/srv/uploads', path: '/uploads' }];
  const schedules = [{ name: 'mail', cron: 'daily', command: ['send-invoices'] }];
  const routes = [{ host: 'shop.test', targets: [{ guid: 'staging_api', port: 80 }] }];
  const spec = { name: 'staging', services: [{ name: 'api', lrp: { ...lrp, mounts }, schedules }], routes };
  const input = { params: { name: 'staging' } };
  const { basis, warnings } = await world.call('planApplication', { ...input, body: { spec } });
  expect(warnings.join('\n')).toMatch(/isolated copy of shop.*api runs without its schedules.*bind mount/s);
  await world.call('applyApplication', { ...input, body: { spec, basis } });
  await stagingDeployed(world);

  const api = world.state.desired.get('staging_api' as ProcessGuid)?.value;
  expect([api?.rehearsal?.of, api?.mounts, api?.service?.publish]).toEqual([
    'shop_api',
    undefined,
    undefined,
  ]);
  expect([world.state.schedules.size, [...world.state.edge.routes.keys()]]).toEqual([0, ['staging.test']]);
  expect(world.state.edge.routes.get('staging.test')?.value.users).toHaveLength(1);
  expect((await world.call('planApplication', { ...input, body: { spec } })).hasChanges).toBe(false);
});

test('a staging copy never replaces another application, or takes a hostname that is in use', async () => {
  const { world, backup } = await backedUpShop(published);
  await world.call('desireLrp', {
    body: { guid: 'blog_web', domain: 'blog', image: 'web:1.0', ports: [80] },
  });
  await world.call('addRoute', {
    body: { name: 'blog.test/api', targets: [{ guid: 'blog_web', port: 80 }] },
  });
  const plan = (name: string, as: string, host = 'new.test') =>
    world.call('planAppRestore', { params: { name }, body: { as, route: { host, hash: hashOf('a') } } });

  for (const as of ['shop', 'blog']) await expect(plan('shop', as)).rejects.toThrow('already in use');
  await expect(plan('shop', 'staging', 'blog.test')).rejects.toThrow('hostname blog.test is already in use');
  await startStaging(world, backup);
  await expect(plan('blog', 'staging')).rejects.toThrow('name staging is already in use');
});

test('the timeline lists backups only for admins, and a restore also requires the console role', async () => {
  const { world, backup } = await backedUpShop();
  const userWith = (role: 'viewer' | 'admin') => ({
    name: 'ann',
    actor: 'ann',
    roles: [role],
    how: 'certificate' as const,
    address: undefined,
  });
  const input = { query: { application: 'shop' } };

  expect((await world.call('listRestoreSources', input, userWith('admin'))).rows).toMatchObject([
    { id: backup },
  ]);
  expect(await world.call('listRestoreSources', input, userWith('viewer'))).toEqual({
    rows: [],
    unlisted: ['cannot list backups: this requires the admin role'],
  });
  await expect(
    world.call('planAppRestore', { params, body: { backup: 'undo' } }, userWith('admin')),
  ).rejects.toMatchObject({
    code: 'Unauthorized',
  });
});
