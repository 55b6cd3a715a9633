import { expect, test } from 'vitest';
import type { CellId } from '../../model/ids.ts';
import { desireTask, taskSpecSchema } from '../../model/task.ts';
import { decode, encode } from './codec.ts';
import { leaderKey, quorumKey, restoredKey, root, rosterKey, straysKey } from './keys.ts';
import { treatmentOf } from './restore-plan.ts';
import { restoredValue } from './restored-orders.ts';

const key = `${root}task/t1`;
const pending = desireTask(taskSpecSchema.parse({ guid: 't1', image: 'busybox' }), 1);

test('fails a pending task, which may already have run, and leaves other records unchanged', () => {
  const failed = decode('task', restoredValue(key, encode('task', pending), 9));
  expect(failed).toMatchObject({
    ok: true,
    value: { state: 'COMPLETED', failed: true, failureReason: expect.stringContaining('restored') },
  });
  const running = encode('task', { ...pending, state: 'RUNNING', cellId: 'a' as never, attempt: 'x' });
  expect(restoredValue(key, running, 9)).toBe(running);
  expect(restoredValue(key, 'broken', 9)).toBe('broken');
  expect(restoredValue(`${root}desired/t1`, encode('task', pending), 9)).toBe(encode('task', pending));
});

test('drops liveness records and join tokens, and copies or regenerates the rest', () => {
  const of = (...keys: string[]) => keys.map((key) => treatmentOf(key));
  expect(of(leaderKey, `${root}server/a`, `${root}cell/a/presence`, `${root}auth/token/abc`)).toEqual([
    { leaveOut: 'old servers' },
    { leaveOut: 'old servers' },
    { leaveOut: 'which cells were present' },
    { leaveOut: 'join tokens' },
  ]);
  const renewed = [restoredKey, rosterKey, quorumKey, straysKey('a' as CellId)];
  expect(new Set(of(...renewed))).toEqual(new Set(['renew']));
  const kept = [
    `${root}cluster`,
    `${root}service/web`,
    `${root}cell/a/spec`,
    `${root}auth/ca`,
    `${root}auth/revoked/0A`,
  ];
  expect(new Set(of(...kept))).toEqual(new Set(['put']));
});
