/** Tests backup scheduling and user-facing backup messages. */

import { expect, test } from 'vitest';
import { buildDesired, buildState } from '../../../../test/kit/builders.ts';
import { buildVolume, mountOf, volumeCell, volumeTexts } from '../../../../test/kit/volumes/volume-play.ts';
import { nextRun } from '../../../api/schedules/calendar.ts';
import { proposalFor } from '../../../api/volumes/dump-commands.ts';
import type { CellId } from '../../../model/ids.ts';
import type { Volume } from '../../../model/volume.ts';
import { backupDefaults, type VolumeBackup } from '../../../model/volume-backup.ts';
import { withoutValues } from '../../../rules/hidden-values.ts';
import {
  chosenBackup,
  crashAfterRestoreAdvice,
  imageWarnings,
  oldCopyText,
  targetWarning,
} from '../../../wording/volumes/backup-text.ts';
import type { ApiContext } from '../../context.ts';
import { prepareExport } from './archives.ts';
import { setVolumeBackup } from './handlers.ts';
import { receivingCell, refuseApart } from './restore-job.ts';
import { backupDueAt } from './schedule.ts';

const at = (time: string): number => Date.parse(`2026-${time}Z`);
const [a, b] = ['host-a', 'host-b'] as [CellId, CellId];
const since = at('03-02T10:20');

const volumeWith = (backup: Partial<VolumeBackup>, more: Partial<Volume> = {}): Volume =>
  ({
    v: 1,
    domain: 'default',
    name: 'data',
    id: 'v',
    home: a,
    epoch: 2,
    data: 'd',
    sets: [],
    createdAt: 0,
    backup: { ...backupDefaults, target: '/b/data', since, ...backup },
    ...more,
  }) as Volume;

test.each([
  ['hourly', '03-02T11:00'],
  ['daily', '03-03T03:00'],
  ['Daily 22:15', '03-02T22:15'],
  ['weekly', '03-08T03:00'],
  ['friday 04:00', '03-06T04:00'],
  ['monthly', '04-01T03:00'],
  ['every 6h', '03-02T12:00'],
  ['every 24h', '03-03T00:00'],
  ['every 15m', '03-02T10:30'],
  ['30 2 * * 3-5', '03-04T02:30'],
])('computes the next run of the schedule %s', (schedule, next) => {
  expect(nextRun({ schedule, timeZone: 'UTC' }, since)).toBe(at(next));
});

test.each([
  '',
  'often',
  'daily 25:00',
  'every 7h',
  'every 0m',
  '* * * * * *',
  '0 0 30 2 *',
  '2027-01-01T00:00:00',
])('rejects the invalid schedule %j', (schedule) => {
  expect(() => nextRun({ schedule, timeZone: 'UTC' }, since)).toThrow('invalid schedule');
});

test('a 02:30 schedule runs once on each daylight saving transition day', () => {
  const berlin = { schedule: 'daily 02:30', timeZone: 'Europe/Berlin' };
  for (const [eve, day, dayAfter] of [
    ['03-28', '03-29', '03-30'],
    ['10-24', '10-25', '10-26'],
  ]) {
    const first = nextRun(berlin, at(`${eve}T12:00`)) ?? 0;
    const second = nextRun(berlin, first + 60_000) ?? 0;
    expect([first, second].map((one) => new Date(one).toISOString().slice(5, 10))).toEqual([day, dayAfter]);
  }
  expect(() => nextRun({ ...berlin, timeZone: 'Mars' }, since)).toThrow('invalid time zone');
});

const ended = (outcome: 'done' | 'failed', time: string) => ({
  ended: { backup: { id: 'j', at: at(time), outcome, text: '' } },
});

test.each<[string, Volume, string | undefined]>([
  ['after it was configured', volumeWith({}), '03-03T03:00'],
  ['after the last one', volumeWith({}, ended('done', '03-05T03:01')), '03-06T03:00'],
  ['an hour after a failure', volumeWith({}, ended('failed', '03-05T03:01')), '03-05T04:01'],
  ['never without a schedule', volumeWith({ schedule: 'never' }, ended('failed', '03-05T03:01')), undefined],
  ['never without data', volumeWith({}, { isNew: true }), undefined],
])('a backup is due %s', (_, volume, time) => {
  expect(backupDueAt(volume, Infinity)).toBe(time && at(time));
});

test.each<[string, Volume, string | undefined]>([
  ["a directory on the volume's host", volumeWith({ localTo: a }), 'the same host as the volume (host-a)'],
  ['a network disk', volumeWith({}), undefined],
  ['a directory that a move left behind', volumeWith({ localTo: b }), 'a directory on host-b'],
  ['a server that the volume has moved to', volumeWith({ target: 'sftp:u@10.0.0.1:/b' }), 'the same host'],
  ['a server that the volume has left', volumeWith({ target: 's3:nas/b', localTo: b }), undefined],
])('targetWarning for %s', (_, volume, text) => {
  expect(targetWarning(volume, '10.0.0.1')).toEqual(text && expect.stringContaining(text));
});

const writer = (image: string, guid = 'db') => ({ guid, definition: 4, image });
const backup = { id: 'aaaaaaaa', at: since, volume: 'data', bytes: 1, writers: [writer('postgres:17')] };

test("prefers the volume's own latest backup to another volume's", () => {
  const other = { ...backup, id: 'bbbbbbbb', volume: 'old/data' };
  expect(chosenBackup([other, backup], 'data', undefined)).toBe(backup);
  expect(chosenBackup([other, backup], 'new', undefined)).toBe(other);
  expect(() => chosenBackup([backup], 'data', 'cccccccc')).toThrow('backup "cccccccc" not found');
});

test('the restore prompt mentions the affected period, a host that may still be writing, and a different image', () => {
  const text = oldCopyText({ ...volumeWith({}), homeState: 'away' }, backup);
  expect(text).toMatch(
    /writes since 2026-03-02T10:20.* retained as a separate copy on host-a.* may still be writing/,
  );
  expect(imageWarnings(backup, [writer('postgres:17')])).toEqual([]);
  expect(imageWarnings(backup, [writer('postgres:15', 'renamed')])).toEqual([
    expect.stringMatching(/postgres:17.*postgres:15/),
  ]);
});

test('suspects a restore of causing crashes while its data is active, for a day or while the image differs', () => {
  const volume = volumeWith({}, { restored: { at: 0, epoch: 2, backup } });
  const isSuspect = (one: Volume, image: string, now: number) =>
    crashAfterRestoreAdvice(one, 'db', [writer(image)], now) !== undefined;
  expect(isSuspect(volume, 'postgres:17', 1_000)).toBe(true);
  expect(isSuspect(volume, 'postgres:17', since)).toBe(false);
  expect(isSuspect(volume, 'postgres:15', since)).toBe(true);
  expect(isSuspect({ ...volume, epoch: 3 }, 'postgres:15', 1_000)).toBe(false);
});

test.each([
  ['postgres:17', 'pg_dumpall'],
  ['registry:5000/library/mariadb@sha256:00', 'mariadb-dump'],
  ['mysql', 'mysqldump'],
  ['mongo:8', 'mongodump'],
  ['redis:7', 'redis-cli save'],
  ['mongo-express', undefined],
  ['nginx', undefined],
])('proposes a dump command, if any, for %s', (image, command) => {
  expect(proposalFor({ image, path: '/data', variables: [], args: [] })?.before).toEqual(
    command && expect.stringContaining(command),
  );
});

test('proposes no Redis dump for a volume that Redis does not save to', () => {
  expect(proposalFor({ image: 'redis:7', path: '/conf', variables: [], args: [] })).toBeUndefined();
});

test('hides backup commands from viewers', () => {
  expect(JSON.stringify(withoutValues({ rows: [volumeWith({ before: 'dump -phunter2' })] }))).not.toContain(
    'hunter2',
  );
});

test('an operator without the console role cannot access volume data', async () => {
  const caller = {
    name: 'op',
    actor: 'op',
    roles: ['operator'],
    how: 'certificate',
    address: undefined,
  } as const;
  const call = { actor: 'op', caller, signal: new AbortController().signal };
  const [context, params] = [{} as ApiContext, volumeWith({})];
  const refused = { code: 'Unauthorized' };
  await expect(prepareExport(context, params, caller, call.signal)).rejects.toMatchObject(refused);
  for (const body of [
    { target: '/b/mine' },
    { password: 'mine' },
    { before: 'cat /data/*' },
    { after: 'id' },
  ])
    await expect(setVolumeBackup(context, { params, body }, call)).rejects.toMatchObject(refused);
});

test("places new data with the application's other volumes, and keeps volumes that are mounted together on one host", () => {
  const [data, logs, fresh] = [
    buildVolume('data', b),
    buildVolume('logs', b),
    buildVolume('fresh', undefined),
  ];
  const desired = [buildDesired({ mounts: [mountOf('data'), mountOf('logs')] })];
  const stateWith = (...cells: CellId[]) =>
    buildState({ cells: cells.map((id) => volumeCell(id)), desired, raw: volumeTexts(data, logs) });
  expect(receivingCell(stateWith(a, b), fresh, undefined)).toBe(b);
  expect(() => refuseApart(stateWith(a, b), data, a)).toThrow('together with logs, which is on host-b');
  expect(() => receivingCell(stateWith(a), data, undefined)).toThrow('is down');
  expect(() => refuseApart(stateWith(a), data, a)).not.toThrow();
});
