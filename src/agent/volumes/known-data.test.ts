/** Tests how a cell handles data from a previous cluster, and renamed volumes. */

import { expect, test } from 'vitest';
import { cell, other } from '../../../test/kit/cells/cell-requests.ts';
import { buildVolume, volumeCell } from '../../../test/kit/volumes/volume-play.ts';
import { dataVolume, volumeWorld } from '../../../test/kit/volumes/volume-world.ts';
import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { foundSets } from '../../server/mounts/found.ts';
import { presenceKey, volumeKey } from '../../store/core/keys.ts';
import { removalLines } from '../../wording/volumes/volume-text.ts';
import type { CellContext } from '../cell-context.ts';
import type { Foreign } from '../foreign.ts';
import { AdoptedVolumes } from './adopted.ts';

const earlier = { ...dataVolume, id: 'old', volumeId: 'v0', epoch: 2, hasCounted: true };

test.each(['another cell', 'the home'])(
  "a new volume waits for an operator's decision when %s has existing data",
  async (where) => {
    const world = await volumeWorld();
    const volumeDisk = { folder: '/v', canSnapshot: false, found: [earlier] };
    if (where === 'the home') await world.onDisk('old', 2, 'v0');
    else await world.put(presenceKey(other), volumeCell(other, { volumeDisk }));
    await world.putVolume({ isNew: true });
    await world.claim('i1');
    await world.clock.advance(30_000);
    expect([world.actual()?.state, world.folders.sets.has('s1')]).toEqual(['CLAIMED', false]);
    expect(world.waitsFor()).toMatch(/skep volume use data.*skep volume add data --empty$/);

    await world.putVolume({ isNew: true, startsEmpty: true });
    await world.until(() => world.actual()?.state === 'RUNNING');
    expect(world.volume()).not.toHaveProperty('startsEmpty');
    expect(foundSets(world.server.replica.state).map(({ id }) => id)).toEqual(['old']);
  },
);

test('removing an adopted volume warns of deletion once its data has moved into a pool', async () => {
  const world = await volumeWorld();
  const warning = (isHandedBack = false) =>
    removalLines({ ...world.volume(), isHandedBack } as VolumeView, false, 0).join(' ');
  await world.folders.adopt(
    { ...dataVolume, id: 's1', volumeId: 'v1', epoch: 1 },
    { name: 'old', path: '/old' },
  );
  await world.putVolume({ adopted: { name: 'old', cellId: cell, set: 's1' } });
  await world.clock.advance(60_000);
  expect(warning()).not.toContain('and deletes');

  world.folders.sets.delete('s1');
  await world.onDisk('s1', 1, 'v1');
  await world.restartAgent();
  await world.until(() => warning().includes('and deletes'));
  expect(warning()).toContain('no longer holds the data');
  expect(warning(true)).not.toContain('docker volume rm');
});

test('reports all copies on a host that has many', async () => {
  const world = await volumeWorld();
  for (let number = 0; number < 200; number++) await world.onDisk(`s${number}`, 1, `v${number}`);
  await world.restartAgent();
  await world.until(() => foundSets(world.server.replica.state).length === 200);
  expect(world.disk()?.found).toHaveLength(64);
});

test('updates labels after a rename that the agent missed, and frees the old name', async () => {
  const world = await volumeWorld();
  await world.onDisk('s0', 1, 'v0');
  await world.onDisk('now', 2, 'v0');
  const sets = [{ id: 's0', kind: 'aside', cellId: cell, epoch: 1, at: 0 } as const];
  const renamed = buildVolume('shop/orders', cell, { id: 'v0', data: 'now', epoch: 2, sets });
  await world.put(volumeKey(renamed), renamed);
  await world.restartAgent();
  await world.putVolume({ isNew: true });
  await world.claim('i1');
  await world.until(() => world.actual()?.state === 'RUNNING');
  await world.clock.advance(1_000);
  expect([...world.folders.sets.values()].map(({ label }) => label)).toMatchObject([
    { id: 's0', domain: 'shop', name: 'orders', epoch: 1, replacedIn: 2, hasCounted: true },
    { id: 'now', domain: 'shop', name: 'orders', epoch: 2, hasCounted: true },
    { id: 's1', ...dataVolume },
  ]);
  expect(world.waitsFor()).not.toContain('a volume with that name');
});

test.each([
  [undefined, []],
  [['shop_*'], ['vault']],
  [[], ['shop_data', 'vault']],
])('with cell.allowAdopting set to %j, rejects %j', async (allowAdopting, refused) => {
  const { folders, clock } = await volumeWorld();
  const names = ['shop_data', 'vault'];
  const foreign = {
    node: async () => ({ hostname: 'h' }),
    volumes: async () => names.map((name) => ({ name, path: `/docker/${name}` })),
    users: async () => [],
  } as unknown as Foreign;
  const volumes = { folders, inTurn: (_id: string, _signal: AbortSignal, work: () => unknown) => work() };
  const context = { config: { allowAdopting }, volumes, clock } as unknown as CellContext;
  const adopted = new AdoptedVolumes(foreign, () => context);
  const { signal } = new AbortController();
  const survey = await adopted.answer({ action: 'survey', volumes: names, isMeasured: false }, signal);
  const { volumes: seen } = survey as { volumes: { name: string; isForbidden?: boolean }[] };
  expect(seen.filter(({ isForbidden }) => isForbidden).map(({ name }) => name)).toEqual(refused);
  for (const [at, volume] of names.entries()) {
    const set = { ...dataVolume, id: `s${at}`, volumeId: `v${at}` };
    const adopting = adopted.answer({ action: 'adopt', volume, set }, signal);
    if (refused.some((name) => name === volume)) await expect(adopting).rejects.toThrow('cell.allowAdopting');
    else await adopting;
  }
  expect(folders.sets.size).toBe(names.length - refused.length);
});
