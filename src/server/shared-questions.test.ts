import { expect, test } from 'vitest';
import { sharedQuestions } from './shared-questions.ts';

test('coalesces calls made during a request into one follow-up', async () => {
  const ends: ((error?: Error) => void)[] = [];
  const ask = () =>
    new Promise<number>((resolve, reject) => {
      const count = ends.length + 1;
      ends.push((error) => (error === undefined ? resolve(count) : reject(error)));
    });
  const share = sharedQuestions<number>();
  const first = share('web', ask);
  const second = share('web', ask);
  const third = share('web', ask);
  const other = share('db', ask);
  expect(ends).toHaveLength(2);
  ends[0]?.(new Error('no answer'));
  await expect(first).rejects.toThrow('no answer');
  await expect.poll(() => ends.length).toBe(3);
  ends[1]?.();
  ends[2]?.();
  expect(await Promise.all([second, third, other])).toEqual([3, 3, 2]);
  const later = share('web', ask);
  ends[3]?.();
  expect(await later).toBe(4);
});
