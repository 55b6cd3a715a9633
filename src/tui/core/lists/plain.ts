/**
 * Prints a list as sentences for people who use a screen reader: a line for each row, and later a line for each
 * change.
 */
import { type ViewColumn, viewColumns } from '../../../api/views/view-columns.ts';
import type { Scalar, ViewKind, ViewMessage, ViewRow } from '../../../api/views/view-shapes.ts';
import { grouped } from '../../../base/core/text.ts';
import { spanOf } from '../../../base/core/words.ts';
import { stateName } from '../../../model/display-state.ts';
import { formatValue } from '../columns-format.ts';

export type ViewRows = Extract<ViewMessage, { type: 'rows' }>;

/** Columns with this priority or higher are hidden by default and omitted here. */
const onDemand = 9;

/** `web/3: RUNNING, ready yes, cell host-01, for 3m`. Empty and unknown values are left out. */
export function rowLine(kind: ViewKind, { key, values }: ViewRow, now: number): string {
  const text = (id: string): string => String(values[id] ?? '');
  if (kind === 'events') {
    const where = text('cell') === '' ? '' : ` on ${text('cell')}`;
    return `${written(values['at'], 'age', now)} ago: ${text('type')} ${text('subject')}${where}: ${text('message')}`;
  }
  const [name, ...columns] = viewColumns[kind];
  const parts = columns.flatMap(({ priority, id, ...column }) => {
    const value = written(values[id], column.format, now);
    if (priority >= onDemand || value === '' || value === '-') return [];
    return column.format === 'state' ? value : `${labelOf({ priority, id, ...column })} ${value}`;
  });
  return `${text(name?.id ?? '') || key}: ${parts.join(', ')}`;
}

/** How many rows there are, how many pass the filter, and how many are in each state. */
export function totalsLine(
  kind: ViewKind,
  { total, matched, counts }: Pick<ViewRows, 'total' | 'matched' | 'counts'>,
): string {
  const states = Object.entries(counts)
    .filter(([name, count]) => name !== '' && count > 0)
    .map(([name, count]) => `${grouped(count)} ${stateName(name)}`);
  const all = matched === total ? grouped(total) : `${grouped(matched)} of ${grouped(total)}`;
  const what = kind === 'lrps' ? 'LRPs' : kind;
  return `${all} ${what}${states.length === 0 ? '' : `: ${states.join(', ')}`}`;
}

/**
 * Returns one line per added, removed or changed row, ignoring ages.
 * @param isWhole `after` is complete, so any row missing from it was removed
 */
export function changeLines(
  kind: ViewKind,
  before: ReadonlyMap<string, ViewRow>,
  after: ReadonlyMap<string, ViewRow>,
  now: number,
  isWhole: boolean,
): readonly string[] {
  const lines = [...after].flatMap(([key, row]) => {
    const old = before.get(key);
    if (old !== undefined) return changeLine(kind, old, row, now);
    return kind === 'events' ? rowLine(kind, row, now) : `new: ${rowLine(kind, row, now)}`;
  });
  if (!isWhole || kind === 'events') return lines;
  return [...lines, ...[...before.keys()].filter((key) => !after.has(key)).map((key) => `removed: ${key}`)];
}

function changeLine(kind: ViewKind, old: ViewRow, row: ViewRow, now: number): readonly string[] {
  if (old === row) return [];
  const parts = viewColumns[kind]
    .filter(({ format, priority }) => format !== 'age' && priority < onDemand)
    .flatMap((column) => {
      const [was, is] = [old, row].map(({ values }) => written(values[column.id], column.format, now));
      return was === is ? [] : `${labelOf(column)} ${is || 'none'}, was ${was || 'none'}`;
    });
  return parts.length === 0 ? [] : [`${row.key}: ${parts.join('; ')}`];
}

const written = (value: Scalar | undefined, format: ViewColumn['format'], now: number): string =>
  format === 'age' && typeof value === 'number'
    ? spanOf(now - value)
    : formatValue(value, format, { now, times: 'age' });

/** Ages are labelled `for`, as in `for 3m`. */
const labelOf = ({ title, format }: ViewColumn): string =>
  format === 'age' ? 'for' : title.toLowerCase().replace('%', ' percent');
