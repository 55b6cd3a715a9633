/**
 * A minimal view server for page tests, which answers queries synchronously from the test's rows. The real one, built
 * for 250,000 rows, is in src/server/views.
 */
import { stateSeverity, viewColumns } from '../../../src/api/views/view-columns.ts';
import type { ViewMessage, ViewQuery, ViewRow } from '../../../src/api/views/view-shapes.ts';

const names = new Intl.Collator('en', { numeric: true });

/** Answers a query. The filter is plain text. Scopes are ignored, so pass only the rows in scope. */
export function answerView(all: readonly ViewRow[], query: ViewQuery, seq = 1): ViewMessage {
  if (query.filter?.startsWith('(')) return { type: 'refused', seq, message: 'missing closing )' };
  const matching = matchingOf(all, query);
  const { anchor } = query;
  const anchorAt = anchor === undefined ? undefined : matching.findIndex(({ key }) => key === anchor.key);
  const { count } = query.window;
  const centred = anchor?.centre === true && anchorAt !== undefined && anchorAt >= 0;
  const start = centred ? Math.max(0, anchorAt - Math.floor(count / 2)) : query.window.start;
  return {
    type: 'rows',
    seq,
    revision: seq,
    stale: '',
    total: all.length,
    matched: matching.length,
    counts: countStates(all),
    start,
    ...(anchorAt === undefined ? {} : { anchorAt }),
    rows: matching.slice(start, start + count),
  };
}

/** Caches the last result per row array. Pages query after every key, and sorting thousands of rows is slow. */
const lastAsked = new WeakMap<
  readonly ViewRow[],
  { readonly for: string; readonly rows: readonly ViewRow[] }
>();

function matchingOf(all: readonly ViewRow[], query: ViewQuery): readonly ViewRow[] {
  const { kind, filter, faults, sort } = query;
  const wanted = JSON.stringify([kind, filter, faults, sort]);
  const last = lastAsked.get(all);
  if (last?.for === wanted) return last.rows;
  const rows = sorted(
    all.filter((row) => passes(row, query)),
    query,
  );
  lastAsked.set(all, { for: wanted, rows });
  return rows;
}

function passes(row: ViewRow, { kind, filter = '', faults }: ViewQuery): boolean {
  const severity = stateSeverity[kind][String(row.values['state'] ?? '')];
  if (faults && severity !== 'warn' && severity !== 'bad') return false;
  return filter === '' || Object.values(row.values).some((value) => String(value).includes(filter));
}

function sorted(rows: readonly ViewRow[], { kind, sort }: ViewQuery): readonly ViewRow[] {
  const column = sort?.column ?? viewColumns[kind][0]?.id ?? '';
  const rank = ({ values }: ViewRow): number => {
    const severity = String(values['health'] ?? stateSeverity[kind][String(values['state'] ?? '')]);
    return severity === 'bad' ? 0 : severity === 'warn' ? 1 : 2;
  };
  const way = (sort?.descending ?? kind === 'events') ? -1 : 1;
  return [...rows].sort((a, b) => {
    const [x, y] =
      column === 'health' ? [rank(a), rank(b)] : [a.values[column] ?? '', b.values[column] ?? ''];
    const order =
      typeof x === 'number' && typeof y === 'number' ? x - y : names.compare(String(x), String(y));
    return order === 0 ? names.compare(a.key, b.key) : order * way;
  });
}

function countStates(rows: readonly ViewRow[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const { values } of rows) {
    const state = String(values['state'] ?? '');
    counts[state] = (counts[state] ?? 0) + 1;
  }
  return counts;
}
