/**
 * Checks that every row of A.8 and every swarmkit scenario of B.1 in reference/scheduling-and-reliability.md is named
 * in a test title. The 37 simulations of A.7 are in core/auction-simulation.test.ts.
 */
import { expect, test } from 'vitest';
import { isTest, sources } from './sources.ts';

/** What each row of A.8 is about, and the files below src/scheduler whose tests carry its number. */
const rows: readonly (readonly [row: number, what: string, files: readonly string[]])[] = [
  [1, 'no cells', ['core/auction/auction.test.ts']],
  [2, 'a limit on starting containers', ['core/auction/auction.test.ts']],
  [3, 'the same for LRPs', ['core/auction/auction.test.ts']],
  [4, 'the same for tasks', ['core/auction/auction.test.ts']],
  [5, 'one cell has the root file system', ['core/auction/auction-rules.test.ts']],
  [6, 'volume drivers', ['core/auction/auction-rules.test.ts']],
  [7, 'placement tags', ['core/auction/auction-rules.test.ts']],
  [8, 'zone before cell', ['core/auction/auction.test.ts']],
  [9, 'then the emptier cell', ['core/auction/auction.test.ts']],
  // Skep's cells never hand work back. A failed start is a crash, and an instance that never starts is rescheduled.
  [10, 'the cell returns the LRP as failed', ['core/converge-lrp.test.ts']],
  [11, 'which resources are short', ['core/auction/auction.test.ts']],
  [12, 'a batch of everything', ['core/auction/auction.test.ts', 'core/auction/auction-rules.test.ts']],
  [13, 'order of work on one cell', ['core/auction/auction.test.ts']],
  [14, 'the largest task first', ['core/auction/auction.test.ts']],
  [15, 'a proxy of 4 MB beside 256', ['core/auction/auction-overhead.test.ts']],
  [16, 'the score: resources', ['core/auction/auction.test.ts']],
  [17, 'the score: starting containers', ['core/auction/auction.test.ts']],
  [18, 'the score: bin packing', ['core/auction/auction.test.ts']],
  [19, 'the score: instances of the same LRP', ['core/auction/auction.test.ts']],
  [20, 'which cells take part', ['core/auction/auction.test.ts', 'core/auction/usage.test.ts']],
  [21, 'a batch holds each piece once, and may be empty', ['core/auction/auction.test.ts']],
  [22, 'an error at commit fails nothing', ['brain.test.ts']],
];

const tests = sources('src/scheduler').filter(({ path }) => isTest(path));
const rowsOf = (text: string): number[] =>
  [...text.matchAll(/\[A\.8 (\d+(?:, \d+)*)\]/g)].flatMap(([, list = '']) => list.split(', ').map(Number));

test.each(rows)('row %i of A.8 is a named test: %s', (row, _what, files) => {
  const named = tests.filter(({ text }) => rowsOf(text).includes(row)).map(({ path }) => path);
  expect(named).toEqual(expect.arrayContaining(files.map((file) => `src/scheduler/${file}`)));
});

test('no test names a row that A.8 does not have', () => {
  const named = new Set(tests.flatMap(({ text }) => rowsOf(text)));
  expect([...named].toSorted((a, b) => a - b)).toEqual(rows.map(([row]) => row));
});

test.each(['HA: spreads 18', 'preference: az1', 'nested preferences: spreads 12', 'a faulty cell'])(
  'the swarmkit scenario "%s" is a named test',
  (name) => {
    expect(tests.some(({ text }) => text.includes(`[swarmkit] ${name}`))).toBe(true);
  },
);
