/** Filters and sorts locally built rows the same way the server does. Children stay under their parent. */

import type { Severity, ViewColumn } from '../../../api/views/view-columns.ts';
import { expressionOf } from '../../../base/core/expression.ts';
import { grouped } from '../../../base/core/text.ts';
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

/** Orders unhealthy rows first. Other rows compare equal, so a stable sort keeps their order. */
export const brokenFirst = (a: Pick<Row, 'severity'>, b: Pick<Row, 'severity'>): number =>
  (ranks[a.severity ?? 'ok'] ?? 2) - (ranks[b.severity ?? 'ok'] ?? 2);

export const isShut = ({ key, isLazy }: Row, turned: ReadonlySet<string>): boolean =>
  turned.has(key) !== (isLazy === true);

/**
 * Sorts and filters the rows. A filter keeps matching rows, their ancestors, and the descendants of a matching name.
 */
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

/** Returns the first match in a tree, for the cursor to move to. Otherwise the next key would act on its parent. */
export function firstFound({ rows, columns }: Content, filter: string): Row | undefined {
  if (filter === '' || rows.every(({ parent }) => parent === undefined)) return undefined;
  const matches = matcher(filter);
  return (
    rows.find(({ values }) => matches(String(values[columns[0]?.id ?? '']))) ??
    rows.find(({ resource }) => resource && matches(resource.name))
  );
}

/** Unknown values sort last. */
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

/** Returns a truncation notice row if the server has more rows than it sent. */
export function cutRows(facts: Facts, want: string, columns: readonly ViewColumn[], parent?: string): Row[] {
  const { rows = [], matched = 0 } = viewOf(facts, want) ?? {};
  const text = `the first ${rows.length} of ${grouped(matched)}`;
  const values = Object.fromEntries(columns.map(({ id }, at) => [id, at === 0 ? text : '']));
  return matched > rows.length ? [{ key: `${want} cut`, parent, values, severity: 'warn' }] : [];
}
