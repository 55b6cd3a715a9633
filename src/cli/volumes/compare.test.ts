import { expect, test } from 'vitest';
import { copyWorld } from '../../../test/kit/images/copy-world.ts';
import { volumeCell } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import type { FoundSet } from '../../model/volume-disk.ts';
import { standbyCopyOf } from '../../rules/standby.ts';
import { presenceKey, volumeKey } from '../../store/core/keys.ts';

async function upgradedWorld() {
  const world = await copyWorld();
  const announce = (host: string, found?: FoundSet[]) => {
    const volumeDisk = { folder: '/fake/volumes', freeMb: 1_000, canSnapshot: false, found };
    return world.put(presenceKey(host as CellId), volumeCell(host, { volumeDisk }));
  };
  for (const host of ['a', 'b', 'c']) await announce(host);

  const empty = (host: 'a' | 'b', id = world.volume().data) =>
    world.cells[host].folders.sets.get(id)?.files.clear();
  return { ...world, announce, empty };
}
type World = Awaited<ReturnType<typeof upgradedWorld>>;

test.each<[string, (world: World) => unknown, RegExp]>([
  ['nothing', () => undefined, /The active data has every file in data@1/],
  ['missing files', ({ empty }) => empty('b'), /data@1 has 1 file .* does not have[^]*"rows"/],
  ['other versions', ({ write }) => write('2'), /data@1 has 1 file .* differs from the active data/],
  ['a host that is down', ({ lose }) => lose('a'), /cannot compare data@1 .* host a is down/],
  ['lost active data', ({ cells }) => cells.b.folders.sets.clear(), /cannot compare .* is missing/],
])('deleting an old copy reports %s', async (_name, prepare, expected) => {
  const world = await upgradedWorld();
  await world.skep('volume move data b');
  await prepare(world);

  expect((await world.skep('volume rm data@1')).text).toMatch(expected);
  expect(world.volume().sets).toHaveLength(1);
  expect(await world.skep('volume rm data@1 --yes')).toEqual({
    code: 0,
    text: expect.stringMatching(expected),
  });
});

test('a copy that exists only on disk, such as a retired mirror, is compared too', async () => {
  const { cells, announce, skep, volume } = await upgradedWorld();
  const found = { id: 'retired', volumeId: volume().id, domain: 'default', name: 'data', epoch: 1, at: 1 };
  cells.b.folders.sets.set(found.id, {
    label: { ...found, isComplete: true },
    files: new Map([['table', 'x']]),
  });
  await announce('b', [found]);

  expect((await skep('volume files data@retired --changed')).text).toMatch(/missing +table/);
  expect((await skep('volume rm data@retired')).text).toContain('"table"');
});

test('disabling the standby copy of an emptied volume says what would be lost', async () => {
  const { skep, empty } = await upgradedWorld();
  await skep('volume standby data --now');
  empty('a');
  expect((await skep('volume standby data --off')).text).toContain('data@standby has 1 file');
});

test('a takeover stops at damage that its plan did not show, and warns when it is repeated', async () => {
  const { skep, empty, lose, volume } = await upgradedWorld();
  await skep('volume standby data --host b --now');
  empty('b', standbyCopyOf(volume())?.id);
  await lose('a');

  expect((await skep('volume takeover data --yes')).text).toContain(
    'is damaged: it has 0 files instead of 1',
  );
  expect(volume().home).toBe('a');
  expect((await skep('volumes')).text).toMatch(/^data .* damaged/m);
  expect(await skep('volume takeover data --yes')).toEqual({
    code: 0,
    text: expect.stringContaining('WARNING: the standby copy of data is damaged'),
  });
});

test('removing the old copy in an adopted Docker volume says that its files remain, even with --yes', async () => {
  const { put, skep, volume } = await upgradedWorld();
  const adopted = { name: 'shop_data', cellId: 'a' as CellId, set: volume().data };
  await skep('volume move data b');
  await put(volumeKey(volume()), { ...volume(), adopted });

  expect((await skep('volume rm data@1 --yes')).text).toMatch(
    /outdated files remain.*docker volume rm shop_data/,
  );
});
