import { setImmediate } from 'node:timers/promises';
import { expect, test } from 'vitest';
import { allEnded } from './all-ended.ts';

test('rejects only after the other promises have settled', async () => {
  const order: string[] = [];
  const slow = setImmediate().then(() => order.push('slow'));
  await allEnded([Promise.reject(new Error('failed')), slow]).catch(({ message }: Error) =>
    order.push(message),
  );
  expect(order).toEqual(['slow', 'failed']);
});
