import { expect, test } from 'vitest';
import { newestOnly } from './newest-only.ts';

test('queues only the newest message while a send is in flight', async () => {
  const sent: string[] = [];
  const ways: (() => void)[] = [];
  const pass = newestOnly((text) => {
    sent.push(text);
    return new Promise((resolve) => ways.push(resolve));
  });
  for (const text of ['1', '2', '3']) pass(text);
  expect(sent).toEqual(['1']);
  ways.shift()?.();
  await Promise.resolve();
  expect(sent).toEqual(['1', '3']);
});

test('drops queued messages when a send fails', async () => {
  const sent: string[] = [];
  const pass = newestOnly(async (text) => {
    sent.push(text);
    if (sent.length === 1) throw new Error('ended');
  });
  pass('1');
  pass('2');
  await new Promise((resolve) => setImmediate(resolve));
  pass('3');
  expect(sent).toEqual(['1', '3']);
});
