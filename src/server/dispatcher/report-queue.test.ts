import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { ReportQueue } from './report-queue.ts';

test('runs reports in order, two at a time, and passes each its wait time', async () => {
  const clock = virtualClock();
  const queue = new ReportQueue(clock, 2);
  const begun: string[] = [];
  const add = (name: string, ms: number): void =>
    queue.add((waitedMs) => {
      begun.push(`${name} ${waitedMs}`);
      return clock.sleep(ms, new AbortController().signal);
    });
  add('long', 1_000);
  for (const name of ['a', 'b', 'c']) add(name, 100);
  await clock.advance(150);
  add('d', 100);
  expect(begun).toEqual(['long 0', 'a 0', 'b 100']);
  await clock.advance(1_000);
  add('e', 100);
  add('f', 100);
  expect(begun.slice(3)).toEqual(['c 200', 'd 150', 'e 0', 'f 0']);
});
