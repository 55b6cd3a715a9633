/** Tests the warnings about data in an image's `VOLUME`, against the API. No brain or cell is running. */
import { beforeEach, expect, test } from 'vitest';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { buildVolume, mountOf, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import type { CellId } from '../../model/ids.ts';
import type { ImageDirectories } from '../../model/image-data.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const said = async (line: string) => await skep(line).then(({ out, err }) => out + err);
const path = '/data/pg';
const platform = { os: 'linux', arch: 'x64' };
const image = { id: 'a', isFromRegistry: false, entrypoint: [], platform, volumes: [path] };

function seedDb(place: ImageDirectories[number]['place']) {
  const imageData = { cellId: 'a' as CellId, folders: [{ path, place }] };
  return fixture.seed({
    desired: [buildDesired({ guid: 'db', ...(place !== 'container' && { mounts: [mountOf('data')] }) })],
    actual: [buildActual({ guid: 'db', cellId: 'a', state: 'RUNNING', routable: true, imageData })],
  });
}

const volumeDisk = { folder: '/v', freeMb: 9_000, canSnapshot: false };
beforeEach(() => fixture.seed({ cells: ['a', 'b'].map((id) => volumeCell(id, { volumeDisk })) }));

test.each([
  ['', true],
  [' -v data:/data', false],
  [' -v data:/data:ro', true],
  [' -v data:/data -n 2 --shared-mount /data', true],
  [' --volume-each data:/data -n 2', false],
  [` -v data:${path}`, false],
  [` --tmpfs ${path}`, false],
])('run%s warns about the anonymous volume up front: %s', async (flags, isNamed) => {
  fixture.api.heldImage = image;
  const { code, err } = await skep(`run db img:1 -d${flags}`);
  expect([code, err.includes(`db stores data in an anonymous volume at ${path}`)]).toEqual([0, isNamed]);
});

test('status reports an anonymous volume as a note, not a problem', async () => {
  await seedDb('container');
  const { notes, problems } = JSON.parse((await skep('status -o json')).out);
  expect(notes.join()).toContain(`db stores data in an anonymous volume at ${path}`);
  expect(problems.join()).not.toContain(path);
});

test.each([
  'host drain a --plan',
  'plan lose a',
  'scale db 0 --plan',
  'scale db 0 -d',
  'stop db -d',
  'rm db -dy',
  'cell drain a -d',
])('%s warns about anonymous volume data', async (line) => {
  await seedDb('container');
  expect(await said(line)).toContain(
    `db will no longer have access to its data in ${path}. The host retains that data for 7 days`,
  );
});

test('update requires confirmation to discard the data even when no cell responds', async () => {
  await seedDb('container');
  const { code, err } = await skep('update db -m 64 -dy');
  expect(err).toContain(`db will start without its existing data in ${path}`);
  expect(err).toMatch(/retains the data for 7 days.*skep stop db.*skep volume kept ID --to VOLUME/);
  expect(code).not.toBe(0);
});

test('update requires confirmation for a mount that would hide existing data', async () => {
  fixture.api.heldImage = image;
  await seedDb('volume');
  const line = `update db --volume-rm /data -v data:${path} -dy`;
  const { code, err, out } = await skep(line);
  expect(out + err).toMatch(/will not find its data .* add subpath \w+ to the new mount/);
  expect([code, err.includes(`db would start without its data in ${path}`)]).toEqual([2, true]);
  expect((await skep(`${line} --delete-data`)).code).toBe(0);
});

test.each(['joining', 'volume'] as const)(
  "update needs no confirmation when the data's location is %s",
  async (place) => {
    fixture.api.heldImage = image;
    await seedDb(place);
    expect((await skep('update db -m 64 -dy')).code).toBe(0);
  },
);

test('volume show warns that copies exclude an anonymous volume not yet merged in', async () => {
  await fixture.seed({ raw: volumeTexts(buildVolume('data', 'a')) });
  await skep('volume standby data');
  await seedDb('joining');
  expect(await said('volume show data')).toMatch(
    /do not include db\/0's anonymous volume at \/data\/pg[^]*skep restart db\/0.*create a new backup/,
  );
  await seedDb('volume');
  expect(await said('volume show data')).not.toContain('lack');
});

test.each([
  ['joining', true],
  ['volume', false],
] as const)('export warns only if the directory is not yet in the volume: %s', async (place, isLacking) => {
  // No cell would respond, so use a new volume, which the server rejects immediately.
  await fixture.seed({ raw: volumeTexts(buildVolume('data', 'a', { isNew: true })) });
  await seedDb(place);
  expect((await said('volume export data')).includes('the export does not include')).toBe(isLacking);
});

test('backup warns about a nested volume that is not backed up', async () => {
  const mounts = [mountOf('data'), { ...mountOf('inner'), path }];
  await fixture.seed({
    desired: [buildDesired({ guid: 'db', mounts })],
    raw: volumeTexts(buildVolume('data', 'a'), buildVolume('inner', 'a')),
  });
  expect(await said('volume backup data')).toContain(
    `backups of data do not include ${path} in db. That path is on volume inner`,
  );
  expect(await said('volume backup inner')).not.toContain('lack');
});

test('move requires confirmation to leave VOLUME data behind', async () => {
  const imageData = { cellId: 'a' as CellId, folders: [{ path: '/db', place: 'container' as const }] };
  await fixture.seed({
    raw: volumeTexts(buildVolume('data', 'a')),
    desired: [buildDesired({ guid: 'db', mounts: [mountOf('data')] })],
    actual: [buildActual({ guid: 'db', cellId: 'a', state: 'RUNNING', imageData })],
  });
  const { code, err } = await skep('volume move data b -dy');
  expect(err).toContain('db will start without its data in VOLUME /db, which stays on a');
  expect(code).toBe(2);
  expect((await skep('volume move data b -dy --delete-data')).code).toBe(0);
});
