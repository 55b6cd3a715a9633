/** Tests how a plan handles Docker's defaults and unordered lists. */
import { expect, test } from 'vitest';
import {
  ApplicationWorld,
  buildService,
  buildShop,
  knowingCell,
} from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import type { CellPresence } from '../../model/cell.ts';
import { withoutDockerDefaults } from '../../model/docker-defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey } from '../../store/core/keys.ts';
import { differenceText } from '../../wording/updates/definition-diff.ts';

const fileOf = (keys: string) => specOf(translated(`services: {web: {image: web, ${keys}}}`));

async function setCells(world: ApplicationWorld, change: Partial<CellPresence>, ids = ['b']): Promise<void> {
  for (const id of ids)
    await world.server.put(presenceKey(id as CellId), encode('presence', { ...knowingCell(id), ...change }));
  await world.pass(250);
}

const changesOf = async (world: ApplicationWorld, keys: string) =>
  (await world.plan(fileOf(keys))).services.flatMap(({ differences }) => differences.map(differenceText));

const lists = (order: (...items: string[]) => string): string => `
  environment: [${order('A=1', 'B=2', 'GONE', 'OTHER')}], cap_add: [${order('CHOWN', 'KILL')}],
  cap_drop: [${order('MKNOD', 'SETUID')}], ulimits: {${order('nofile: 9', 'nproc: 9')}},
  sysctls: [${order('net.core.somaxconn=9', 'net.ipv4.tcp_syncookies=1')}], group_add: [${order('audio', 'video')}],
  tmpfs: [${order('/a', '/b')}], volumes: [${order('/c', '/d')}], labels: [${order('a=1', 'b=2')}],
  extra_hosts: [${order('a=10.0.0.1', 'b=10.0.0.2')}], dns_opt: [${order('rotate', '"ndots:2"')}],
  ports: [${order('"80:80"', '"81:81"', '"82"', '"83"')}],
  deploy: {placement: {constraints: [${order('node.labels.a != 1', 'node.labels.b != 1')}]}}`;
const forwards = lists((...items) => items.join(', '));
const backwards = lists((...items) => items.reverse().join(', '));

test('reordering is not a change, and is not listed alongside a real one', async () => {
  const world = await ApplicationWorld.begin();
  expect((await world.up(fileOf(forwards))).state).toBe('up');
  expect(await world.plan(fileOf(backwards))).toMatchObject({ hasChanges: false });
  expect(await changesOf(world, `${backwards}, init: true`)).toEqual(['init no → yes']);
});

test.each([
  ['dns: [10.0.0.1, 10.0.0.2]', 'dns: [10.0.0.2, 10.0.0.1]'],
  ['command: [a, b]', 'command: [b, a]'],
  ['extra_hosts: [a=10.0.0.1, a=10.0.0.2]', 'extra_hosts: [a=10.0.0.2, a=10.0.0.1]'],
])('the order of %s matters', async (before, after) => {
  const world = await ApplicationWorld.begin();
  await world.up(fileOf(before));
  expect(await changesOf(world, after)).toHaveLength(1);
});

test('the plan explains the new defaults for a service deployed by the previous release', async () => {
  const world = await ApplicationWorld.begin();
  await world.up(withoutDockerDefaults(fileOf('environment: [A=1, B=2], mem_limit: 100m, restart: "no"')));
  const next = 'environment: [B=2, A=1], mem_limit: 100m, restart: "no"';
  expect((await world.plan(withoutDockerDefaults(fileOf(next)))).hasChanges).toBe(false);
  expect(await changesOf(world, next)).toEqual([
    "permissions strict → Docker's defaults",
    'input open → closed',
    'swap none → 100 MiB',
    'on exit restarted unless it exits with status 0 → not restarted unless its host fails or reboots',
  ]);
});

test.each<[Partial<CellPresence>, string, RegExp | undefined]>([
  [{}, '', undefined],
  [{ bindsAddresses: undefined }, '', /^NET_RAW is dropped on b,/],
  [{ bindsAddresses: undefined, rootless: { unlimited: [] } }, '', undefined],
  [{ bindsAddresses: undefined }, 'cap_drop: [ALL]', undefined],
  [{ bindsAddresses: undefined }, 'network_mode: none', undefined],
  [{}, 'network_mode: host', /^NET_RAW is dropped for web /],
  [{ allowed: { allowPrivileged: false } }, '', /^on b, services run with restricted privileges/],
])('with the cell %j and "%s" the plan warns %s', async (cell, keys, warning) => {
  const world = await ApplicationWorld.begin();
  await setCells(world, cell);
  const { warnings } = await world.plan(fileOf(keys));
  expect(warnings).toEqual(warning === undefined ? [] : [expect.stringMatching(warning)]);
});

test("cap_add of Docker's defaults needs no setting, but NET_RAW needs a cell with spoofing protection", async () => {
  const world = await ApplicationWorld.begin();
  await setCells(world, { bindsAddresses: undefined }, ['a', 'b']);
  await world.apply(fileOf('cap_add: [MKNOD, NET_RAW]'));
  await world.until(() => world.instance('web')?.placementError !== undefined);
  await setCells(world, {});
  await world.until(() => world.instance('web')?.state === 'RUNNING');
  expect(world.instance('web')?.cellId).toBe('b');
  const strict = await world.plan(buildShop([buildService('run', { capAdd: ['MKNOD'] })]));
  expect(strict.services[0]?.unplaced).toHaveLength(1);
});

test('new defaults alone do not rerun a completed service, and the plan warns if another change would', async () => {
  const world = await ApplicationWorld.begin();
  const seed = (more = {}) =>
    buildShop([buildService('seed', { run: 'exit 0', completes: 'must', ...more })]);
  await world.up(seed());
  const defaults = { dockerDefaults: {}, noRestart: true };
  expect(await world.plan(seed(defaults))).toMatchObject({ hasChanges: false, warnings: [] });
  const changed = seed({ ...defaults, init: true });
  expect((await world.plan(changed)).warnings).toEqual([
    expect.stringMatching(/^seed has already completed, but will RUN AGAIN/),
  ]);
  expect(world.started).toHaveLength(1);
  await world.up(changed);
  expect(world.lrp('seed')).toMatchObject(defaults);
});
