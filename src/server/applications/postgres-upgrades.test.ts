/** The version check and the upgrade job, with simulated hosts. test/e2e/volumes runs them on real PostgreSQL. */
import { expect, test } from 'vitest';
import { buildService, buildShop } from '../../../test/kit/applications/application-world.ts';
import { beforeFollowing, params } from '../../../test/kit/applications/follow-fixture.ts';
import { SkepError } from '../../base/core/errors.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';
import { watchProblems } from '../auto-update/view.ts';
import { volumeJobs } from '../volumes/jobs.ts';
import { upgradeKind } from '../volumes/postgres-upgrade.ts';

const path = '/var/lib/postgresql/data';
const id = { domain: 'shop', name: 'data' };
const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
const mismatch = 'its image has PostgreSQL 17, but its data is from version 15';

function shopOf(image: string, lrp: Parameters<typeof buildService>[1] = {}, update = {}) {
  const db = buildService('db', { image, mounts: [{ kind: 'volume', volume: 'data', path }], ...lrp });
  return buildShop([{ ...db, update: { ...db.update, ...update } }]);
}

/** A running database of version 15. Images are of version 17 if their tag says so, or their digest is `b`. */
async function running(first = shopOf('db:15')) {
  const fixture = await beforeFollowing();
  const { world } = fixture;
  world.postgresOf = (image) =>
    image === 'db:18'
      ? { major: 18, directory: '/var/lib/postgresql/18/docker' }
      : { major: /:17|:b{64}/.test(image) ? 17 : 15, directory: path };
  world.registry.set('db:15.1', { digest: digest('a') });
  world.loops.push(volumeJobs({ upgrade: upgradeKind }));
  await world.elect();
  await world.up(first);

  const volume = () => volumeOf(world.state, id) ?? expect.fail('no volume');
  await world.server.put(volumeKey(id), encode('volume', { ...volume(), isNew: undefined }));
  const oldSet = volume().data;
  const host = { dumps: 0, dump: async (): Promise<void> => undefined };
  world.answerAboutBackups = async (ask) => {
    if (ask.action === 'upgradePostgres' && ask.set !== undefined) {
      host.dumps += 1;
      await host.dump();
      return { tables: 2, rows: 7, changedAt: 1 };
    }
    if (ask.action !== 'findPostgres') return undefined;
    const changedAt = world.instance('db')?.state === 'RUNNING' ? 2 : 1;
    return { directories: [{ subpath: '', major: ask.volume.data === oldSet ? 15 : 17, changedAt }] };
  };
  return { ...fixture, volume, oldSet, host };
}

const upgrade = { spec: shopOf('db:17'), upgradePostgres: true };

test('refuses a deployment, an update and a start after `skep down`, unless the image upgrades its data', async () => {
  const { world } = await running();
  await expect(world.plan(shopOf('db:17'))).rejects.toMatchObject({
    message: `shop_db was not changed: ${mismatch}`,
    hint: expect.stringContaining('run: skep up --upgrade-postgres'),
  });
  const update = { params: { guid: 'shop_db' }, body: { change: { image: 'db:17' } } };
  await expect(world.call('startUpdate', update)).rejects.toThrow(mismatch);
  expect(world.stopped).toEqual([]);
  expect((await world.plan(shopOf('db:17', {}, { imageUpgradesData: true }))).hasChanges).toBe(true);

  await world.call('removeApplication', { params, query: {} });
  await world.until(() => world.lrp('db') === undefined);
  await expect(world.plan(upgrade)).rejects.toMatchObject({
    hint: expect.stringContaining('version 15 first'),
  });
});

test('a host that does not respond cannot turn the check off', async () => {
  const { world } = await running();
  for (const image of ['db:15', 'db:17']) world.silentImages.add(image);
  const update = { params: { guid: 'shop_db' }, body: { change: { image: 'db:17' } } };
  await expect(world.call('startUpdate', update)).rejects.toThrow('could not check the image of shop_db');
});

test('refuses a commit', async () => {
  const { world, follow, push } = await running();
  world.git.push(shopOf('db:15'));
  await follow();
  expect(await push(shopOf('db:17'))).toMatchObject({
    state: 'refused',
    details: [expect.stringContaining('skep up --upgrade-postgres')],
  });
  expect(world.stopped).toEqual([]);
});

test('an automatic update or a restart does not follow a tag to another major version', async () => {
  const { world } = await running(shopOf('db:15.1', { pull: 'always' }));
  world.registry.set('db:15.1', { digest: digest('b') });
  const watchImage = { autoUpdate: '00:00-24:00', everyMs: 60_000 };
  await world.call('startUpdate', { params: { guid: 'shop_db' }, body: { watchImage } });
  await world.pass(120_000);
  expect(watchProblems(world.state, world.server.clock.now())[0]?.text).toContain(mismatch);
  expect(world.stopped).toEqual([]);

  const { notes } = await world.call('restart', { body: { lrps: [{ guid: 'shop_db' }] } });
  expect([notes?.join(), world.lrp('db')?.imageDigest]).toEqual([
    expect.stringContaining(mismatch),
    digest('a'),
  ]);
});

test('a new leader starts the dump over, and only the new version runs on the new copy', async () => {
  const { world, host, volume, oldSet } = await running();
  host.dump = () => world.server.clock.sleep(400_000, world.server.life.signal);
  await world.apply(upgrade);
  await world.until(() => host.dumps === 1);
  await expect(world.plan(upgrade)).rejects.toThrow('has a PostgreSQL upgrade in progress');
  await world.elect();

  expect((await world.ended()).apply.steps).toMatchObject([{ state: 'done' }]);
  expect([host.dumps, world.started, world.state.volumes.discards.size]).toEqual([
    2,
    ['db/0 1', 'db/0 2'],
    1,
  ]);
  expect(await world.call('planUndo', { params: { guid: 'shop_db' } })).toMatchObject({
    to: 1,
    volumes: [{ snapshot: { id: oldSet } }],
  });
  expect(volume().gaps).toBeUndefined();
  await expect(world.plan({ to: 1 })).rejects.toMatchObject({
    hint: expect.stringContaining('skep rollback shop_db --data'),
  });
});

test.each(['dump', 'start'])('a failed %s leaves the old version on its data', async (step) => {
  const { world, host, volume, oldSet } = await running();
  if (step === 'dump') host.dump = () => Promise.reject(new SkepError('Unavailable', 'the dump broke'));
  else world.badImages.add('db:17');

  expect((await world.up(upgrade)).apply.steps).toMatchObject([
    { state: 'failed', text: expect.stringContaining('the old version is running on its data') },
  ]);
  expect([world.lrp('db')?.image, world.started.at(-1)]).toEqual(['db:15', 'db/0 1']);
  expect([volume().data, volume().hold]).toEqual([oldSet, undefined]);
});

test.each(['succeeds', 'fails'])(
  'restarts a client that exited during an upgrade that %s',
  async (outcome) => {
    const withClients = ({ services }: ReturnType<typeof shopOf>) =>
      buildShop([
        ...services,
        ...['worker', 'broken'].map((name) => buildService(name, { completes: 'may', noRestart: true })),
      ]);
    const { world, host } = await running(withClients(shopOf('db:15')));
    const exit = async (name: string) => {
      world.badImages.add(`${name}:1`);
      await world.until(() => world.instance(name)?.isFinal === true);
      world.badImages.clear();
    };

    const dump = Promise.withResolvers<void>();
    host.dump = () => dump.promise;
    await exit('broken');
    await world.pass(1_000);
    await world.call('startUpdate', {
      params: { guid: 'shop_db' },
      body: { change: { image: 'db:17' }, upgradePostgres: true },
    });
    await world.until(() => host.dumps === 1);
    await exit('worker');
    if (outcome === 'fails') dump.reject(new SkepError('Unavailable', 'the dump broke'));
    else dump.resolve();

    await world.until(() => world.instance('worker')?.state === 'RUNNING');
    expect(world.started.slice(3)).toEqual([outcome === 'fails' ? 'db/0 1' : 'db/0 2', 'worker/0 1']);
    expect(world.instance('worker')?.isFinal).toBeUndefined();

    // Later exits follow the restart policy again.
    await world.pass(200_000);
    await exit('worker');
    await world.call('restart', { body: { lrps: [{ guid: 'shop_db' }] } });
    await world.pass(40_000);
    expect(['worker', 'broken'].map((name) => world.instance(name)?.state)).toEqual(['CRASHED', 'CRASHED']);
  },
);

test('the new mount path of version 18 does not count as leaving the data behind', async () => {
  const { world } = await running();
  const mounts = [{ kind: 'volume' as const, volume: 'data', path: '/var/lib/postgresql' }];
  const body = { change: { image: 'db:18', mounts }, upgradePostgres: true };
  const plans = [
    await world.plan({ spec: shopOf('db:18', { mounts }), upgradePostgres: true }),
    await world.call('plan', { body: { kind: 'update', guid: 'shop_db', ...body } }),
  ];
  for (const { warnings } of plans) {
    expect(warnings?.join()).toContain('will be down while');
    expect(warnings?.join()).not.toContain('no longer mounts');
  }
});
