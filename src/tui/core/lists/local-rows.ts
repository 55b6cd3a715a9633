/** Filters and sorts rows that the UI has made, as the server does with its own. A row stays below its parent. */

import type { Severity, ViewColumn } from '../../../api/views/view-columns.ts';
import { expressionOf } from '../../../base/core/expression.ts';
import { grouped } from '../columns-format.ts';
import { type Facts, viewOf } from '../facts.ts';
import type { Row } from '../page.ts';
import type { Sort } from '../table.ts';
import type { Content } from './list-spec.ts';

interface Choice {
  readonly filter: string;
  readonly faults: boolean;
  readonly sort?: Sort | undefined;
  readonly turned: ReadonlySet<string>;
}

const ranks: Readonly<Partial<Record<Severity, number>>> = { bad: 0, warn: 1 };

/** For a stable sort. */
export const brokenFirst = (a: Pick<Row, 'severity'>, b: Pick<Row, 'severity'>): number =>
  (ranks[a.severity ?? 'ok'] ?? 2) - (ranks[b.severity ?? 'ok'] ?? 2);

export const isShut = ({ key, isLazy }: Row, turned: ReadonlySet<string>): boolean =>
  turned.has(key) !== (isLazy === true);

/** A filter shows the rows that it finds, their parents, and what is below a name that it finds. */
export function arrange(
  { rows, columns }: Content,
  { filter, faults, sort, turned }: Choice,
): readonly Row[] {
  const children = Map.groupBy(sort ? rows.toSorted(bySort(sort)) : rows, ({ parent }) => parent);
  const isInverse = filter.startsWith('!');
  const pattern = isInverse ? filter.slice(1) : filter;
  const matches = matcher(pattern);
  const isFound = ({ values, resource }: Row): boolean =>
    pattern !== '' &&
    [resource?.name, ...columns.map(({ id }) => values[id])].some((value) => matches(String(value ?? '')));
  const name = columns[0]?.id ?? '';
  const below = (parent: string | undefined, indent: string, isAbove: boolean): Row[] =>
    (children.get(parent) ?? []).flatMap((row) => {
      const isHit = isAbove || isFound(row);
      const own = below(
        row.key,
        `${indent}  `,
        isAbove || (pattern !== '' && matches(String(row.values[name]))),
      );
      const passes = (pattern === '' || isHit !== isInverse) && (!faults || (row.severity ?? 'ok') in ranks);
      if (!passes && own.length === 0) return [];
      const isFolded = isShut(row, turned) && pattern === '';
      if (indent === '' && !isFolded) return [row, ...own];
      const text = `${indent}${row.values[name]}${isFolded ? ` (+${own.length || ''})` : ''}`;
      return [{ ...row, values: { ...row.values, [name]: text } }, ...(isFolded ? [] : own)];
    });
  const arranged = below(undefined, '', false);
  return children.size > 1 ? withGuides(arranged) : arranged;
}

/** Adds tree lines to rows that are in display order. */
function withGuides(rows: readonly Row[]): Row[] {
  const lastChildren = new Map(rows.map((row) => [row.parent, row]));
  const trunks = new Map<string, string>();

  return rows.map((row) => {
    if (row.parent === undefined) return row;
    const trunk = trunks.get(row.parent) ?? '';
    const isLast = lastChildren.get(row.parent) === row;
    trunks.set(row.key, trunk + (isLast ? '  ' : '│ '));
    return { ...row, guide: trunk + (isLast ? '└' : '├') };
  });
}

/** In a tree the cursor goes to the name that a filter finds. Otherwise the next key would act on its parent. */
export function firstFound({ rows, columns }: Content, filter: string): Row | undefined {
  if (filter === '' || rows.every(({ parent }) => parent === undefined)) return undefined;
  const matches = matcher(filter);
  return (
    rows.find(({ values }) => matches(String(values[columns[0]?.id ?? '']))) ??
    rows.find(({ resource }) => resource && matches(resource.name))
  );
}

/** What is not known comes last. */
const bySort =
  ({ column, descending }: Sort) =>
  (a: Row, b: Row): number => {
    const [x, y] = [a, b].map(
      ({ order, values }) => (order && column in order ? order[column] : values[column]) ?? '',
    );
    if (x === '' || y === '') return Number(x === '') - Number(y === '');
    const rank =
      typeof x === 'number' && typeof y === 'number'
        ? x - y
        : String(x).localeCompare(String(y), 'en', { numeric: true });
    return descending ? -rank : rank;
  };

function matcher(source: string): (text: string) => boolean {
  const wanted = source.toLowerCase();
  const literal = (text: string): boolean => text.toLowerCase().includes(wanted);
  if (!/[\\^$.*+?()[\]{}|]/.test(source)) return literal;
  // An expression that could hang, or one that is only half typed, is searched as plain text.
  const { isLiteral, test } = expressionOf(source, undefined, true);
  return isLiteral ? literal : test;
}

/** A last row that says so, if the server has more rows than it has sent. */
export function cutRows(facts: Facts, want: string, columns: readonly ViewColumn[], parent?: string): Row[] {
  const { rows = [], matched = 0 } = viewOf(facts, want) ?? {};
  const text = `the first ${rows.length} of ${grouped(matched)}`;
  const values = Object.fromEntries(columns.map(({ id }, at) => [id, at === 0 ? text : '']));
  return matched > rows.length ? [{ key: `${want} cut`, parent, values, severity: 'warn' }] : [];
}
