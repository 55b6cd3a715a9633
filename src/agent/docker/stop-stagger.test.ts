import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { stopStagger } from './stop-stagger.ts';

const { signal } = new AbortController();

test.each([
  ['docker 20.10.24', 50, [50, 100, 150]],
  ['docker 20.10.24', 10_000, [10_000, 10_200, 10_400]],
  ['docker 20.10.27', 50, [50, 50, 50]],
  ['docker 26.1.5', 50, [50, 50, 50]],
])('stops finish at the expected times on %s when each takes %i ms', async (name, stopMs, expected) => {
  const clock = virtualClock();
  const [stagger, start] = [stopStagger(clock, () => name), clock.now()];

  const ends = expected.map(() =>
    stagger(() => clock.sleep(stopMs, signal), signal).then(() => clock.now() - start),
  );
  await clock.advance(20_000);
  expect(await Promise.all(ends)).toEqual(expected);
});

test('a failed stop is reported and does not block the next', async () => {
  const stagger = stopStagger(virtualClock(), () => 'docker 20.10.24');
  await expect(stagger(() => Promise.reject(new Error('no such container')), signal)).rejects.toThrow(
    'no such container',
  );
  await expect(stagger(() => Promise.resolve(), signal)).resolves.toBeUndefined();
});
