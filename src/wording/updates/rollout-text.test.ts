/** Tests the status text and suggested command for each update phase. */
import { expect, test } from 'vitest';
import type { RolloutView } from '../../api/updates/rollout-routes.ts';
import { needOf, rolloutText } from './rollout-text.ts';

const view: RolloutView = {
  kind: 'update',
  id: 'r',
  by: 'ann',
  at: 0,
  atOnce: 1,
  done: 1,
  of: 3,
  skipped: 0,
  turns: [1],
  phase: 'replacing',
  from: 2,
  to: 3,
};
const crashed = { code: 'crashed', text: 'web/0 crashed' };
const steer = 'To continue: skep resume web. To roll back to version 2: skep cancel web';

test.each<[Partial<RolloutView>, string | undefined, string]>([
  [
    {},
    undefined,
    'the update to version 3 is in progress: 1 of 3 instances replaced. To follow its progress: skep update --watch web',
  ],
  [
    { phase: 'preparing', before: 'web-before-3' },
    undefined,
    'the update to version 3 is waiting for its pre-update command. To see the output: skep task logs web-before-3',
  ],
  [
    { phase: 'watching', until: Date.UTC(2026, 0) },
    undefined,
    'the update to version 3 has replaced all instances and is monitoring them; monitoring ends at 2026-01-01T00:00:00.000Z',
  ],
  [
    { phase: 'canary' },
    'waits',
    `the update to version 3 is awaiting approval: 1 of 3 instances replaced. ${steer}`,
  ],
  [
    { phase: 'paused', problem: crashed },
    'waits',
    `the update to version 3 is paused because web/0 crashed: 1 of 3 instances replaced. ${steer}`,
  ],
  [
    { phase: 'returning', problem: crashed },
    'failed',
    'the service is rolling back to version 2 because web/0 crashed. To follow its progress: skep update --watch web',
  ],
  [
    { phase: 'ended', problem: crashed },
    'failed',
    'the update to version 3 failed because web/0 crashed. The service was rolled back to version 2. To compare the two versions: skep diff web 2 3',
  ],
  [{ phase: 'ended', problem: { code: 'aborted', text: 'ann went back' } }, undefined, ''],
  [{ phase: 'ended' }, undefined, ''],
])('%j', (change, need, text) => {
  const rollout = { ...view, ...change };
  expect([needOf(rollout), rolloutText('web', rollout)]).toEqual([need, text]);
});

test('restart messages do not mention versions', () => {
  const { from: _from, to: _to, ...restart } = { ...view, kind: 'restart' };
  expect(rolloutText('web', restart)).toBe(
    'the restart is in progress: 1 of 3 instances replaced. To cancel it: skep cancel web',
  );
  expect(rolloutText('web', { ...restart, phase: 'ended', problem: crashed })).toBe(
    'the restart stopped because web/0 crashed: 1 of 3 instances replaced',
  );
});
