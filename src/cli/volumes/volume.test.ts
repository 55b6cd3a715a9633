/** Tests `skep volume` and the mount flags against the API. No brain or cell is running. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildDesired, buildDrained } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { buildVolume, mountOf, nfs, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { withoutValues } from '../../rules/hidden-values.ts';
import { encode } from '../../store/core/codec.ts';
import { volumeKey } from '../../store/core/keys.ts';
import { onNewHosts } from '../../store/core/new-hosts.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const state = () => fixture.api.replica.state;
const mounts = (guid = 'db') => state().desired.get(guid as ProcessGuid)?.value.mounts;
const seedVolumes = (...volumes: Volume[]) => fixture.seed({ raw: volumeTexts(...volumes) });
const discards = () =>
  [...state().volumes.discards]
    .flatMap(([cell, sets]) => [...sets.keys()].map((id) => `${cell} ${id}`))
    .sort();
const disk = (freeMb: number, more = {}) => ({
  volumeDisk: { folder: '/v', freeMb, totalMb: 50_000, canSnapshot: false, ...more },
});
const set = (id: string, kind: 'aside' | 'standby', cellId: string, epoch = 1) => ({
  id,
  kind,
  cellId: cellId as CellId,
  epoch,
  at: Date.now() - 250_000,
});

const seedDb = (cellId = 'a') =>
  fixture.seed({
    desired: [buildDesired({ guid: 'db', mounts: [mountOf('data')] })],
    actual: [buildActual({ guid: 'db', cellId, state: 'RUNNING', routable: true })],
  });

async function refused(line: string, ...said: string[]): Promise<void> {
  const { code, err } = await skep(line);
  for (const text of said) expect(err).toContain(text);
  expect(code).not.toBe(0);
}

beforeEach(() => fixture.seed({ cells: [volumeCell('a', disk(20_480)), volumeCell('b', disk(9_000))] }));

describe('mounts', () => {
  test('update adds, replaces and removes mounts, and explains what happens to the data', async () => {
    await skep('run db img:1 -d -v data:/data -v /etc/localtime:/etc/localtime:ro');
    await seedVolumes(buildVolume('data', 'a'));
    const { out, err } = await skep('update db -dy --volume-each own:/data --volume-rm /etc/localtime');
    expect(mounts()).toEqual([{ kind: 'volume', volume: 'own', each: true, path: '/data' }]);
    expect(out + err).toContain('volume own.* is new: existing data in /data is not copied');
    expect(out + err).toContain('db no longer mounts volume data at /data. The data remains on its host');
    expect((await skep('diff db')).out).toMatch(/mount \/data +volume data .*volume own for each instance/);
    await skep('update db -dy --take-over --volume-rm own');
    expect(mounts()).toBeUndefined();
  });

  test.each([
    ['-v /srv/db:/data', 'each host has its own'],
    ['-v data:/data --volume-driver rbd', '--volume-driver only affects placement'],
  ])('warns about %s', async (flags, said) => {
    expect((await skep(`run db img:1 -d ${flags}`)).err).toContain(said);
  });

  test('rejects per-instance volumes for tasks', async () => {
    const body = { guid: 'job', image: 'img:1', mounts: [mountOf('data', { each: true })] };
    await expect(fixture.api.client.call('desireTask', { body }, fixture.api)).rejects.toThrow(
      'tasks cannot use per-instance volumes',
    );
  });

  test('--every-cell uses one volume per cell and rejects switching modes', async () => {
    await skep('run db img:1 -d --every-cell -v data:/data');
    expect(mounts()).toMatchObject([{ each: true }]);
    await refused('update db -dy --no-every-cell', 'would get new names and start empty');
    await seedVolumes(buildVolume('old', 'a'));
    await refused('run two img:1 -d --every-cell -v old:/data', 'volume old already exists on a');
  });

  test('tasks can mount volumes, and the pre-update command gets only shared ones', async () => {
    await skep('task run dump img:1 -d --app shop -v data:/data:ro');
    expect(state().tasks.get('dump' as TaskGuid)?.value).toMatchObject({
      domain: 'shop',
      mounts: [{ readOnly: true }],
    });
    await seedDb();
    const { out, err } = await skep('update db -dy --volume-each own:/own --before migrate');
    expect(state().tasks.get('db-before-2' as TaskGuid)?.value.mounts).toEqual([mountOf('data')]);
    expect(out + err).toContain('the pre-update command runs without the volume at /own');
  });

  test.each([
    ['run db img:1 -v a:/x -v b:/x', '--volume', 'duplicate paths'],
    ['run db img:1 -v a:/x/../y', '--volume path', 'without ":" and ".."'],
    ['run db img:1 -v a$b:/x', '--volume name', 'may only contain letters'],
    ['run db img:1 --app blog -v shop/data:/x', 'in its own application', '--app shop'],
  ])('rejects %s', (line, ...said) => refused(line, ...said));

  test('two applications may not write to the same storage', async () => {
    await skep('volume create shop/media --opt type=nfs --opt o=addr=nas --opt device=:/media');
    await skep('volume create blog/files --opt type=nfs4 --opt device=NAS:/media/');
    await skep('run shop img:1 -d --app shop -v media:/media');
    await refused(
      'run blog img:1 -d --app blog -v files:/m',
      'same storage as shop/media, which shop in application shop writes',
    );
    expect((await skep('run blog img:1 -d --app blog -v files:/m:ro')).code).toBe(0);
    await refused('update blog -dy -v files:/m', 'same storage');
  });

  test('an update deletes only those VOLUMEs of the image that have no mount', async () => {
    const platform = { os: 'linux', arch: 'x64' };
    const volumes = ['/data/', '/data/tmp'];
    fixture.api.heldImage = { id: 'a', isFromRegistry: true, entrypoint: [], platform, volumes };
    await seedDb();
    expect(JSON.parse((await skep('update db -m 64 --plan -o json')).out).deletes).toEqual(['/data/tmp']);
  });
});

test('ls and show print the host, free space, standby copy and users, and status reports problems', async () => {
  await seedDb();
  const sets = () => [set('old', 'aside', 'b'), set('copy', 'standby', 'b', 2)];
  await seedVolumes(
    buildVolume('data', 'a', { bytes: 3 * 2 ** 29, epoch: 2, sets: sets() }),
    buildVolume('shop/data', 'gone'),
  );
  const { out, err } = await skep('volumes');
  expect(out).toMatch(/^data +a +1\.5G +20G +4m .* db\b/m);
  expect(out).toMatch(/^shop\/data +gone \(away\)/m);
  expect(err).toContain('shop/data: its host gone is down');
  const shown = (await skep('volume show data')).out;
  expect(shown).toContain('Used by:     db at /data\nMounted by:  db/0');
  expect(shown).toContain('data@1  old copy on b');
  await fixture.seed({ cells: [volumeCell('a', disk(12))] });
  const status = (await skep('status')).out;
  expect(status).toContain('volume data: the disk on its host a is full: 12M free');
  expect(status).toContain("until you delete them with 'skep volume rm': data@1 on b");
  await refused('volume show dat', 'did you mean');
});

test("why suggests a takeover and shows the copy's age", async () => {
  const cause = { code: 'volume-home', wanted: ['data'], cellId: 'gone' as CellId, said: 'is away' };
  const placementError = {
    message: 'volume data is on host gone, which is down',
    cause,
    cells: 1,
    counts: {},
  };
  await seedDb();
  await seedVolumes(buildVolume('data', 'gone', { sets: [set('copy', 'standby', 'b')] }));
  await fixture.seed({ actual: [buildActual({ guid: 'db', placementError })] });
  const text = (await skep('why db')).out.replace(/\s+/g, ' ');
  expect(text).toContain('fail over to the copy on b from 4 min ago: skep volume takeover data');
});

test('a lost cell can be forgotten while an instance is waiting for its volume', async () => {
  await seedDb();
  const actual = [buildActual({ guid: 'db', cellId: 'gone', state: 'RUNNING', presence: 'SUSPECT' })];
  await fixture.seed({
    actual,
    roster: { v: 1, cells: { ['gone' as CellId]: { zone: 'default', lostAt: 1 } } },
  });
  expect((await skep('cell forget gone -y')).code).toBe(0);
  expect(state().roster?.value.cells).toEqual({});
});

describe('create', () => {
  test('is idempotent and rejects conflicting settings for an existing name', async () => {
    expect((await skep('volume create data --host b')).err).toBe('Created volume data on b.\n');
    expect((await skep('volume create data --driver local')).err).toBe('Volume data already exists on b.\n');
    await refused('volume create data --host a', 'already exists on b', 'skep volume move data a');
    await refused('volume create data --driver rbd', 'already exists without a driver');
  });

  test.each([
    ['--host full', 'host full is not accepting new volumes: its disk is full'],
    ['--host b', 'host b is not accepting new volumes: it is drained'],
    ['--host nobody', 'host "nobody" not found'],
    ['--host a --driver rbd', 'cannot be assigned to a host'],
    ['--opt o=addr=nas', 'requires the type and device options'],
    ['--opt type=none --opt o=bind --opt device=/srv/../etc', 'must be an absolute path'],
    ['--opt nonsense', '--opt expects NAME=VALUE'],
  ])('rejects %s', async (flags, said) => {
    await fixture.seed({ cells: [volumeCell('full', disk(3))], specs: [buildDrained('b')] });
    await refused(`volume create data ${flags}`, said);
    expect(state().volumes.all.size).toBe(0);
  });

  test('hides driver passwords in text output and from viewers', async () => {
    await skep(
      'volume create data --opt type=cifs --opt device=//nas/x --opt o=username=ann,password=hunter2',
    );
    const json = JSON.parse((await skep('volumes -o json')).out);
    expect(json[0].driver.options.o).toContain('hunter2');
    const others = await Promise.all(['volume show data', 'volumes', 'events'].map(skep));
    expect(JSON.stringify([withoutValues({ rows: json }), others])).not.toContain('hunter2');
  });
});

describe('rm', () => {
  const sets = () => [set('old', 'aside', 'b'), set('copy', 'standby', 'b', 2)];

  test('removing an LRP keeps its volume, and removing the volume prompts and deletes all copies', async () => {
    await seedVolumes(buildVolume('data', 'a', { epoch: 2, sets: sets(), bytes: 2 ** 30 }));
    await seedDb();
    await refused('volume rm data -y', 'volume data is in use by db', 'skep update db --volume-rm /data');
    await refused('volume rm data -y --lost', 'is not lost: it is on a');
    expect((await skep('rm db -dy')).err).toContain(
      'Volume data was kept. To delete its data: skep volume rm data',
    );
    await refused('volume rm data -y', 'in use by db/0', 'when the workload has stopped');
    await fixture.seed({ actual: [buildActual({ guid: 'db' })] });
    await refused(
      'volume rm data',
      'deletes 1G of data on a',
      'the copy on b, last synced 4 min ago',
      '--yes',
    );
    expect(discards()).toEqual([]);
    expect((await skep('volume rm data -y')).code).toBe(0);
    expect([state().volumes.all.size, discards()]).toEqual([0, ['a set-data', 'b copy', 'b old']]);
  });

  test('removes a single old copy, even while the volume is in use', async () => {
    await seedVolumes(buildVolume('data', 'a', { epoch: 2, sets: sets() }));
    await seedDb();
    await refused('volume rm data@2 -y', 'no old copy data@2', 'old copies: data@1');
    await refused('volume rm data@ -y', 'no old copy');
    await refused('volume rm data@set-data', 'is the active copy');
    await refused('volume rm data@copy', 'standby copy');
    const removing = skep('volume rm data@1 -y');
    // The cell hangs up instead of comparing the copy with the active data.
    (await until(() => fixture.api.opened.pop())).cell.close();
    await removing;
    expect(discards()).toEqual(['b old']);
    expect([...state().volumes.all.values()][0]?.value.sets).toMatchObject([{ id: 'copy' }]);
  });

  test('removes data that exists only on a cell', async () => {
    const found = [
      { id: 'stray', volumeId: 'gone', domain: 'default', name: 'data', epoch: 3, hasCounted: true },
    ];
    await fixture.seed({ cells: [volumeCell('b', disk(9_000, { found }))] });
    expect((await skep('status')).out).toContain('skep volume rm data@stray');
    await skep('volume rm data@stray -y');
    expect(discards()).toEqual(['b stray']);
  });

  test('--lost abandons a volume on a lost host and warns that its services will start empty', async () => {
    await seedVolumes(buildVolume('data', 'gone', { sets: sets().slice(1) }));
    await seedDb('gone');
    await refused('volume rm data -y', 'skep volume rm --lost data');
    await refused(
      'volume rm data --lost',
      'db will then start with an EMPTY volume',
      'instead: skep volume takeover data',
    );
    await skep('volume rm data --lost -y');
    expect(state().volumes.all.size).toBe(0);
  });

  test('deletes no data for a volume with a driver', async () => {
    await seedVolumes(buildVolume('data', undefined, { driver: nfs }));
    await refused('volume rm data', 'storage are not deleted');
    await skep('volume rm data -y');
    expect([state().volumes.all.size, discards()]).toEqual([0, []]);
  });
});

test('a drain lists volumes and is rejected if their instances cannot move', async () => {
  await seedVolumes(buildVolume('data', 'a', { bytes: 2 ** 30 }));
  await seedDb();
  expect((await skep('host drain a --plan')).out).toMatch(/^data +1G +a +b +db\/0$/m);
  expect((await skep('host drain a --plan')).out).toMatch(
    /\n.*--move-volumes would move 1 of these instances with its volume/,
  );
  expect(await skep('host drain a --plan')).toMatchObject({ code: 5 });
  expect(await skep('host drain a --plan --move-volumes')).toMatchObject({ code: 0 });
  expect(await skep('host drain a --plan --move-volumes --force')).toMatchObject({ code: 5 });
  await refused('cell drain a -d', 'VOLUME TO MOVE', 'use --move-volumes to move their volumes first');
  expect(state().cellSpecs.size).toBe(0);
});

test('drain and host removal explain how to move a bind mount instead of suggesting more capacity', async () => {
  const hostMounts = { writable: ['/srv'], readOnly: [], sockets: [], own: [], allowDockerSocket: false };
  await seedVolumes(buildVolume('data', 'a'));
  await seedDb();
  await fixture.seed({ cells: ['a', 'b'].map((id) => volumeCell(id, { ...disk(9_000), hostMounts })) });
  await skep('run files img:1 -d -v /srv/files:/data --sticky --constraint node.id==a');
  await fixture.seed({
    actual: [buildActual({ guid: 'files', cellId: 'a', state: 'RUNNING', routable: true })],
  });
  const advice = 'stop files, copy the directory to another host, and add a constraint for that host';
  await refused(
    'cell drain a -d',
    `${advice}; for the others, use --move-volumes to move their volumes first`,
  );
  expect((await skep('host drain a --plan')).out).not.toMatch(/add a host with|its volume, which/);
  const removal = await skep('host rm a --no-uninstall --plan');
  expect(removal.out + removal.err).toContain(advice);
  expect(removal.out + removal.err).not.toMatch(/make room|free up/);
  await refused('volume move /srv/files b', 'is a host directory');
});

test('cancel reports that a volume with no data will start empty, without mentioning a restore', async () => {
  const volume = buildVolume('data', 'old');
  const put = { key: volumeKey(volume), value: encode('volume', volume) };
  const lost = onNewHosts(put, { heirs: {}, labels: {}, renames: {} }, 1);
  await fixture.seed({ raw: { [put.key]: lost?.value ?? '' } });
  const { code, out } = await skep('volume cancel data');
  expect([code, out]).toEqual([0, 'Volume data will start empty. Containers that mount it can now start.\n']);
  expect((await skep('events')).out).toMatch(/data: set to start with no data/);
});

test('cancel unlocks a new volume whose initial fill was interrupted by a store restore', async () => {
  await seedVolumes(
    buildVolume('data', 'a', { isNew: true, hold: { text: 'the store was restored', since: 1 } }),
  );
  expect((await skep('volume cancel data')).out).toContain('will start empty');
  expect([...state().volumes.all.values()].map(({ value }) => value.hold)).toEqual([undefined]);
});
