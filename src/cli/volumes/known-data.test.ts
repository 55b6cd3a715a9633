/** Tests detection of existing data, `skep volume rename` and limits, against the API. No brain or cell is running. */
import { beforeEach, describe, expect, test } from 'vitest';
import { buildActual, buildDesired } from '../../../test/kit/builders.ts';
import { cliFixture } from '../../../test/kit/cli/cli-fixture.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { buildVolume, mountOf, nfs, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { clusterLimits } from '../../api/status/cluster-limits.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { type DataSet, type Volume } from '../../model/volume.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import type { FoundSet } from '../../model/volume-disk.ts';
import { volumeIdOf } from '../../model/volume-use.ts';
import { oldCopiesMax } from '../../rules/volume-jobs.ts';
import { openSealed, sealedPut } from '../../server/records/sealed.ts';
import { encode } from '../../store/core/codec.ts';
import { backupKeysKey, secretKey } from '../../store/core/keys.ts';
import { volumeOf } from '../../store/core/volumes.ts';

const fixture = cliFixture();
const skep = (line: string) => fixture.skep(line.split(' '));
const state = () => fixture.api.replica.state;
const volume = (text: string) => volumeOf(state(), volumeIdOf(text));
const seedVolumes = (...volumes: Volume[]) => fixture.seed({ raw: volumeTexts(...volumes) });
const setOf = (id: string, kind: DataSet['kind']): DataSet => ({
  id,
  kind,
  cellId: 'b' as CellId,
  epoch: 1,
  at: 0,
});

function seedFound(...sets: Partial<FoundSet>[]): Promise<void> {
  const found = sets.map((set) => ({
    id: 'old',
    volumeId: 'v0',
    ...volumeIdOf('data'),
    epoch: 2,
    hasCounted: true,
    ...set,
  }));
  return fixture.seed({
    cells: [volumeCell('b', { volumeDisk: { folder: '/v', canSnapshot: false, found } })],
  });
}

async function done(line: string): Promise<void> {
  expect(await skep(line)).toMatchObject({ code: 0 });
}

async function refused(line: string, said: string): Promise<string> {
  const { code, err } = await skep(line);
  expect(err).toContain(said);
  expect(code).not.toBe(0);
  return err;
}

/** Runs the commands that follow `words` in a message. */
async function follow(message: string, words: string): Promise<void> {
  const [, commands = ''] = new RegExp(`${words}: (.*)`).exec(message) ?? [];
  for (const command of commands.split(' && ')) await done(command.replace(/^skep /, ''));
}

beforeEach(() => fixture.seed({ cells: [volumeCell('a'), volumeCell('b')] }));

describe('data from a previous cluster', () => {
  const starts = [
    'run db img:1 -d -v data:/d',
    'task run t img:1 -d -v data:/d',
    'update web -dy -v data:/d',
  ];
  beforeEach(async () => {
    await done('run web img:1 -d');
    await seedFound(
      { id: 'before', epoch: 1, replacedIn: 2, at: 9 },
      { at: 5 },
      { id: 'copy', hasCounted: undefined, at: 20 },
    );
  });

  test.each(starts)('%s is blocked until the user chooses to reuse the data', async (start) => {
    const said = await refused(
      start,
      'volume data would start empty, but b has data from a previous cluster in /v/old/data',
    );
    await follow(said, 'to reuse the data');
    expect(volume('data')).toMatchObject({ id: 'v0', data: 'old', home: 'b' });
    await done(start);
  });

  test.each(starts)('%s is blocked until the user chooses to start empty', async (start) => {
    await follow(await refused(start, 'would start empty'), 'to start empty');
    expect(volume('data')).toMatchObject({ isNew: true, startsEmpty: true });
    await done(start);
  });

  test('is listed by volumes and status, with copies shown separately', async () => {
    expect((await skep('volumes')).err).toContain(
      'data: data for this volume exists on a host, but is not recorded in the cluster state. To list its copies: skep volume use data',
    );
    const { out } = await skep('status');
    for (const [what, id] of [
      ['data', 'old'],
      ['a copy', 'copy'],
      ['older data', 'before'],
    ])
      expect(out).toMatch(
        new RegExp(`b has ${what} from epoch \\d in /v/${id}/.* that is not recorded in the cluster state`),
      );
  });

  test('still blocks a newly created volume, but not one in another application', async () => {
    await done('volume create data --host a');
    await refused('run db img:1 -d -v data:/d', 'would start empty');
    expect((await skep('volume show data')).out).toContain('so the volume cannot be mounted');
    await done('run db img:1 -d --app shop -v data:/d');
  });

  test('blocks run and scale only if a requested instance would use its volume', async () => {
    await seedFound({ name: 'data.1' });
    await done('run db img:1 -d --volume-each data:/d');
    await refused('scale db 2 -d', 'skep volume use data.1 old');
    await refused('run auto img:1 -d -n 3 --volume-each data:/d', 'skep volume use data.1 old');
  });

  test('can be kept alongside new data after an empty start', async () => {
    await seedVolumes(buildVolume('data', 'a'));
    await refused('volume create data --empty', 'already contains data');
    await follow(
      await refused('volume use data old -y', 'has its own data'),
      'rename the current volume first',
    );
    await done('volume use data old');
    expect([volume('data')?.data, volume('data-new')?.data]).toEqual(['old', 'set-data']);
  });
});

test('treats same-named volumes in different applications as unrelated, but detects PROJECT_KEY names', async () => {
  await seedVolumes(buildVolume('shop/data', 'a'), buildVolume('logs', 'a'));
  await done('run one img:1 -d --app blog -v data:/d -v logs:/l');
  await done('run two img:1 -d -v data:/d');
  await follow(
    await refused('run three img:1 -d -v shop_data:/d', 'volume shop/data has the same Docker name'),
    'reuse the data',
  );
  expect(volume('shop_data')?.data).toBe('set-shop-data');
});

describe('renaming a volume', () => {
  const backup = { ...backupDefaults, target: '/b/pg', since: 1, runIn: 'blog_db' as ProcessGuid };
  const standby = { everyMs: 60_000, pauseLimitMs: 5_000, since: 1 };
  const repository = JSON.stringify({ target: backup.target, keys: { password: 'sesame' } });
  const keeping = () => ({ bbs: fixture.api.bbs, vault: testVault() });
  const keyOf = (text: string) => backupKeysKey('backup', volumeIdOf(text));

  test("preserves the volume's copies and settings, even while its host is down", async () => {
    const sets = [setOf('s1', 'aside'), setOf('s2', 'standby'), setOf('s3', 'snapshot')];
    const before = buildVolume('blog/pg', 'gone', { sets, backup, standby, epoch: 2 });
    await seedVolumes(before);
    const { signal } = fixture.api;
    await fixture.api.seed({ puts: [await sealedPut(keeping(), keyOf('blog/pg'), repository, signal)] });
    await done('volume rename blog/pg shop/db');
    const backedUpAs = volumeIdOf('blog/pg');
    expect([volume('blog/pg'), volume('shop/db')]).toEqual([
      undefined,
      {
        ...before,
        ...volumeIdOf('shop/db'),
        backedUpAs,
        earlierNames: ['blog/pg'],
        backup: { ...backup, runIn: 'shop_db' },
      },
    ]);
    const opened = ['blog/pg', 'shop/db'].map((text) => openSealed(keeping(), keyOf(text), signal));
    expect(await Promise.all(opened)).toEqual([undefined, repository]);
    expect(state().volumes.discards.size).toBe(0);
    expect((await skep('events')).out).toMatch(/blog\/pg.*renamed to shop\/db/);

    await done('volume rename shop/db shop/third');
    expect(volume('shop/third')?.backedUpAs).toEqual(backedUpAs);
    await done('volume rename shop/third blog/pg');
    expect(volume('blog/pg')).toEqual({ ...before, earlierNames: ['shop/db', 'shop/third'] });
  });

  test('can replace an empty volume but not one with data', async () => {
    await seedVolumes(
      buildVolume('one', 'a'),
      buildVolume('two', 'a'),
      buildVolume('new', 'b', { isNew: true, standby }),
    );
    await refused('volume rename one two', 'volume two already exists');
    await done('volume rename one new');
    expect(volume('new')).toMatchObject({ data: 'set-one', home: 'a', standby });
    expect([
      ...(state()
        .volumes.discards.get('b' as CellId)
        ?.values() ?? []),
    ]).toMatchObject([{ value: { id: 'set-new', isCopy: true } }]);
  });

  test('recorded only on disk prevents the new name from starting empty', async () => {
    await seedVolumes(buildVolume('pg', 'a'));
    await seedFound({ volumeId: 'id-pg', hasCounted: true });
    await refused('run db img:1 -d -v data:/d', 'skep volume rename pg data');
  });

  test('also applies to a data set whose label has the old name', async () => {
    await seedVolumes(buildVolume('data', 'a'));
    await seedFound({ volumeId: 'id-data' });
    await done('volume rename data orders');
    expect((await skep('volume use orders')).out).toContain('/v/old/data');
    await refused('run db img:1 -d -v data:/d', 'volume orders previously had that name');
    await done('volume create data --empty');
    await done('run db img:1 -d -v data:/d');
  });

  const db = (change = {}) => buildDesired({ guid: 'db', mounts: [mountOf('data')], ...change });
  const seedData = (change: Partial<Volume>) => seedVolumes(buildVolume('data', 'a', change));
  test.each<[string, () => Promise<unknown>]>([
    ['in use by db\n  hint: first run: skep rm db', () => fixture.seed({ desired: [db({ instances: 0 })] })],
    [
      'in use by db\n  hint: try again when the workload has stopped',
      () =>
        fixture.seed({
          desired: [db({ removedAt: 1 })],
          actual: [buildActual({ guid: 'db', cellId: 'a', state: 'RUNNING' })],
        }),
    ],
    ['skep task cancel t', () => done('task run t img:1 -d -v data:/d')],
    ['has a standby copy in progress', () => seedData({ job: { kind: 'copy', id: 'j', since: 0 } })],
    ['is locked', () => seedData({ hold: { text: 'its restore failed', since: 0 } })],
    ['locates its files by name', () => seedData({ driver: { name: 'rbd', options: {} } })],
    ['cannot decrypt the backup password', () => seedData({ backup })],
    [
      'would delete the stored password',
      () => seedVolumes(buildVolume('orders', 'a', { isNew: true, backup })),
    ],
    ['already exists', () => seedVolumes(buildVolume('orders', undefined, { driver: nfs }))],
  ])('is rejected with "%s"', async (said, prepare) => {
    await seedData({});
    await prepare();
    await refused('volume rename data orders', said);
    expect(volume('data')?.data).toBe('set-data');
  });

  test('requires an existing volume and a different, valid name', async () => {
    await seedData({});
    await refused('volume rename data data', 'already has that name');
    await refused('volume rename data ../x', 'volume name');
    await refused('volume rename dat orders', 'volume "dat" not found');
  });
});

describe('over a limit, existing resources work but new ones are rejected', () => {
  const names = (count: number) => Array.from({ length: count }, (_, at) => `n${at}`);

  test('volumes', async () => {
    await refused('run many img:1 -d -n 10001 --volume-each own:/d', 'limit of 10000');
    await seedVolumes(...names(clusterLimits.volume.max + 1).map((name) => buildVolume(name, 'a')));
    for (const line of ['volume create more', 'run db img:1 -d -v more:/d', 'task run t img:1 -d -v more:/d'])
      await refused(line, 'the cluster has 10001 volumes, and adding 1 would exceed the limit of 10000');
    for (const line of ['run db img:1 -d -v n0:/d', 'volume rename n1 other', 'volume rm n2 -y'])
      await done(line);
  }, 120_000);

  test.each(['secret', 'file'] as const)(
    '%ss',
    async (kind) => {
      const record = (name: string) =>
        encode('secret', { v: 1, kind, name, versions: [{ number: 1, at: 0, by: '' }] });
      const all = names(clusterLimits[kind].max).map((name) => [secretKey({ kind, name }), record(name)]);
      await fixture.seed({ raw: Object.fromEntries(all) });
      const set = (name: string, as = kind) =>
        fixture.api.client.call(
          'setSecret',
          { params: { name }, query: { kind: as }, body: { base64: 'eA==' } },
          fixture.api,
        );
      await expect(set('more')).rejects.toThrow(`10000 ${kind}s, and adding 1 would exceed the limit`);
      expect(await set('n0')).toMatchObject({ version: 2 });
      expect(await set('more', kind === 'file' ? 'secret' : 'file')).toMatchObject({ version: 1 });
    },
    120_000,
  );

  test('old copies', async () => {
    const sets = [...names(oldCopiesMax + 1).map((id) => setOf(id, 'aside')), setOf('snap', 'snapshot')];
    await seedVolumes(buildVolume('data', 'a', { sets, epoch: 2 }));
    await refused('volume use data snap -y', 'has 101 old copies (the limit is 100)');
    const request = { params: volumeIdOf('data'), body: { set: 'n0' } };
    expect(await fixture.api.client.call('useVolumeSet', request, fixture.api)).toHaveProperty('job');
    expect(volume('data')?.sets).toEqual(sets);
  });
});
