/** Tests how servers handle sidecars: images, secrets, volumes, resources, and what viewers can see. */

import { describe, expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildSecret,
  buildService,
  buildShop,
} from '../../../test/kit/applications/application-world.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type SidecarInput, sidecarsSchema } from '../../model/sidecar.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { hiddenDifference, withEnvSince, withoutValues } from '../../rules/hidden-values.ts';
import { encode } from '../../store/core/codec.ts';
import { historyOf } from '../../store/core/definitions.ts';
import { actualKey } from '../../store/core/keys.ts';
import { imagesOfCell } from '../../store/core/needed-images.ts';
import { usersOf } from '../../store/core/volumes.ts';
import { differencesOf, differenceText } from '../../wording/updates/definition-diff.ts';
import { commandsLrp } from '../backups/volumes/backup-job.ts';
import { writersOf } from '../backups/volumes/repository.ts';
import { cellView } from '../views/rows.ts';

const guid = 'shop_web' as ProcessGuid;
const vpn = { name: 'vpn', image: 'hub.example.org/vpn:1' };
const digest = (letter: string): string => `sha256:${letter.repeat(64)}`;
const shop = (sidecar: Partial<SidecarInput> = {}, secret = 'one') =>
  buildShop([buildService('web', { sidecars: [{ ...vpn, ...sidecar }] })], {
    secrets: sidecar.secrets ? [buildSecret('shop_key', secret)] : [],
  });

async function begin() {
  const world = await ApplicationWorld.begin();
  world.registry.set(vpn.image, { digest: digest('a') });
  const { state } = world.server.replica;
  const lrp = () => state.desired.get(guid)?.value;
  const instance = () => state.actual.get(guid)?.get(0)?.ordinary?.value;
  return { world, state, lrp, instance, sidecar: () => lrp()?.sidecars?.[0] };
}

test("a sidecar's image is pinned until --pull, and is listed among its cell's images", async () => {
  const { world, state, sidecar, instance } = await begin();
  await world.up(shop());
  expect(sidecar()?.imageDigest).toBe(digest('a'));
  expect(imagesOfCell(state, instance()?.cellId as CellId)).toContain(`${vpn.image}@${digest('a')}`);
  world.registry.set(vpn.image, { digest: digest('b') });
  expect((await world.plan(shop())).hasChanges).toBe(false);
  await world.up({ spec: shop(), pull: true });
  expect(sidecar()?.imageDigest).toBe(digest('b'));
});

test("changing a sidecar's image discards a stale digest sent by the client", async () => {
  const { world, sidecar } = await begin();
  await world.up(shop());
  const image = 'hub.example.org/vpn:2';
  world.registry.set(image, { digest: digest('c') });
  await world.call('startUpdate', {
    params: { guid },
    body: { change: { sidecars: [{ ...vpn, ...sidecar(), image }] } },
  });
  await world.pass(250);
  expect(sidecar()).toMatchObject({ image, imageDigest: digest('c') });
});

test("a sidecar's memory and disk are reserved, and its volume ties the instance to a cell", async () => {
  const { world, state, instance } = await begin();
  await world.up(
    shop({ memoryMb: 500, diskMb: 100, mounts: [{ kind: 'volume', volume: 'keys', path: '/keys' }] }),
  );
  const cellId = instance()?.cellId as CellId;
  expect(cellView(state, cellId)?.used).toEqual({ memoryMb: 628, diskMb: 612, containers: 1 });
  expect([...state.volumes.all.values()].map(({ value }) => [value.name, value.home])).toEqual([
    ['keys', cellId],
  ]);
});

test.each<[Partial<SidecarInput>, string]>([
  [{ memoryMb: 2_000 }, 'no-room'],
  [{ capAdd: ['NET_ADMIN'] }, 'rights'],
  [{ devices: ['tun'] }, 'devices'],
])('a sidecar with %j cannot be placed', async (sidecar, code) => {
  const { world, instance } = await begin();
  await world.call('desireLrp', { body: { guid, image: 'web', sidecars: [{ ...vpn, ...sidecar }] } });
  await world.pass(2_000);
  expect(instance()?.placementError?.cause?.code).toBe(code);
});

test("changing a sidecar's secret updates the instance", async () => {
  const { world, sidecar } = await begin();
  const uses = { secrets: [{ name: 'shop_key' }] };
  await world.up(shop(uses));
  await world.up(shop(uses, 'two'));
  expect(sidecar()?.secrets).toEqual([{ name: 'shop_key', version: 2 }]);
  await world.call('setSecret', { params: { name: 'shop_key' }, query: {}, body: { base64: btoa('three') } });
  await world.pass(2_000);
  expect(sidecar()?.secrets).toEqual([{ name: 'shop_key', version: 3 }]);
});

test('the plan lists sidecar changes and warns about an unmounted image VOLUME', async () => {
  const { world } = await begin();
  await world.up(shop());
  world.imageVolumes.set(`${vpn.image}@${digest('a')}`, ['/state']);
  expect((await world.plan(shop())).hasChanges).toBe(false);
  const { services, warnings } = await world.plan(shop({ memoryMb: 64, after: 'started' }));
  expect(services.flatMap(({ differences }) => differences.map(differenceText))).toEqual([
    'sidecar vpn memory 128 MiB → 64 MiB',
    'sidecar vpn start before the main container → when the main container has started',
  ]);
  expect(warnings).toContainEqual(
    expect.stringContaining('sidecar vpn of shop_web stores data in an anonymous volume at /state'),
  );
});

test("a new sidecar gets a volume for its image's VOLUME, and keeps it", async () => {
  const { world, sidecar } = await begin();
  const image = 'local:1';
  world.imageVolumes.set(image, ['/state/']);
  await world.up(shop({ image }));
  expect(sidecar()?.mounts).toEqual([{ kind: 'volume', volume: 'vpn-state', each: true, path: '/state' }]);
  world.imageVolumes.set(image, undefined);
  expect((await world.plan(shop({ image }))).hasChanges).toBe(false);
});

test("a stop-first instance keeps running if no cell has its sidecar's new image", async () => {
  const { world, instance } = await begin();
  const mounts = [{ kind: 'volume' as const, volume: 'keys', path: '/keys' }];
  await world.up(shop({ mounts }));
  const before = instance()?.instanceGuid;
  world.imageVolumes.set('typo:1', undefined);
  expect((await world.up(shop({ mounts, image: 'typo:1' }))).state).not.toBe('up');
  expect(instance()).toMatchObject({ state: 'RUNNING', instanceGuid: before });
});

test("hides a sidecar's values from viewers in records, history and plans", async () => {
  const { world, state, lrp } = await begin();
  const spelled = (mark: string): Partial<SidecarInput> => ({
    env: [{ name: 'KEY', value: mark }],
    entrypoint: ['run', mark],
    action: { kind: 'run', args: [mark] },
    checks: [{ kind: 'command', args: ['ask', mark] }],
    readinessChecks: [{ kind: 'http', port: 1, path: `/?key=${mark}` }],
    healthcheck: { test: ['CMD', 'ask', mark] },
    logging: { driver: 'json-file', options: { tag: mark } },
  });
  await world.up(shop(spelled('MARK-one')));
  await world.up(shop(spelled('MARK-two')));
  const history = historyOf(state, lrp() ?? expect.unreachable());
  const [after = expect.unreachable(), before = after] = history;
  const differences = differencesOf(before, after);
  expect(JSON.stringify(differences).match(/MARK-two/g)).toHaveLength(7);
  const shown = [
    withoutValues({ desired: lrp() }),
    withoutValues(withEnvSince(history)),
    differences.map(hiddenDifference),
  ];
  expect(JSON.stringify(shown)).not.toContain('MARK');
});

test.each<[unknown[], RegExp]>([
  [[vpn, vpn], /"vpn" twice/],
  [Array.from({ length: 17 }, (_none, at) => ({ ...vpn, name: `s${at}` })), /at most 16/],
  [[{ ...vpn, name: '../x' }], /letters, digits/],
  [[{ ...vpn, ports: [80] }], /ports/],
  [[{ ...vpn, completes: 'may' }], /requires the "after" setting, because/],
  [[{ ...vpn, after: 'started', waitsFor: ['vpn'] }], /earlier sidecars/],
])('rejects invalid sidecars (%#)', (sidecars, why) => {
  expect(
    sidecarsSchema
      .safeParse(sidecars)
      .error?.issues.map(({ message }) => message)
      .join(),
  ).toMatch(why);
});

const tunnel = { capAdd: ['NET_ADMIN'] };
const night = { name: 'night' };

test('scheduled jobs cannot bypass a VPN sidecar', async () => {
  const { world, state } = await begin();
  await world.up(shop());
  const job = {
    kind: 'like' as const,
    service: guid,
    change: { action: { kind: 'run' as const, args: ['x'] } },
  };
  const add = () => world.call('setSchedule', { params: night, body: { cron: 'daily', job, replace: true } });
  expect((await add()).notes).toEqual([expect.stringContaining('without the sidecars of shop_web (vpn)')]);
  const change = { sidecars: [{ ...vpn, ...tunnel }] };
  const { warnings } = await world.call('plan', { body: { kind: 'update', guid, change } });
  expect(warnings).toContainEqual(expect.stringContaining('every run of schedule night will fail'));
  const update = (more = {}) => world.call('startUpdate', { params: { guid }, body: { change, ...more } });
  await expect(update({ before: ['migrate'] })).rejects.toThrow(/pre-update command.*bypass/);
  await update();
  await world.pass(250);
  await expect(world.call('runSchedule', { params: night })).rejects.toThrow(/bypass/);
  await expect(add()).rejects.toThrow(/bypass/);
  const schedules = [{ name: 'x', cron: 'daily', command: ['x'] }];
  await expect(world.plan(buildShop([{ ...buildService('web', change), schedules }]))).rejects.toThrow(
    /shop_web_x would run without sidecar vpn/,
  );
  expect(state.tasks.size).toBe(0);
});

test('a job runs inside a sidecar until the sidecar is removed', async () => {
  const { world, state } = await begin();
  await world.up(shop());
  const add = (names: { service: string; sidecar?: string }) =>
    world.call('setSchedule', {
      params: night,
      body: { cron: 'daily', job: { kind: 'in', args: ['x'], ...names } },
    });
  await expect(add({ service: guid, sidecar: 'vnp' })).rejects.toThrow('has no sidecar "vnp"');
  await add({ service: 'shop_vpn' });
  const { task } = await world.call('runSchedule', { params: night });
  await world.pass(250);
  expect(state.tasks.get(task)?.value.inside).toMatchObject({ instance: 'shop_web/0', sidecar: 'vpn' });
  await world.up(buildShop([buildService('web')]));
  expect((await world.call('getSchedule', { params: night })).obstacle).toContain('has no sidecar vpn');
});

test("a viewer cannot use a plan to guess a sidecar's values", async () => {
  const { world } = await begin();
  const env = [{ name: 'KEY', value: 'right' }];
  await world.up(shop({ env }));
  const viewer = { name: 'vic', actor: 'vic', roles: ['viewer'], how: 'certificate', address: '' } as const;
  const body = { kind: 'update' as const, guid, change: { sidecars: [{ ...vpn, env }] } };
  await expect(world.call('plan', { body }, viewer)).rejects.toThrow('cannot plan changes to sidecars');
});

test('a sidecar that has exited with status 0 shows in why, apps and the plan', async () => {
  const { world, instance } = await begin();
  const mounts = [{ kind: 'volume' as const, volume: 'keys', path: '/keys' }];
  const spec = shop({ after: 'started', completes: 'may', mounts });
  await world.up(spec);
  const ended = { ...(instance() ?? expect.unreachable()), endedSidecars: ['vpn'] };
  await world.server.put(actualKey(guid, 0, 'ordinary'), encode('actual', ended));
  await world.pass(250);
  const text = 'sidecar vpn has exited with status 0';
  const why = await world.call('why', { params: { guid }, query: {} });
  expect([why.summary, why.instances[0]?.summary]).toEqual([
    expect.stringContaining(text),
    expect.stringContaining(text),
  ]);
  expect((await world.plan(spec)).warnings).toContainEqual(expect.stringContaining(text));
  const { services } = await world.call('getApplication', { params: { name: 'shop' } });
  expect(services[0]?.sidecars).toEqual([{ ...vpn, volumes: ['keys'], ended: 1 }]);
});

test('a sidecar that writes to a volume is listed as its writer and runs its backup commands', async () => {
  const { world, state } = await begin();
  const mount = { kind: 'volume' as const, volume: 'keys', path: '/keys' };
  const lrp = {
    mounts: [{ ...mount, path: '/view', readOnly: true }],
    sidecars: [{ ...vpn, mounts: [mount] }],
  };
  await world.up(buildShop([buildService('web', lrp)]));
  const { value: volume } = [...state.volumes.all.values()][0] ?? expect.unreachable();
  expect(writersOf(state, volume)).toEqual([{ guid: 'shop_web:vpn', definition: 1, image: vpn.image }]);
  expect(usersOf(state, volume)).toEqual([
    { kind: 'lrp', guid, sidecar: 'vpn', path: '/keys', readOnly: false },
  ]);
  const settings = { ...backupDefaults, target: '/b', runIn: 'shop_vpn' as ProcessGuid };
  expect(commandsLrp(state, volume, settings)).toEqual({ service: guid, sidecar: 'vpn' });
});

describe("a service that takes over a sidecar's volume", () => {
  const mountsOf = (volume: string) => [{ kind: 'volume' as const, volume, path: '/data' }];
  const db = { name: 'db', image: 'db', mounts: mountsOf('data') };
  const apart = (web: object = {}, lrp: object = {}) =>
    buildShop([buildService('db', { mounts: db.mounts }), { ...buildService('web', lrp), ...web }]);

  test.each([{}, { dependsOn: [{ service: 'db', condition: 'healthy' }] }])(
    'starts when the old instance is gone: %j',
    async (web) => {
      const { world, state } = await begin();
      await world.up(buildShop([buildService('web', { sidecars: [db] })]));
      expect((await world.plan(apart(web))).warnings).toContainEqual(
        expect.stringContaining('db will wait until web is updated, because both would write to volume data'),
      );
      expect((await world.up(apart(web))).state).toBe('up');
      const updatedAt = state.rollouts.get(guid)?.value.ended?.at ?? Infinity;
      expect(state.desired.get('shop_db' as ProcessGuid)?.value.createdAt).toBeGreaterThanOrEqual(updatedAt);
    },
  );

  test('does not start if a failed update leaves the sidecar running', async () => {
    const { world, state } = await begin();
    await world.up(buildShop([buildService('web', { sidecars: [db] })]));
    expect((await world.up(apart({}, { memoryMb: 100_000 }))).state).toBe('failed');
    expect(state.desired.has('shop_db' as ProcessGuid)).toBe(false);
  });

  test('cannot swap volumes with another service', async () => {
    const { world } = await begin();
    const both = (a: string, b: string) =>
      buildShop([
        buildService('a', { sidecars: [{ ...db, name: a, mounts: mountsOf(a) }] }),
        buildService('b', { sidecars: [{ ...db, name: b, mounts: mountsOf(b) }] }),
      ]);
    await world.up(both('x', 'y'));
    await expect(world.plan(both('y', 'x'))).rejects.toThrow(/would exchange their mounts/);
  });
});

test('addressing a sidecar as an LRP suggests the correct name', async () => {
  const { world } = await begin();
  await world.up(shop());
  await expect(world.call('getLrp', { params: { guid: 'shop_vpn' } })).rejects.toMatchObject({
    field: 'sidecar',
    hint: expect.stringContaining('shop_web:vpn'),
  });
});

test('with pull_policy always, every deployment and restart uses the latest service and sidecar images', async () => {
  const { world, sidecar } = await begin();
  const always = { image: vpn.image, pull: 'always' } as const;
  const spec = buildShop([buildService('web', { ...always, sidecars: [{ ...vpn, ...always }] })]);
  await world.up(spec);
  expect((await world.plan(spec)).hasChanges).toBe(false);
  world.registry.set(vpn.image, { digest: digest('b') });
  await world.up(spec);
  expect([world.lrp('web')?.imageDigest, sidecar()?.imageDigest]).toEqual([digest('b'), digest('b')]);

  const { generation } = world.lrp('web') ?? {};
  world.registry.set(vpn.image, { digest: digest('c') });
  const { notes } = await world.call('restart', { body: { lrps: [{ guid: 'shop_web' }] } });
  await world.pass(30_000);
  expect(notes?.[0]).toContain(`shop_web has a newer version of ${vpn.image}`);
  const pins = { imageDigest: digest('c'), sidecars: [{ imageDigest: digest('c') }] };
  expect(world.lrp('web')).toMatchObject({ generation, ...pins });
  const { definitions } = await world.call('listDefinitions', { params: { guid: 'shop_web' } });
  expect(definitions[0]).toMatchObject({ number: generation, ...pins });
  expect((await world.plan(spec)).services.map(({ action }) => action)).toEqual(['keep']);
});
