/**
 * Pure functions for the table in docs/internals/test-results.md. It is the only record of results, so an interrupted
 * run resumes from it.
 */
import type { RowDescription } from '../definition.ts';
import type { Summary } from './result.ts';

export interface Recorded extends Summary {
  readonly commit: string;
}

/** Keyed by scenario number. */
export type Results = ReadonlyMap<number, Recorded>;

const head =
  '| Scenario | Conditions | Expected behaviour | Result | Threshold | Commit |\n|---|---|---|---|---:|---|\n';
const none = '–';

function split(page: string): { before: string; lines: string[]; after: string } {
  const [before = '', rest] = page.split(head);
  if (rest === undefined) throw new Error(`the page has no table of results. Add its head again:\n${head}`);
  const [table = ''] = /^(\|.*\n)*/.exec(rest) ?? [];
  return { before, lines: table.split('\n').slice(0, -1), after: rest.slice(table.length) };
}

export function readResults(page: string): Results {
  const results = new Map<number, Recorded>();
  for (const line of split(page).lines) {
    const [row = '', , , result = none, budget = none, commit = none] = line.slice(2, -2).split(' | ');
    if (result !== none) results.set(Number.parseInt(row, 10), { result, budget, commit });
  }
  return results;
}

export function withTable(page: string, rows: readonly RowDescription[], results: Results): string {
  const { before, after } = split(page);
  const lines = rows
    .toSorted((a, b) => a.id - b.id)
    .map(({ id, name, fault, outcome }) => {
      const { result = none, budget = none, commit = none } = results.get(id) ?? {};
      return `| ${id} \`${name}\` | ${fault} | ${outcome} | ${result} | ${budget} | ${commit} |\n`;
    });
  return before + head + lines.join('') + after;
}
