/**
 * Parses the filter typed after `/`. All terms separated by ` & ` must match:
 *
 * - `text`: any text column matches this regular expression, ignoring case
 * - `!text`: no text column matches
 * - `-f text`: any text column contains these letters in order (fuzzy match)
 * - `-l k=v,k!=v,k`: a label is equal, is not equal (or absent), or is present
 * - `-l k in (a,b)`: a label is one of these; `notin` means none of these (or absent)
 * - `column:text`: this column matches; `column:=text` is equal; `column:!text` does not match
 * - `column:>3`: compares with > >= < <= =; sizes such as 512m or 2g, ages such as 90s, 10m, 2h, 3d, 1w
 *
 * A column is named by its ID, its title or a prefix of either. The server runs filters, and the terminal parses them
 * only to report errors early. Each passes its own regex engine as `compile`.
 */

import { listColumns, metricColumns, type ViewColumn, viewColumns } from '../../../api/views/view-columns.ts';
import type { Scalar, ViewKind } from '../../../api/views/view-shapes.ts';
import { didYouMean } from '../../../base/core/words.ts';
import { stateName } from '../../../model/display-state.ts';
import { type ColumnTest, parseColumnTest } from './view-column-test.ts';

/** The data that a filter looks at. */
export interface FilterRow {
  readonly values: Readonly<Record<string, Scalar>>;
  readonly labels: Readonly<Record<string, string>>;
}

export interface ViewFilter {
  /** Whether the filter matches every row. */
  readonly isEmpty: boolean;
  /** Whether a row's result can change with time alone. */
  readonly usesTime: boolean;
  /** Whether a row's result depends on its CPU or memory usage. */
  readonly usesFigures: boolean;
  /** @param now in ms since 1970, for ages */
  matches(row: FilterRow, now: number): boolean;
}

/** Describes an invalid filter. */
export interface FilterRefusal {
  readonly message: string;
  readonly hint: string;
}

/** Compiles a case-insensitive regular expression. Throws a descriptive error if it is invalid. */
export type CompileRegex = (source: string) => (text: string) => boolean;

type Test = (row: FilterRow, now: number) => boolean;
interface Term {
  readonly test: Test;
  readonly usesTime?: boolean;
  readonly usesFigures?: boolean;
}

const termsMax = 16;
const grammarHint = 'text, !text, -f fuzzy, -l label=value, column:text, column:>3; combine terms with " & "';

/** Internal error used to abort parsing. */
class Refused extends Error {}

export function parseFilter(
  kind: ViewKind,
  text: string,
  compile: CompileRegex,
):
  | { readonly ok: true; readonly filter: ViewFilter }
  | { readonly ok: false; readonly refusal: FilterRefusal } {
  const parts = text.trim() === '' ? [] : text.split(' & ');
  if (parts.length > termsMax)
    return refused(`the filter has ${parts.length} terms, but the maximum is ${termsMax}`);
  const terms: Term[] = [];
  let at = 1;
  for (const part of parts) {
    const begins = at + part.length - part.trimStart().length;
    at += part.length + 3;
    try {
      terms.push(parseTerm(kind, part.trim(), compile));
    } catch (error) {
      if (!(error instanceof Refused)) throw error;
      return refused(`"${part.trim()}" at character ${begins} of the filter: ${error.message}`);
    }
  }
  return {
    ok: true,
    filter: {
      isEmpty: terms.length === 0,
      usesTime: terms.some((term) => term.usesTime === true),
      usesFigures: terms.some((term) => term.usesFigures === true),
      matches: (row, now) => terms.every((term) => term.test(row, now)),
    },
  };
}

const refused = (message: string) => ({ ok: false, refusal: { message, hint: grammarHint } }) as const;

function parseTerm(kind: ViewKind, term: string, compile: CompileRegex): Term {
  if (term === '') throw new Refused('empty term next to "&"');
  if (/^-f(\s|$)/.test(term)) return { test: fuzzyTest(kind, term.slice(2).trim()) };
  if (/^-l(\s|$)/.test(term)) return { test: labelTest(kind, term.slice(2).trim()) };
  if (term.startsWith('!')) {
    const test = textTest(kind, regex(term.slice(1).trim(), compile));
    return { test: (row) => !test(row) };
  }
  const named = /^([a-zA-Z%-]+):(.*)$/s.exec(term);
  const column = named && columnNamed(kind, named[1] ?? '');
  if (named && column) return columnTerm(column, (named[2] ?? '').trim(), compile);
  if (named && /^\s*[<>=]/.test(named[2] ?? '')) throw new Refused(unknownColumn(kind, named[1] ?? ''));
  return { test: textTest(kind, regex(term, compile)) };
}

function unknownColumn(kind: ViewKind, name: string): string {
  const ids = viewColumns[kind].map(({ title }) => title.toLowerCase());
  return `unknown column "${name}" (${didYouMean(name, ids) ?? `columns: ${ids.join(', ')}`})`;
}

/** The column with this id or title, or the first one that begins with it. */
export function columnNamed(kind: ViewKind, name: string): ViewColumn | undefined {
  const wanted = name.toLowerCase();
  const columns = viewColumns[kind];
  const names = ({ id, title }: ViewColumn): string[] => [id.toLowerCase(), title.toLowerCase()];
  return (
    columns.find((column) => names(column).includes(wanted)) ??
    columns.find((column) => names(column).some((each) => each.startsWith(wanted))) ??
    listColumns[kind].find(({ title }) => title.toLowerCase() === wanted)
  );
}

function regex(source: string, compile: CompileRegex): (text: string) => boolean {
  if (source === '') throw new Refused('missing search text');
  // Use a substring search for literal text, which is much faster.
  if (!/[\\^$.*+?()[\]{}|]/.test(source)) {
    const wanted = source.toLowerCase();
    return (text) => text.toLowerCase().includes(wanted);
  }
  try {
    return compile(source);
  } catch (error) {
    throw new Refused(error instanceof Error ? error.message : String(error));
  }
}

/** The columns that are searched: text and states, without those that are shown only on request. */
function textColumns(kind: ViewKind): string[] {
  return viewColumns[kind]
    .filter(({ format, priority }) => (format === 'text' || format === 'state') && priority < 9)
    .map(({ id }) => id);
}

function textTest(kind: ViewKind, matches: (text: string) => boolean): (row: FilterRow) => boolean {
  const ids = textColumns(kind);
  return ({ values }) =>
    ids.some((id) => {
      const value = values[id];
      if (typeof value !== 'string' || value === '') return false;
      return matches(value) || (id === 'state' && matches(stateName(value)));
    });
}

function fuzzyTest(kind: ViewKind, wanted: string): Test {
  if (wanted === '') throw new Refused('missing search text: use -f text');
  const letters = wanted
    .toLowerCase()
    .split('')
    .filter((letter) => letter !== ' ');
  return textTest(kind, (text) => {
    const searched = text.toLowerCase();
    let from = 0;
    return letters.every((letter) => {
      from = searched.indexOf(letter, from) + 1;
      return from > 0;
    });
  });
}

function labelTest(kind: ViewKind, selector: string): Test {
  if (kind === 'events') throw new Refused('events have no labels');
  // A comma in brackets separates values, not labels.
  const wanted = selector.split(/,(?![^(]*\))/).map((each) => each.trim());
  if (wanted.includes('')) throw new Refused('missing label: use -l name=value,name!=value,name');
  const tests = wanted.map((each): ((labels: FilterRow['labels']) => boolean) => {
    const set = /^(\S+)\s+(in|notin)\b(.*)$/i.exec(each);
    if (set !== null) return setTest(set[1] ?? '', set[2]?.toLowerCase() === 'in', (set[3] ?? '').trim());
    const [, name = '', operator, value] = /^([^=!]+)(!=|==|=)?\s*(.*)$/s.exec(each) ?? [];
    if (name === '' || (operator === undefined && /\s/.test(name)))
      throw new Refused(`invalid label "${each}": expected name=value, name!=value or name`);
    const own = (labels: FilterRow['labels']): string | undefined => labelOf(labels, name.trim());
    if (operator === undefined) return (labels) => own(labels) !== undefined;
    if (operator === '!=') return (labels) => own(labels) !== value;
    return (labels) => own(labels) === value;
  });
  return ({ labels }) => tests.every((test) => test(labels));
}

/** Uses `hasOwn` because a label could be named `constructor`. */
const labelOf = (labels: FilterRow['labels'], name: string): string | undefined =>
  Object.hasOwn(labels, name) ? labels[name] : undefined;

/** @param list `(a,b)` */
function setTest(name: string, isIn: boolean, list: string): (labels: FilterRow['labels']) => boolean {
  const values = /^\((.*)\)$/
    .exec(list)?.[1]
    ?.split(',')
    .map((value) => value.trim());
  if (values === undefined) throw new Refused(`put the values in parentheses: -l ${name} in (a,b)`);
  return (labels) => {
    const value = labelOf(labels, name);
    return (value !== undefined && values.includes(value)) === isIn;
  };
}

function columnTerm(column: ViewColumn, expression: string, compile: CompileRegex): Term {
  const parsed = parseColumnTest(column, expression, (source) => regex(source, compile));
  if (typeof parsed === 'string') throw new Refused(parsed);
  const test: ColumnTest = parsed;
  return {
    test: ({ values }, now) => test(values[column.id] ?? null, now),
    usesTime: column.format === 'age',
    usesFigures: metricColumns.has(column.id),
  };
}
