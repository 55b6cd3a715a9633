import { expect, test } from 'vitest';
import { listingOf, tryListing } from '../../../../test/kit/volumes/listings.ts';
import {
  type Changes,
  changesBetween,
  heldSince,
  hidesChanges,
  mappedInodes,
  newestMtimeIn,
  withoutChanges,
} from './changes.ts';
import { filesOf } from './listing.ts';

const first = ['/ 1 1', 'a/ 2 1', 'a/f 3 1', 'a/g 4 1', 'b/ 5 1', 'b/f 6 1', 'top 7 1'];
const before = listingOf(first);
const held = { listing: before, since: 50_000 };
const edited = (edits: Record<string, string>): string[] =>
  first.flatMap((entry) => (edits[entry.split(' ')[0] ?? ''] ?? entry).split(', ').filter(Boolean));

const described = ({ files, busy, gone }: Changes) => ({
  files: [...files.values()]
    .flatMap((directory) => Array.from(filesOf(directory), ({ path }) => path))
    .sort(),
  busy,
  gone,
});

test.each<[string, Record<string, string>, object]>([
  ['nothing', {}, {}],
  ['a write', { 'a/f': 'a/f 3 60' }, { files: ['a/f'] }],
  ['a removal', { 'a/': 'a/ 2 60', 'a/f': '' }, { busy: ['a'], gone: ['a/f'] }],
  ['a rename', { 'a/': 'a/ 2 60', 'a/f': 'a/h 3 60' }, { files: ['a/h'], busy: ['a'], gone: ['a/f'] }],
  [
    'a directory replaced by a file',
    { 'b/': 'b 5 60', 'b/f': '' },
    { files: ['b'], busy: [''], gone: ['b'] },
  ],
  ['a file replaced by a directory', { top: 'top/ 7 60' }, { busy: ['', 'top'], gone: ['top'] }],
])('an incremental listing detects %s', (_, edits, changes) => {
  const listing = listingOf(edited(edits), { before, since: 50 });
  expect(described(changesBetween(held, listing))).toEqual({ files: [], busy: [], gone: [], ...changes });
  const whole = listingOf(edited(edits));
  expect(described(changesBetween({ listing: whole, since: Infinity }, listing)).files).toEqual([]);
});

test('reuses unchanged directories from the previous listing', () => {
  const entries = edited({ 'a/f': 'a/f 3 60' });
  for (const since of [0, 50]) {
    const listing = listingOf(entries, { before, since });
    expect(['', 'a', 'b'].map((path) => listing.get(path) === before.get(path))).toEqual([true, false, true]);
  }
});

test('files in a renamed directory require a full listing and are treated as changed', () => {
  const swapped = ['/ 1 60', 'a/ 5 60', 'a/f 6 1', 'b/ 2 60', 'b/f 3 1', 'b/g 4 1', 'top 7 1'];
  expect(tryListing(swapped, { before, since: 50 })).toBeUndefined();
  expect(described(changesBetween(held, listingOf(swapped, { before }))).files).toEqual([
    'a/f',
    'b/f',
    'b/g',
  ]);
});

test('treats a file mapped for writing as changed', () => {
  const mapped = new Set(['4']);
  const listing = listingOf(first, { before, since: 50, mapped });
  expect(described(changesBetween(held, listing, mapped)).files).toEqual(['a/g']);
});

test('includes the other hard links of a file in a new directory', () => {
  const listing = listingOf([...first, 'c/ 8 60', 'c/link 3 1']);
  const old = { ...held, listing: new Map([...listing].filter(([path]) => path !== 'c')) };
  expect(described(changesBetween(old, listing)).files).toEqual(['a/f', 'c/link']);
});

test('a file skipped by one pass is sent or deleted by the next', () => {
  const listing = listingOf(edited({ 'a/f': 'a/f 3 60' }));
  const next = { listing: withoutChanges(listing, changesBetween(held, listing), () => true), since: 70_000 };
  expect(described(changesBetween(next, listing)).files).toEqual(['a/f']);
  expect(changesBetween(next, listingOf(edited({ 'a/f': '' }))).gone).toEqual(['a/f']);
});

test.each([
  ['b', ['b/f']],
  ['', ['a/f', 'a/g', 'b/f', 'top']],
])(
  'the first pass compares old files by content under a directory that is new at its path: "%s"',
  (other, files) => {
    const earlier = heldSince(50_000, before, (path) => path !== other);
    expect(described(changesBetween(earlier, before)).files).toEqual(files);
  },
);

test.each([
  [['/ 1 55', 'log 2 55 55', 'base/ 3 1', 'base/1/ 4 55', 'base/1/table 5 55 55'], false],
  [['/ 1 1', 'conf 2 55 1'], true],
  [['/ 1 1', 'mapped 2 52 52'], true],
  [['/ 1 55', 'current/ 2 55'], true],
  [['/ 1 1', 'a/ 2 55', 'a/b/ 3 55 1'], true],
])('sizes and mtimes may hide one of the changes %j: %s', (entries, mayHide) => {
  const newest = Math.max(...Array.from(listingOf(['/ 1 99 99', 'mapped 2 52 52']).values(), newestMtimeIn));
  expect(hidesChanges(listingOf(entries), 50_000, newest)).toBe(mayHide);
});

test('mappedInodes returns only shared, writable file mappings', () => {
  const maps = [
    'rw-s 00000000 fe:00 11 /data/a',
    'r--s 00000000 fe:00 12 /data/b',
    'rw-p 00000000 fe:00 13 /bin/sh',
    'rw-s 00000000 00:00 0 ',
  ];
  expect(mappedInodes(maps.map((line) => `7f00-7f01 ${line}\n`).join(''))).toEqual(['11']);
});
