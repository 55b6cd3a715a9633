import { expect, test } from 'vitest';
import { keptMax } from '../../../model/image-data.ts';
import { dueForDeletion, inheritance, keptOf, type NotedVolume, replacedBy } from './image-volumes.ts';

const day = 86_400_000;
const user = { kind: 'lrp', guid: 'db', index: 0, definition: 'e/1' } as const;
const note = (name: string, change: Partial<NotedVolume> = {}): NotedVolume => ({
  ...user,
  name,
  source: `/engine/${name}`,
  target: '/data',
  instanceGuid: `i-${name}`,
  sets: [],
  leftAt: 1,
  ...change,
});
const names = (notes: readonly NotedVolume[]) => notes.map(({ name }) => name);
const joins = { volumeId: 'v', setId: 's1', below: 'data' };

test.each<[string, NotedVolume[], Partial<Parameters<typeof inheritance>[1]>, string[]]>([
  [
    'the newest anonymous volume for each path',
    [note('b', { leftAt: 2 }), note('a'), note('c', { target: '/c' })],
    {},
    ['b', 'c'],
  ],
  [
    'no volumes while the previous container is running',
    [note('a'), note('b', { leftAt: undefined })],
    {},
    [],
  ],
  ['no volumes from other instances', [note('a', { index: 1 }), note('b', { kind: 'task' })], {}, []],
  ['no volumes after an update', [note('a')], { definition: 'e/2' }, []],
  [
    'its own volumes after a failed update',
    [note('a'), note('b', { definition: 'e/2', leftAt: 2 })],
    {},
    ['a'],
  ],
  ['no volumes after the instance ran elsewhere', [note('a')], { hasRunElsewhere: true }, []],
  ['no volumes that were converted to named ones', [note('a', { fate: 'taken' })], {}, []],
  [
    'a volume being merged into a named one, even after an update',
    [note('a', { joins })],
    { definition: 'e/2', sets: ['s1'] },
    ['a'],
  ],
  ['no volume being merged into data from before a restore', [note('a', { joins })], { sets: ['s2'] }, []],
])('a new container gets %s', (_, notes, change, expected) => {
  const heir = { ...user, instanceGuid: 'new', sets: [], hasRunElsewhere: false, ...change };
  expect(names(inheritance(notes, heir))).toEqual(expected);
});

test('a running container supersedes only the data left by the same instance and definition', () => {
  const all = [note('a'), note('b', { definition: 'e/2' }), note('c', { index: 1 }), note('d', { joins })];
  expect(names(replacedBy(note('new', { leftAt: undefined }), all))).toEqual(['a']);
  expect(replacedBy(note('ended'), all)).toEqual([]);
});

test('retains data until its listed expiry, unless it is empty or has moved into a volume', () => {
  const all = [
    note('a'),
    note('empty', { bytes: 0 }),
    note('in', { fate: 'joined' }),
    note('runs', { leftAt: undefined }),
  ];
  expect(keptOf(all)).toMatchObject([{ id: 'a', of: 'db/0', path: '/data', until: 7 * day + 1 }]);
  expect(names(dueForDeletion(all, 7 * day))).toEqual(['empty', 'in']);
  expect(names(dueForDeletion(all, 7 * day + 1))).toEqual(['a', 'empty', 'in']);
});

test('over the limit, deletes task data first, then the smallest', () => {
  const many = Array.from({ length: keptMax }, (_, at) => note(`n${at}`, { bytes: 10 + at }));
  const all = [note('task', { kind: 'task', bytes: 1e9 }), note('unmeasured'), ...many];
  expect(names(dueForDeletion(all, 2))).toEqual(['n0', 'task']);
});
