import { expect, test } from 'vitest';
import { RunningWrites } from './running-writes.ts';

/** A write that the test completes manually. */
function gate(): { write: () => Promise<void>; end: (error?: Error) => void; begun: boolean } {
  const ends = Promise.withResolvers<void>();
  const it = {
    begun: false,
    write: (): Promise<void> => {
      it.begun = true;
      return ends.promise;
    },
    end: (error?: Error): void => (error === undefined ? ends.resolve() : ends.reject(error)),
  };
  return it;
}

const soon = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

test('at the limit, a new write waits for the oldest to finish', async () => {
  const writes = new RunningWrites(2);
  const [first, second, third] = [gate(), gate(), gate()];
  await writes.begin(first.write);
  await writes.begin(second.write);
  const begins = writes.begin(third.write);
  await soon();
  expect([first.begun, second.begun, third.begun]).toEqual([true, true, false]);
  first.end();
  await begins;
  expect(third.begun).toBe(true);
  second.end();
  third.end();
  await writes.end();
});

test('after a failure, starts no new write and throws once running writes finish', async () => {
  const writes = new RunningWrites(3);
  const [first, second, third] = [gate(), gate(), gate()];
  await writes.begin(first.write);
  await writes.begin(second.write);
  second.end(new Error('fenced'));
  await soon();
  const begins = writes.begin(third.write).catch((error: unknown) => error);
  expect(await Promise.race([begins, soon()])).toBeUndefined();
  first.end();
  expect(await begins).toEqual(new Error('fenced'));
  expect(third.begun).toBe(false);
  await writes.end();
});
