import { expect, test } from 'vitest';
import { ApplicationWorld, knowingCell } from '../../../test/kit/applications/application-world.ts';
import { specOf, translated } from '../../../test/kit/applications/compose-apps.ts';
import { noHostMounts } from '../../model/host-mounts.ts';
import type { CellId } from '../../model/ids.ts';
import { encode } from '../../store/core/codec.ts';
import { presenceKey } from '../../store/core/keys.ts';

async function worldWhere(...allowing: string[]): Promise<ApplicationWorld> {
  const world = await ApplicationWorld.begin();
  for (const id of allowing) {
    const cell = knowingCell(id);
    const hostMounts = { ...noHostMounts, writable: ['/srv', '/tmp'] };
    await world.server.put(presenceKey(id as CellId), encode('presence', { ...cell, hostMounts }));
  }
  await world.pass(250);
  return world;
}

const fileOf = (services: string) => specOf(translated(`services: {${services}}`));
const warningsOf = async (world: ApplicationWorld, services: string) =>
  (await world.plan(fileOf(services))).warnings.filter(
    (text) => text.includes('its own') && !text.includes('--sticky'),
  );
const spread = 'deploy: {placement: {preferences: [{spread: node.labels.rack}]}}';
const db = `db: {image: db, scale: 2, volumes: ["/srv/db:/data"], x-skep: {sharedMounts: [/data]}, ${spread}}`;
const on = (cell: string) => `deploy: {placement: {constraints: [node.hostname == ${cell}]}}`;

test('warns on every fresh start of a spread service that writes to a path allowed on two cells', async () => {
  const world = await worldWhere('a', 'b');
  const warning =
    /^each host has its own \/srv\/db \(a, b\), so db may start without its data\. Use a volume/;
  expect(await warningsOf(world, db)).toEqual([expect.stringMatching(warning)]);
  expect((await world.up(fileOf(db))).state).toBe('up');
  expect(await warningsOf(world, db.replace('image: db', 'image: db2'))).toEqual([]);
  await world.call('removeApplication', { params: { name: 'shop' } });
  await world.ended();
  expect(await warningsOf(world, db)).toEqual([expect.stringMatching(warning)]);
});

test('warns about services that share a path unless all are constrained to the same cell', async () => {
  const world = await worldWhere('a', 'b');
  const both = (first: string, second: string) =>
    `app: {image: a, volumes: ["/srv/up/new:/u"], ${on(first)}}, web: {image: w, volumes: ["/srv/up:/u:ro"], ${on(second)}}`;
  expect(await warningsOf(world, both('a', 'b'))).toEqual([
    expect.stringContaining('so app, web may start on different hosts'),
  ]);
  expect(await warningsOf(world, both('b', 'b'))).toEqual([]);
});

test.each([
  ['one cell allows the path', ['a'], db],
  ['no service writes to the path', ['a', 'b'], db.replace('/data', '/data:ro')],
  ['it is a system path', ['a', 'b'], db.replace('/srv/db', '/tmp/x')],
  [
    'it runs on every cell',
    ['a', 'b'],
    db.replace('scale: 2, ', '').replace(spread, 'deploy: {mode: global}'),
  ],
])('does not warn about host paths: %s', async (_why, cells, services) => {
  expect(await warningsOf(await worldWhere(...cells), services)).toEqual([]);
});
