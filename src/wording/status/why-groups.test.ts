import { expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import { atText } from '../../api/moments.ts';
import { whyGroups } from './why-groups.ts';

const instance = (index: number, summary: string, change?: string) => ({
  actual: buildActual({
    index,
    placementError: { message: '', cells: 1, counts: {}, ...(change && { change }) },
  }),
  summary,
  hint: change ?? `skep logs web/${index} --previous`,
});

test('groups instances with the same explanation and lists their indexes', () => {
  const full = 'could not be placed for 2 s: no cell has enough memory';
  const crashed = (index: number) => instance(index, 'crashed twice');
  const groups = whyGroups([
    instance(12, full),
    instance(3, full),
    instance(4, full),
    crashed(1),
    instance(5, full),
    crashed(11),
    instance(0, full, 'add a cell'),
  ]);
  expect(groups.map(({ name, count, first }) => [name, count, first.summary])).toEqual([
    ['web/3-5,12', 4, full],
    ['web/1,11', 2, 'crashed twice'],
    ['web/0', 1, full],
  ]);
});

test('does not group a suspect instance with an ordinary one', () => {
  const summary = 'has run on a for 5 s';
  const suspect = { actual: buildActual({ index: 1, presence: 'SUSPECT' }), summary };
  expect(whyGroups([instance(0, summary), suspect]).map(({ name }) => name)).toEqual(['web/0', 'web/1']);
});

test('groups explanations whose timestamps are close', () => {
  const next = (seconds: number): string => `crashed 3 times; next try ${atText(seconds * 1_000)}`;
  const groups = whyGroups([instance(0, next(300)), instance(1, next(301)), instance(2, next(900))]);
  expect(groups.map(({ name, first }) => [name, first.summary])).toEqual([
    ['web/0-1', next(300)],
    ['web/2', next(900)],
  ]);
});
