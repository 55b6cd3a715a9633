import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { rows } from '../list.ts';
import { Notes } from '../notes.ts';
import { neededPackages, nextBatch, selectRows, withoutResult } from './plan.ts';
import { hasPassed, report, summarize } from './result.ts';
import { readResults, withTable } from './table.ts';

const page = readFileSync(new URL('../../../docs/internals/test-results.md', import.meta.url), 'utf8');
const pick = (words: string) => selectRows(rows, words.split(' '));
const ids = (list: readonly { id: number }[]): number[] => list.map(({ id }) => id);

describe('row selection', () => {
  test('each name and number identifies exactly one row', () => {
    for (const row of rows) {
      expect(row.name).toMatch(/^[a-z][a-z\d-]+$/);
      expect(pick(`${row.name} ${row.id}`)).toEqual([row]);
    }
  });

  test('selects all rows by default and rejects unknown names', () => {
    expect(selectRows(rows, [])).toEqual(rows);
    expect(() => pick('1 999 leader')).toThrow(/no row 999, leader\..*--list/);
  });

  test('batches only rows that share a testbed', () => {
    expect(ids(nextBatch(pick('6 2 1 104')))).toEqual([1, 2]);
    expect(ids(nextBatch(pick('101 102')))).toEqual([101]);
  });

  test('resumes with the rows that have no result for this commit, without repeating failures', () => {
    const results = new Map([
      [1, { result: '1 s', budget: '', commit: 'new' }],
      [2, { result: '1 s', budget: '', commit: 'old' }],
      [3, { result: '**failed**', budget: '', commit: 'new' }],
    ]);
    expect(ids(withoutResult(pick('1 2 3 4'), results, 'new'))).toEqual([2, 4]);
  });

  test('requires only the packages of the selected rows and their testbeds', () => {
    expect(neededPackages(pick('44 104'))).toEqual(
      expect.arrayContaining(['etcd-client', 'strace', 'tcpdump']),
    );
    expect(neededPackages(pick('44 104'))).not.toContain('debootstrap');
  });
});

describe('a result', () => {
  const row = { id: 1, name: 'one', fault: 'a fault', outcome: 'nothing' };
  function played(isWhole = true) {
    const notes = new Notes();
    notes.say = () => undefined;
    notes.time('first start', 4_000, 10_000);
    notes.time('second start', 2_000, 3_000);
    notes.count('restarts', 1, 1);
    notes.holds('a | b is whole', isWhole, 'see /some/path');
    return { id: 1, seconds: 1, measurements: notes.measurements, failure: undefined };
  }

  test('shows the headline measurement closest to its budget, or else the number of checks', () => {
    const summary = summarize({ ...row, headline: /start$/ }, played());
    expect(summary).toEqual({ result: 'second start: 2.0 s', budget: '≤ 3 s' });
    expect(hasPassed(summary)).toBe(true);
    expect(summarize(row, played()).result).toBe('all 4 checks pass');
  });

  test('shows a failed check instead of the headline, with details only in the report', () => {
    expect(summarize({ ...row, headline: /start$/ }, played(false)).result).toBe(
      '**failed**: a \\| b is whole: no',
    );
    expect(report(row, played(false))).toContain('/some/path');
  });

  test('fails if the row aborted, checked nothing or has no headline measurement', () => {
    expect(hasPassed(summarize(row, { ...played(), failure: 'no host' }))).toBe(false);
    expect(hasPassed(summarize(row, { ...played(), measurements: [] }))).toBe(false);
    expect(hasPassed(summarize({ ...row, headline: /other/ }, played()))).toBe(false);
  });
});

describe('the table', () => {
  test('in the manual matches the row list (fix with npm run reliability -- --table)', () => {
    expect(page).toBe(withTable(page, rows, readResults(page)));
  });

  test('round-trips results and omits rows without a result', () => {
    const results = new Map([[2, { result: 'a \\| b: 1', budget: '0', commit: '0123abcd' }]]);
    expect(readResults(withTable(page, rows, results))).toEqual(results);
  });

  test('shows results that match the headlines of their rows', () => {
    const results = readResults(page);
    for (const { id, headline } of rows) {
      const recorded = results.get(id);
      if (headline && recorded && hasPassed(recorded)) expect(recorded.result).toMatch(headline);
    }
  });

  test('is required in the page', () => {
    expect(() => readResults('# Reliability\n')).toThrow('no table');
  });
});
