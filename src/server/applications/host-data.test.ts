/** Tests services that keep their data in bind mounts. */
import { expect, test } from 'vitest';
import { ApplicationWorld, knowingCell } from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { noHostMounts } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey } from '../../store/core/keys.ts';

async function allow(world: ApplicationWorld, ...ids: string[]): Promise<ApplicationWorld> {
  const hostMounts = { ...noHostMounts, writable: ['/srv'] };
  for (const id of ids)
    await world.server.put(presenceKey(id as CellId), encode('presence', { ...knowingCell(id), hostMounts }));
  await world.pass(250);
  return world;
}
const begin = async (...ids: string[]) => await allow(await ApplicationWorld.begin(), ...ids);

/** Builds a spec from a map of service names to Compose keys. */
const fileOf = (services: Record<string, string>) =>
  specOf(
    translated(
      `services:\n${Object.entries(services)
        .map(([name, keys]) => `  ${name}: {image: x, ${keys}}`)
        .join('\n')}`,
    ),
  );
const data = 'volumes: [/srv/data:/data]';
const replicas = 'scale: 2, x-skep: {sharedMounts: [/data]}';
const cellsOf = (world: ApplicationWorld, ...names: string[]) =>
  names.map((name) => world.instance(name)?.cellId);

async function down(world: ApplicationWorld): Promise<void> {
  await world.call('removeApplication', { params: { name: 'shop' }, query: {} });
  await world.until(() => world.state.desired.size === 0);
}

test('services that share a directory run on the same cell, including one added later', async () => {
  const world = await begin('a', 'b');
  const three = { app: data, cron: data, web: 'volumes: ["/srv/data/www:/www:ro"]' };
  expect((await world.plan(fileOf(three))).warnings).toEqual([
    expect.stringMatching(/^Skep chose host [ab] \(out of/),
  ]);
  await world.up(fileOf(three));
  expect(await world.plan(fileOf(three))).toMatchObject({ hasChanges: false, warnings: [] });
  await world.up(fileOf({ ...three, backup: data }));
  const [home, ...others] = cellsOf(world, 'app', 'cron', 'web', 'backup');
  expect(others).toEqual([home, home, home]);
});

test.each([
  [['a'], /a/, 0],
  [['c'], /c/, 0],
  [['b', 'c'], /b|c/, 1],
  [[], /./, 0],
])('a new service starts where its directory has files: %j', async (hosts, chosen, warnings) => {
  const world = await begin('a', 'b', 'c');
  world.hostsWithFiles = hosts;
  expect((await world.plan(fileOf({ db: data }))).warnings).toHaveLength(warnings);
  await world.up(fileOf({ db: data }));
  expect(cellsOf(world, 'db')[0]).toMatch(chosen);
});

test('the chosen cell is kept after skep down, until the file specifies another', async () => {
  const world = await begin('a', 'b');
  await world.call('cordonCell', { params: { id: 'a' }, body: {} });
  await world.up(fileOf({ db: data }));
  await world.call('uncordonCell', { params: { id: 'a' } });
  await down(world);
  await world.up(fileOf({ db: data }));
  expect(cellsOf(world, 'db')).toEqual(['b']);
  await down(world);
  await world.up(fileOf({ db: `${data}, x-skep: {lrp: {placement: {constraints: [node.id == a]}}}` }));
  expect(cellsOf(world, 'db')).toEqual(['a']);
});

test('a service stays on its cell when a second cell allows the directory', async () => {
  const world = await begin('b');
  expect((await world.plan(fileOf({ db: data }))).warnings).toEqual([]);
  await world.up(fileOf({ db: data }));
  await allow(world, 'a');
  await down(world);
  await world.up(fileOf({ db: data }));
  expect(cellsOf(world, 'db')).toEqual(['b']);
});

test('an unpinned service is not replaced just to pin it, but is pinned at its next change', async () => {
  const world = await begin('a', 'b');
  const ruled = `${data}, x-skep: {lrp: {placement: {constraints: [node.id != a]}}}`;
  await world.up(fileOf({ db: ruled }));
  await world.call('startUpdate', {
    params: { guid: 'shop_db' },
    body: { change: { placement: { sticky: true } } },
  });
  await world.pass(30_000);
  expect((await world.plan(fileOf({ db: data }))).hasChanges).toBe(false);
  await world.up(fileOf({ db: `${data}, init: true` }));
  expect(world.lrp('db')?.placement.constraints).toEqual(['node.id == b']);
});

test.each([
  ['do not fit on one cell', { app: `${data}, mem_limit: 1500m`, cron: `${data}, mem_limit: 1500m` }],
  [
    'ask to be spread',
    { app: `${data}, ${replicas}, deploy: {placement: {preferences: [{spread: node.labels.rack}]}}` },
  ],
])('services that %s still start, with a warning', async (_why, services) => {
  const world = await begin('a', 'b');
  const { warnings } = await world.plan(fileOf(services));
  expect(warnings).toContainEqual(expect.stringMatching(/^each host has its own \/srv\/data/));
  expect((await world.up(fileOf(services))).state).toBe('up');
});

test.each([
  ['its own constraints', 'deploy: {placement: {constraints: [node.id != c]}}', ['node.id != c']],
  ['replicas', replicas, []],
])('a service with %s is pinned too, also after skep down', async (_what, keys, own) => {
  const world = await begin('b');
  const file = fileOf({ app: `${data}, ${keys}` });
  await world.up(file);
  await allow(world, 'a');
  expect(await world.plan(file)).toMatchObject({ hasChanges: false });

  await down(world);
  await world.up(file);
  expect(world.lrp('app')?.placement.constraints).toEqual([...own, 'node.id == b']);
});

test('a constraint that rules out the pinned cell removes the pin, and the plan names the data that stays', async () => {
  const world = await begin('b');
  await world.up(fileOf({ app: data }));
  await allow(world, 'a');

  const { services } = await world.plan(
    fileOf({ app: `${data}, deploy: {placement: {constraints: [node.id != b]}}` }),
  );
  expect(services).toMatchObject([{ leavesData: [expect.stringContaining('/srv/data')] }]);
});

test('a directory that is only mounted read-only does not pin a service', async () => {
  const world = await begin('a', 'b');
  const reader = 'volumes: ["/srv/data:/data:ro"]';
  await world.up(fileOf({ one: reader, two: reader }));
  expect(world.lrp('one')?.placement.constraints).toBeUndefined();
});

test('a reader that runs elsewhere joins the writer at its next change', async () => {
  const world = await begin('a', 'b');
  const reader = 'volumes: ["/srv/data:/data:ro"]';
  await world.call('cordonCell', { params: { id: 'a' }, body: {} });
  await world.up(fileOf({ web: reader }));
  await world.call('uncordonCell', { params: { id: 'a' } });
  const app = `${data}, x-skep: {lrp: {placement: {constraints: [node.id == a]}}}`;
  await world.up(fileOf({ web: `${reader}, init: true`, app }));
  expect(cellsOf(world, 'web', 'app')).toEqual(['a', 'a']);
});
