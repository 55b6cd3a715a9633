/** A job blocked by a lost host is part of that host's incident. */
import { expect, test } from 'vitest';
import { look, lostHosts, lrp, raw, refused, running } from '../../../test/kit/alerts/unhealthy-cluster.ts';
import { buildTask, builtAt, type ClusterRecords } from '../../../test/kit/builders.ts';
import type { CellId } from '../../model/ids.ts';
import { scheduleKey } from '../schedules/records.ts';

const like = { kind: 'like', service: 'shop_db', change: {} };
const inside = { kind: 'in', service: 'shop_db', args: ['dump'] };
const night = (job: object, ...runs: object[]) =>
  raw(scheduleKey('night'), {
    name: 'night',
    cron: 'daily',
    job,
    changedAt: 0,
    changedBy: 'ann',
    doneUntil: builtAt,
    runs: runs.map((run) => ({ at: builtAt, ...run })),
  });
const task = (change: object) => ({
  tasks: [buildTask({ guid: 'run', domain: 'shop', schedule: 'night', ...change })],
});

const failed = { task: 'run', result: 'failed' };
const missed = (blockedBy?: object) => ({ result: 'missed', reason: 'any text', blockedBy });
const ended = { state: 'COMPLETED', failed: true, firstCompletedAt: builtAt };
const waits = refused({ code: 'volume-home', cellId: 'b' as CellId });
const down = lrp('shop_db', [{ ...running, cellId: 'b', presence: 'SUSPECT' }]);
const incidents = (parts: ClusterRecords[]) => look([lostHosts(['b']), down, ...parts]).incidents;

test.each<[string, ClusterRecords[]]>([
  ['ran there', [night(like, failed), task({ ...ended, cellId: 'b', cause: { code: 'task-lost' } })]],
  ['needs its volume', [night(like, failed), task({ ...ended, ...waits, cause: { code: 'task-expired' } })]],
  ['has no instance to run in', [night(inside, missed({ service: 'shop_db' }))]],
  [
    'waits for a run that needs its volume',
    [night(like, missed({ task: 'run' }), { task: 'run' }), task(waits)],
  ],
])("a lost host's incident lists a job that %s", (_name, parts) => {
  expect(incidents(parts)).toMatchObject([
    { key: 'cell.lost b', affected: ['shop_db is down', expect.stringContaining('job night')] },
  ]);
});

test.each<[string, ClusterRecords[]]>([
  [
    'failed there for an unrelated reason',
    [night(like, failed), task({ ...ended, cellId: 'b', exitCode: 1 })],
  ],
  [
    'ran too long there',
    [night(like, failed), task({ ...ended, cellId: 'b', cause: { code: 'task-limit' } })],
  ],
  ['was missed for another reason', [night(inside, missed())]],
])('a job that %s gets its own incident', (_name, parts) => {
  expect(incidents(parts).map(({ key }) => key)).toContain('schedule.failed night');
});

test('a job whose service is gone keeps the application of its runs', () => {
  const runs = [{ result: 'failed' }, { task: 'run', result: 'succeeded' }];
  expect(look([night(like, ...runs), task({ state: 'COMPLETED' })]).incidents).toMatchObject([
    { key: 'schedule.failed night', applications: ['shop'] },
  ]);
});
