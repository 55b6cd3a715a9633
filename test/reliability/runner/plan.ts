/** Pure functions that select and batch scenarios, and list the packages they need. */
import type { ListedRow } from '../definition.ts';
import type { Results } from './table.ts';

/** Selects scenarios by name or number, in list order. No arguments selects all scenarios. */
export function selectRows(rows: readonly ListedRow[], words: readonly string[]): ListedRow[] {
  const fits = ({ id, name }: ListedRow, word: string): boolean => word === name || word === String(id);
  const unknown = words.filter((word) => !rows.some((row) => fits(row, word)));
  if (unknown.length > 0)
    throw new Error(`there is no row ${unknown.join(', ')}. See them all: npm run reliability -- --list`);
  return rows.filter((row) => words.length === 0 || words.some((word) => fits(row, word)));
}

/** A failure is a result too: a second run must not hide it. */
export const withoutResult = (rows: readonly ListedRow[], results: Results, commit: string): ListedRow[] =>
  rows.filter(({ id }) => results.get(id)?.commit !== commit);

/** The first scenario, and those that share its hosts. */
export const nextBatch = (rows: readonly ListedRow[]): ListedRow[] =>
  rows.filter(({ testbed }, at) => at === 0 || (testbed.isShared === true && testbed === rows[0]?.testbed));

export const neededPackages = (rows: readonly ListedRow[]): string[] =>
  [...new Set(rows.flatMap(({ testbed, packages = [] }) => [...testbed.packages, ...packages]))].sort();
