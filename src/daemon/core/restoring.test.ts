import { expect, test } from 'vitest';
import { buildActual, buildTask, clusterRecords } from '../../../test/kit/builders.ts';
import { keepUnknownMs } from '../../model/restored.ts';
import { decode } from '../../store/core/codec.ts';
import { restoredKey, root } from '../../store/core/keys.ts';
import { checkBackup, recoveryPlan, restoredRecord, stampOf } from './restoring.ts';

const backup = { path: '/b', header: { clusterId: 'skep-1' }, corrupt: [] };
const broken = { ...backup, corrupt: [{ key: 'k1', reason: 'no JSON' }] };
const twice = { ...broken, corrupt: [...broken.corrupt, { key: 'k2', reason: 'no JSON' }] };
const no = { force: false, skipCorrupt: false };

test.each([
  ['a valid backup on a new host', backup, undefined, no, undefined],
  ['a valid backup of the same cluster', backup, 'skep-1', no, undefined],
  [
    'a backup of another cluster',
    backup,
    'skep-2',
    no,
    '/b is a backup of cluster skep-1, but this host belongs to skep-2',
  ],
  ["a forced restore of another cluster's backup", backup, 'skep-2', { ...no, force: true }, undefined],
  ['a corrupt record', broken, 'skep-1', no, '/b contains unreadable records: k1 (no JSON)'],
  ['two corrupt records', twice, 'skep-1', { ...no, force: true }, 'k1 (no JSON) and 1 more'],
  ['corrupt records that are skipped', twice, 'skep-1', { ...no, skipCorrupt: true }, undefined],
])('%s', (_, file, known, options, why) => {
  const check = (): void => checkBackup(file, known, options);
  if (why === undefined) expect(check).not.toThrow();
  else expect(check).toThrow(why);
});

test('the restore record sets how long unknown containers keep running', () => {
  const at = Date.UTC(2026, 10, 21, 22, 40);
  expect(restoredRecord('backup', { asOf: 5, revision: 7 }, at)).toEqual({
    v: 1,
    from: 'backup',
    at,
    asOf: 5,
    revision: 7,
    keepUntil: at + keepUnknownMs,
  });
  expect(stampOf(at)).toBe('2026-11-21T224000Z');
});

test('recovery drops the other servers, waits for the cells and fails tasks that may have run', () => {
  const raw = Object.fromEntries(
    ['server/h1', 'server/h2', 'stray/cell/old'].map((key) => [root + key, '{}']),
  );
  const state = clusterRecords({
    raw,
    cells: ['a'],
    actual: [buildActual({ state: 'RUNNING', cellId: 'a' })],
    tasks: [buildTask({ guid: 'waits' })],
  });
  const records = [...state].map(([key, value]) => ({ key, value }));
  const { puts, deletes, dropped } = recoveryPlan(records, { server: 'h1', revision: 7, at: 9 });
  expect(dropped).toEqual(['h2']);
  const gone = ['cell/a/presence', 'server/h1', 'server/h2', 'stray/cell/old'];
  expect(deletes.toSorted()).toEqual(gone.map((key) => root + key));
  const written = new Map(puts.map(({ key, value }) => [key, value]));
  expect(decode('restored', written.get(restoredKey) ?? '')).toMatchObject({
    ok: true,
    value: { from: 'survivor', asOf: 0, revision: 7, at: 9 },
  });
  expect(decode('task', written.get(`${root}task/waits`) ?? '')).toMatchObject({
    value: { state: 'COMPLETED', failed: true },
  });
  expect(written.has(`${root}actual/web/0`)).toBe(false);
});
