/**
 * A long call fails within seconds if the server hangs. If the server is responsive, the CLI waits and reports
 * progress.
 */

import { expect, test } from 'vitest';
import { fakeClient } from '../../../test/kit/fake-client.ts';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { whileServerResponds } from './feeds.ts';

const never = new Promise<never>(() => undefined);

function fixture(version: () => unknown) {
  const clock = virtualClock();
  const notes: string[] = [];
  const answers: Record<string, () => unknown> = { version, saveBackup: () => never };
  const client = fakeClient({ clock, address: 'h1:7400', answer: (route) => answers[route]?.() });
  const signal = new AbortController().signal;
  return { clock, notes, client, signal, io: { clock }, note: (line: string) => void notes.push(line) };
}

test("reports a hung server long before the call's deadline", async () => {
  const s = fixture(() => never);
  const saved = whileServerResponds(s, 'Saving', (limits) =>
    s.client.call('saveBackup', {}, { ...limits, deadlineMs: 600_000 }),
  );
  const outcome = expect(saved).rejects.toThrow('h1:7400 did not answer');
  await s.clock.advance(20_000);
  await outcome;
  expect(s.notes).toEqual([]);
  expect(s.clock.pendingTimers).toBe(0);
});

test('waits for a responsive server and prints the elapsed time', async () => {
  const s = fixture(() => ({ version: '1', api: 1, server: 'h1' }));
  const saved = whileServerResponds(s, 'Saving', async ({ signal }) => {
    await s.clock.sleep(12_000, signal);
    return 'done';
  });
  await s.clock.advance(12_000);
  expect(await saved).toBe('done');
  expect(s.notes).toEqual(['Saving: 5s so far.', 'Saving: 10s so far.']);
  expect(s.clock.pendingTimers).toBe(0);
});

test.each([
  [15_000, 'done'],
  [60_000, 'h1:7400 has stopped responding'],
])('after the client switches servers, work that takes %i ms ends with "%s"', async (ms, outcome) => {
  const s = fixture(() => {
    Object.defineProperty(s.client, 'address', { value: 'h2:7400' });
    return { version: '1', api: 1, server: 'h2' };
  });
  const saved = whileServerResponds(s, 'Saving', ({ signal }) => s.clock.sleep(ms, signal)).then(
    () => 'done',
    messageOf,
  );

  await s.clock.advance(60_000);
  expect(await saved).toBe(outcome);
});
