/** Tests the agenda's timing, ordering and deduplication. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { ProcessGuid, TaskGuid } from '../../model/ids.ts';
import { createAgenda } from './agenda.ts';
import type { DueKey } from './converge.ts';

const task = (guid: string): DueKey => ({ kind: 'task', guid: guid as TaskGuid });

test('returns entries only once they are due', () => {
  const agenda = createAgenda();
  expect(agenda.next).toBeUndefined();
  agenda.add({ at: 30, what: task('late') });
  agenda.add({ at: 10, what: { kind: 'index', guid: 'web' as ProcessGuid, index: 2 } });
  agenda.add({ at: 20, what: task('middle') });
  expect(agenda.next).toBe(10);
  expect(agenda.take(9)).toEqual([]);
  expect(agenda.take(20)).toEqual([{ kind: 'index', guid: 'web', index: 2 }, task('middle')]);
  expect(agenda.next).toBe(30);
});

test('ignores a duplicate entry, but adds the same key with a new time', () => {
  const agenda = createAgenda();
  for (const at of [10, 10, 20, 20]) agenda.add({ at, what: task('job') });
  expect(agenda.take(10)).toHaveLength(1);
  expect(agenda.take(20)).toHaveLength(1);
  agenda.add({ at: 20, what: task('job') });
  expect(agenda.take(20)).toHaveLength(1);
});

test('returns entries in time order, regardless of insertion order', () => {
  fc.assert(
    fc.property(fc.uniqueArray(fc.integer({ min: 0, max: 1_000 })), (times) => {
      const agenda = createAgenda();
      for (const at of times) agenda.add({ at, what: task(String(at)) });
      const taken = agenda.take(1_000).map(({ guid }) => Number(guid));
      expect(taken).toEqual(times.toSorted((a, b) => a - b));
    }),
  );
});
