import { expect, test } from 'vitest';
import { listingOf } from '../../../../test/kit/volumes/listings.ts';
import { textHash } from '../../core/text-hash.ts';
import { Digests, type ReadOptions } from './copy-proof.ts';
import { NumberTable } from './number-table.ts';

const asLink = (line: string): string =>
  line.endsWith(' c/') ? `${line.replace(' f 9', ' l 4')}/etc` : line;
const entries = ['/ 1 5', 'a 2 5', 'b 2 5', 'c 3 5'];
const directory = listingOf(entries, { edit: asLink });
const changed = (from: string | RegExp, to: string) =>
  listingOf(entries, { edit: (line) => asLink(line).replace(from, to) });

function prove(listing = directory, before = new NumberTable(), more: Partial<ReadOptions> = {}, digest = 7) {
  const digests = new Digests(before);
  const options = { settledAt: 10_000, isLive: false, ...more };
  const unread = [...listing.values()].flatMap((one) => [...digests.unread(one, options)]);
  for (const { add } of unread) add(digest);
  const proof = digests.prove(listing);
  return {
    ...proof,
    memory: digests.memory(listing, options.settledAt),
    read: unread.map(({ path }) => path),
  };
}

test('the proof is stable across releases, because cells compare it', () => {
  expect(prove()).toMatchObject({ text: '4-395970140208900', fingerprint: '4-6598419096' });
});

test.each<[string, string | RegExp, string]>([
  ['a mode', '644,0:0 data', '700,0:0 data'],
  ['an owner', '644,0:0 a', '644,70:0 a'],
  ['the target of a link', '/etc', '/usr'],
  ['an mtime', '9 5.5', '9 6.5'],
  ['a hard link', /^1 2 (.* b\/)$/, '1 4 $1'],
])('the proof detects a change to %s', (_, from, to) => {
  expect(prove(changed(from, to)).text).not.toBe(prove().text);
});

test('the proof depends on content, but not on inodes, ctimes or order', () => {
  expect(prove(directory, undefined, {}, 8).text).not.toBe(prove().text);
  expect(prove(listingOf(['/ 4 7', 'c 9 7', 'b 8 7', 'a 8 7'], { edit: asLink })).text).toBe(prove().text);
});

test('returns no proof until every file has been read', () => {
  expect(prove(directory, undefined, { isLive: true, settledAt: 4_000 }).text).toBeUndefined();
});

test('rereads a file only if it may have changed', () => {
  const { memory, text } = prove();
  const mapped = new Set(['2']);
  expect(prove(directory, new NumberTable(memory.bytes), {}, 8)).toMatchObject({ text, read: [] });
  expect(prove(changed('8 5.5 f', '8 6.5 f'), memory).read).toEqual(['a', 'b']);
  expect(prove(directory, memory, { mapped }).read).toEqual(['a', 'b']);
  expect(prove(directory, prove(directory, memory, { mapped }).memory).read).toEqual(['a', 'b']);
  expect(prove(directory, prove(directory, undefined, { settledAt: 4_000 }).memory).read).toEqual(['a', 'b']);
  expect(prove(directory, new NumberTable(memory.bytes.subarray(0, 4_096))).read).toEqual(['a', 'b']);
});

test('wasThere detects a directory that was moved away and back', () => {
  const away = prove(changed(/^0 1/, '0 9'), prove().memory, { settledAt: 20_000 });
  const digests = new Digests(prove(directory, away.memory, { settledAt: 30_000 }).memory);
  expect([10_000, 20_000, 30_000].map((since) => digests.wasThere(since, '', '1'))).toEqual([
    false,
    false,
    true,
  ]);
});

test('a table keeps all its entries while it grows', () => {
  const table = new NumberTable();
  const keys = Array.from({ length: 50_000 }, (_, at) => textHash(`f ${at}`));
  for (const [at, key] of keys.entries()) table.set(key, at);
  const read = new NumberTable(table.bytes);
  expect(keys.findIndex((key, at) => read.get(key) !== at)).toBe(-1);
  expect(read.get(textHash('other'))).toBeUndefined();
});
