/** Runs each command that a problem advises, in the state that has the problem. */

import { expect, onTestFinished, test, vi } from 'vitest';
import {
  crashedOn,
  joined,
  lostHosts,
  lrp,
  raw,
  refused,
  running,
  update,
} from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { type ApiServer, startApiServer } from '../../../test/kit/api-server.ts';
import { buildDrained, buildTask, type ClusterRecords, clusterRecords } from '../../../test/kit/builders.ts';
import { runCli } from '../../../test/kit/cli/cli-run.ts';
import { testVault } from '../../../test/kit/secrets/vault.ts';
import { buildVolume, mountOf, volumeCell, volumeTexts } from '../../../test/kit/volumes/volume-play.ts';
import { problemGroups } from '../../api/status/problem-groups.ts';
import { commandText } from '../../base/core/advice.ts';
import { wordsOf } from '../../model/capabilities.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { backupDefaults } from '../../model/volume-backup.ts';
import { type ApiContext } from '../../server/context.ts';
import { sealedPut } from '../../server/routes/https/sealed.ts';
import { backupKeysKey, keyOf, routeKey } from '../../store/core/keys.ts';

vi.setConfig({ testTimeout: 120_000 });

const now = Date.now();
const copyOn = (cellId: string): Partial<Volume> => ({
  sets: [{ id: 'copy', kind: 'standby', cellId: cellId as CellId, epoch: 1, at: now }],
});
const backup = { ...backupDefaults, target: '/backups', since: now };
const volume = (home: string, change: Partial<Volume> = {}) => ({
  raw: volumeTexts(buildVolume('data', home, change)),
});
const cell = (name: string, disk: object = {}) =>
  volumeCell(name, {
    address: '192.0.2.1',
    knows: wordsOf('cells'),
    volumeDisk: { folder: '/v', canSnapshot: false, ...disk },
  });
const mounts = [mountOf('data')];
const waitingDb = lrp('db', [refused({ code: 'volume-home', cellId: 'b' as CellId, wanted: ['data'] })], {
  mounts,
});
const lostHome = [lostHosts(['b']), waitingDb, volume('b', { ...copyOn('a'), backup })];

const schedule = (cron: string, runs: object[] = []) =>
  raw(keyOf('schedule', { name: 'dump' }), {
    name: 'dump',
    cron,
    job: { kind: 'in', service: 'db', args: ['dump'] },
    runs,
    changedAt: now,
    changedBy: '',
    doneUntil: now,
  });
const follow = (change: object) =>
  raw(keyOf('follow', { name: 'shop' }), {
    name: 'shop',
    url: 'https://git.test/shop',
    login: 'none',
    hostKeys: [],
    at: 0,
    by: '',
    turn: 't',
    isDue: false,
    restoredAt: 0,
    ...change,
  });
const clusterBackup = (change: object) =>
  raw(keyOf('clusterBackup', {}), { ...backup, owner: 'o', repository: 'r', ...change });
const standby = (change: object) => [
  { cells: [cell('a'), cell('b')] },
  volume('a', { standby: { everyMs: 60_000, since: 0, ...change } as Volume['standby'] }),
];
const found = [{ id: 'old', volumeId: 'v', domain: 'default', name: 'data', epoch: 1, hasCounted: true }];
const db = lrp('db', [running]);

type Scene = readonly [name: string, records: readonly ClusterRecords[], commands: readonly string[]];

const scenes: readonly Scene[] = [
  [
    'a lost home',
    lostHome,
    [
      'cell forget b',
      'why db',
      'volume takeover data',
      'volume restore data --cell a',
      'volume rm --lost data',
    ],
  ],
  [
    'a lost home and a lost copy',
    [lostHosts(['b', 'c']), volume('b', { ...copyOn('c'), backup })],
    ['cell forget b', 'cell forget c', 'volume restore data --cell a', 'volume rm --lost data'],
  ],
  [
    'backups on the lost home',
    [volume('b', { backup: { ...backup, localTo: 'b' as CellId } })],
    ['volume rm --lost data'],
  ],
  [
    'missing data',
    [{ cells: [cell('a', { missing: ['set-data'] }), cell('b')] }, volume('a', { ...copyOn('b'), backup })],
    ['volume takeover data', 'volume restore data', 'volume rm --lost data'],
  ],
  [
    'data that only a cell knows',
    [
      {
        cells: [
          cell('a', {
            found,
          }),
        ],
      },
    ],
    ['volume use data old', 'volume rm data@old'],
  ],
  [
    'data of an earlier cluster',
    [{ cells: [cell('a', { found })] }, volume('a', { isNew: true })],
    ['volume use data old', 'volume create data --empty', 'volume rm data@old'],
  ],
  ['a late backup', [volume('a', { backup: { ...backup, since: 0 } })], ['volume show data']],
  ['a late backup of the cluster', [clusterBackup({ since: 0 })], ['backup show']],
  [
    'a failed backup of the cluster',
    [clusterBackup({ ended: { id: 'r', since: now, at: now, failure: 'full' } })],
    ['backup now'],
  ],
  ['a lost zone', [lostHosts(['b', 'c', 'd'], ['a'])], ['brain confirm-loss']],
  ['a drain', [lrp('web', [running]), { specs: [buildDrained('a')] }], ['cell show a']],
  [
    'a reboot that was left',
    [{ specs: [buildDrained('a', { upkeep: { kind: 'reboot' } })] }],
    ['host reboot a', 'cell undrain a'],
  ],
  ['a crash loop', [lrp('web', [crashedOn('a')])], ['ps', 'why web']],
  [
    'an instance that does not stop',
    [lrp('web', [{ ...running, retire: { reason: 'scaled', since: 1, overdueAt: 2 } }], { instances: 0 })],
    ['why web/0'],
  ],
  ['a task without a place', [{ tasks: [buildTask(refused({ code: 'no-cells' }))] }], ['why job']],
  [
    'a failed task',
    [{ tasks: [buildTask({ state: 'COMPLETED', cellId: 'a', failed: true, firstCompletedAt: now })] }],
    ['task logs job'],
  ],
  [
    'a paused update',
    [lrp('web', [running]), update('web', { pause: { at: now, by: 'ann' } })],
    ['why web', 'update --continue web', 'update --abort web'],
  ],
  ['a schedule without its service', [schedule('daily')], ['schedule pause dump']],
  ['a missed run', [db, schedule('daily', [{ at: now, result: 'missed' }])], ['schedule show dump']],
  [
    'unclear times',
    [db, schedule('0 3 */2 * 1')],
    ['schedule set dump --cron 0 3 1-31/2 * 1', 'schedule set dump --cron 0 3 */2 * +1'],
  ],
  ['a failed standby copy', standby({ failed: { count: 1 } }), ['volume standby data --now']],
  [
    'a pause that ran out',
    standby({ failed: { count: 1 }, pause: { at: now, ms: 9, ranOut: true } }),
    ['volume standby data --off'],
  ],
  ['a paused following', [follow({ paused: { at: now, by: '', cause: 'rollback' } })], ['app resume shop']],
  ['a silent git server', [follow({ failure: { since: 0, text: 'refused' } })], ['app status shop']],
  [
    'a missing login service',
    [
      db,
      raw(routeKey('a.test'), {
        host: 'a.test',
        targets: [{ guid: 'db', port: 80 }],
        forwardAuth: { guid: 'sso', port: 80 },
        at: 0,
        by: '',
      }),
    ],
    ['why a.test'],
  ],
];

async function cluster(records: readonly ClusterRecords[]): Promise<ApiServer> {
  const api = await startApiServer();
  onTestFinished(() => api.close());
  const all = clusterRecords(joined([{ cells: [cell('a')] }, ...records]));
  const password = await sealedPut(
    { vault: testVault() } as ApiContext,
    backupKeysKey('backup', { domain: 'default', name: 'data' }),
    JSON.stringify({ target: backup.target, keys: { password: 'password' } }),
    api.signal,
  );
  await api.seed({ puts: [password, ...all.map(([key, value]) => ({ key, value }))] });
  expect([...api.replica.state.corrupt]).toEqual([]);
  return api;
}

const problemsOf = async (api: ApiServer) => (await api.client.call('status', {}, api)).problemList ?? [];

/** No brain and no cell plays along. So a command has passed when it ends well, writes a record, or asks a cell. */
async function refusalOf(api: ApiServer, command: readonly string[]): Promise<string | undefined> {
  const before = api.bbs.store.revision;
  const run = runCli([...command, '--yes'], { server: api.socketPath });
  let code: number | undefined;
  void run.code.then((ended) => {
    code = ended;
  });
  // `skep why` of a broken route answers with status 1.
  const hasAnswered = () => code === 0 || (code === 1 && command[0] === 'why' && run.err.text === '');
  const hasPassed = () => hasAnswered() || api.bbs.store.revision > before || api.opened.length > 0;
  await vi.waitUntil(() => code !== undefined || hasPassed(), { timeout: 100_000, interval: 5 });
  const refusal = hasPassed() ? undefined : run.out.text + run.err.text;
  run.signal('SIGINT');
  await run.code;
  return refusal;
}

test.each(scenes)('the advice for %s works as printed', async (_name, records, commands) => {
  const problems = await problemsOf(await cluster(records));
  const ways = problems.flatMap((one) => one.ways ?? []);
  const advised = new Map(
    ways.flatMap(({ command }) => (command ? [[command.join(' '), command] as const] : [])),
  );
  expect.soft([...advised.keys()]).toEqual(commands);
  for (const command of advised.values())
    expect.soft(await refusalOf(await cluster(records), command), commandText(command)).toBeUndefined();
});

test('a lost host is one problem, with what it broke and the ways out', async () => {
  const api = await cluster([...lostHome, lrp('web', [crashedOn('a')])]);
  const groups = problemGroups(await problemsOf(api));
  expect(groups.map(({ cause, effects }) => [cause, ...effects].map(({ subject }) => subject))).toEqual([
    ['b', 'db', 'data'],
    ['web'],
  ]);
  for (const words of ['status', 'cell show b', 'why b']) {
    const run = runCli(words.split(' '), { server: api.socketPath });
    expect([await run.code, run.err.text]).toEqual([0, '']);
    expect(run.out.text).toMatch(
      /PROBLEM {2}a cell is away: b .*\n +- db is down.*\n +- volume data: its home b is away\n +Try: start that host/,
    );
    expect(run.out.text.match(/skep volume takeover data.*\n.*/g)).toEqual([
      expect.stringMatching(/data\n +loses the writes since that copy$/),
    ]);
  }
  await expect(api.client.call('getCell', { params: { id: 'b' as CellId } }, api)).rejects.toThrow(
    'cell b is away',
  );
});
