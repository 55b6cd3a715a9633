/** Tests the cluster backup commands against the real API handlers. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { startApiServer } from '../../../test/kit/api-server.ts';
import { knowingCell } from '../../../test/kit/applications/application-world.ts';
import { buildDesired, clusterRecords } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { buildVolume, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { until } from '../../../test/kit/wait.ts';
import type { ClusterBackup } from '../../model/cluster-backup.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { put } from '../../server/write.ts';
import { clusterBackupKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 60_000 });

const now = Date.now();
const settings = {
  v: 1,
  ...backupDefaults,
  target: '/all',
  since: now,
  owner: 'o',
  repository: 'r',
} as const;
const last = { id: '4f2a91c0', at: now, oldestAt: now, volumes: 1, images: 0, bytes: 1, gaps: [] };

async function cluster() {
  const api = await startApiServer();
  onTestFinished(() => api.close());
  const raw = volumeTexts(
    ...['shop/data', 'shop/cache.0', 'shop/cache.1'].map((name) => buildVolume(name, 'a')),
  );
  const records = clusterRecords({ cells: [knowingCell('a')], raw });
  await api.seed({
    puts: [put(clusterBackupKey, settings), ...records.map(([key, value]) => ({ key, value }))],
  });
  const off = () =>
    [...api.replica.state.volumes.all.values()]
      .flatMap(({ value }) => (value.noBackup ? value.name : []))
      .sort();
  return { api, off, skep: (words: string) => runCli(words.split(' '), { server: api.socketPath }) };
}

const gap = { kind: 'volume', name: 'shop/data', text: 'volume shop/data has no backup' } as const;

test.each<[string, Partial<ClusterBackup>, string | undefined, number, string]>([
  ['is complete', { last }, undefined, 0, 'Backup 4f2a91c0 contains the cluster state, 1 volume'],
  ['lacks a volume', { last: { ...last, gaps: [gap] } }, undefined, 9, gap.text],
  [
    'fails its check',
    { last, checked: { at: now, faults: ['the store: a pack is gone'] } },
    undefined,
    9,
    'a pack is gone',
  ],
  ['fails', { last }, 'the target is full', 1, 'the backup failed: the target is full'],
])('`backup now` reports that the backup %s', async (_name, facts, failure, code, text) => {
  const { api, skep } = await cluster();
  const run = skep('backup now');
  const { id } = await until(() => api.replica.state.clusterBackup?.value.run);
  await api.seed({
    puts: [put(clusterBackupKey, { ...settings, ...facts, ended: { id, since: now, at: now, failure } })],
  });
  expect([await run.code, run.err.text]).toEqual([code, expect.stringContaining(text)]);
});

test('`status` names the volumes without a backup', async () => {
  const run = (await cluster()).skep('status');
  await run.code;
  expect(run.out.text).toMatch(
    /^Backup +if all hosts failed, you would lose .*shop\/data.* have no backup$/m,
  );
});

test('--off and --on exclude and include a volume', async () => {
  const { off, skep } = await cluster();
  expect([await skep('volume backup-config shop/data --off').code, off()]).toEqual([0, ['data']]);
  expect([await skep('volume backup-config shop/data --on').code, off()]).toEqual([0, []]);
});

test('--on reports whether cluster backups are enabled', async () => {
  const { skep } = await cluster();
  const enabled = skep('volume backup-config shop/data --on');
  expect([await enabled.code, enabled.err.text]).toEqual([0, 'Cluster backups now include shop/data.\n']);

  expect(await skep('backup off --yes').code).toBe(0);
  const disabled = skep('volume backup-config shop/data --on');
  expect(await disabled.code).toBe(0);
  expect(disabled.err.text).toMatch(/^Cluster backups are disabled/);
});

async function clusterWithDatabase() {
  const { api, skep } = await cluster();
  const backup = { ...backupDefaults, schedule: 'never', target: '/all/data', since: now, ofCluster: 'r' };
  const records = clusterRecords({
    desired: [
      buildDesired({
        guid: 'db',
        domain: 'shop',
        instances: 1,
        mounts: [{ kind: 'volume', volume: 'data', path: '/data' }],
      }),
    ],
    raw: volumeTexts(buildVolume('shop/data', 'a', { backup })),
  });
  await api.seed({ puts: records.map(([key, value]) => ({ key, value })) });
  return skep;
}

test.each([
  [
    'volume backup-config shop/data --before date',
    /next backup is due at .*\nSaved the command to run before/,
  ],
  ['volume show shop/data', /none since backups to \/all\/data were enabled/],
  ['scale db=3 --plan', /3 instances of db would write to volume shop\/data/],
])('`%s` for a database in cluster backups', async (line, text) => {
  const run = (await clusterWithDatabase())(line);
  await run.code;
  expect(run.out.text + run.err.text).toMatch(text);
});

test('`backup to --plan` rejects an invalid schedule', async () => {
  const { api } = await cluster();
  const run = runCli(['backup', 'to', '/all', '--schedule', 'daily 25:00', '--plan'], {
    server: api.socketPath,
  });
  expect([await run.code, run.err.text]).toEqual([2, expect.stringContaining('invalid schedule')]);
});

test.each([
  ['volume drill shop/data --schedule hourly', /next restore drill for shop\/data is due/],
  ['volume drill shop/data --schedule hourly', /next restore drill for shop\/data is due/],
  ['volume backup-config shop/data', /specify a setting to change/],
  ['backup --help', /for cluster backups.*ls.*show.*now.*for state files.*rm.*restore/s],
])('`%s` does one job', async (line, text) => {
  const run = (await clusterWithDatabase())(line);
  await run.code;
  expect(run.out.text + run.err.text).toMatch(text);
});
