import { expect, test } from 'vitest';
import { explainRefusal } from './why-instance.ts';

test('suggests the smallest change that would allow placement', () => {
  const refusal = { message: 'insufficient resources: memory', cells: 1, counts: { memory: 1 } };
  const told = explainRefusal({ ...refusal, change: 'free 5 MiB memory on a' });
  expect(told.hint).toBe(
    'free 5 MiB memory on a; the instance will be scheduled as soon as there is capacity',
  );
  expect(explainRefusal(refusal).hint).toMatch(
    /^request fewer resources, stop another workload, or add a host;/,
  );
});
