/** The state of a list page: rows, filter, sort order, marks and data errors. */

import {
  listColumns,
  type Severity,
  stateSeverity,
  type ViewColumn,
  viewColumns,
} from '../../../api/views/view-columns.ts';
import type { ViewKind, ViewQuery, ViewRow } from '../../../api/views/view-shapes.ts';
import { stateName } from '../../../model/display-state.ts';
import type { Millis } from '../../../model/ids.ts';
import { reasonWithTimes } from '../../../wording/workloads/row-health.ts';
import { columnsFor, formatClock } from '../columns-format.ts';
import { noFacts } from '../facts.ts';
import type { Effect, PageContext } from '../page.ts';
import type { ListRequest } from '../pages.ts';
import { type Sort, visibleRows } from '../table.ts';
import { positionText } from '../table-cursor.ts';
import type { TextLine } from '../text-line.ts';
import { tutorialLrpsMax } from './first-commands.ts';
import type { Content, ListSpec } from './list-spec.ts';
import type { Answers } from './local-source.ts';
import { withDefinitions } from './two-definitions.ts';
import { anchorOf, emptyList, type RowsMessage, type ViewList } from './view-list.ts';

export interface ViewState {
  readonly spec: ListSpec;
  /** For lists with a source: the responses received, and the content built from them. */
  readonly answers: Answers;
  readonly content?: Content | undefined;
  /** The lines above the table, truncated to fit, and their untruncated count. */
  readonly above: readonly TextLine[];
  readonly aboveRows: number;
  /** The rows of a tree that the operator has folded, or unfolded if they are lazy. */
  readonly turned: ReadonlySet<string>;
  /** When the rows were last known to be current. */
  readonly currentAt?: Millis | undefined;
  readonly list: ViewList;
  readonly filter: string;
  readonly faults: boolean;
  /** The operator's chosen sort order. By default, unhealthy rows come first. */
  readonly sort?: Sort | undefined;
  /** Index of the selected tutorial command while the list is empty. */
  readonly lesson: number;
  /** When the operator last pressed a key. */
  readonly keyAt: Millis;
  /** An update deferred after a key press, because it would move the rows on screen. */
  readonly held?: RowsMessage | undefined;
  /** Whether the saved settings have been applied. */
  readonly isSet: boolean;
  /** The marked rows by key. Dialogs need their values even after the rows are unloaded. */
  readonly marks: ReadonlyMap<string, ViewRow>;
  /** The row that was marked last. A range begins here. */
  readonly lastMark?: string | undefined;
  readonly contents: Readonly<Record<string, number>>;
  /** How many columns are scrolled off to the left. */
  readonly skip: number;
  /** When and why the data became stale. */
  readonly old?: { readonly since: Millis | undefined; readonly reason: string } | undefined;
  readonly refusal: string;
  readonly building?: { readonly done: number; readonly of: number } | undefined;
}

/** The next state, and the effects that the page asks for. */
export interface ViewStep {
  readonly state: ViewState;
  readonly effects: readonly Effect[];
}

/** Maximum number of marked rows. A longer list could not be reviewed in a dialog. */
export const marksMax = 1_000;

export function startState(spec: ListSpec, filter: string): ViewState {
  return {
    spec,
    answers: { facts: noFacts },
    above: [],
    aboveRows: 0,
    turned: new Set(),
    list: emptyList(spec.kind, spec.cursor),
    filter,
    sort: spec.request?.sort,
    faults: false,
    lesson: 0,
    keyAt: 0 as Millis,
    isSet: false,
    marks: new Map(),
    contents: {},
    skip: 0,
    refusal: '',
  };
}

export function queryOf(state: ViewState, request: ListRequest): ViewQuery {
  const { list, filter, faults } = state;
  const anchor = anchorOf(list);
  const sort = state.sort ?? (hasStates(request.kind) ? byHealth : undefined);
  return {
    kind: request.kind,
    scope: request.scope ?? {},
    filter,
    faults,
    window: list.asked,
    ...(sort === undefined ? {} : { sort }),
    ...(anchor === undefined ? {} : { anchor }),
  };
}

/** Returns how many rows fit below the header on a page of this size. */
export const rowsSeen = ({ above }: ViewState, { size }: Pick<PageContext, 'size'>): number =>
  visibleRows(size.rows - above.length);

export const byHealth: Sort = { column: 'health', descending: false };

/** Returns the effective sort order: the chosen one or the default. */
export function sortOf({ spec, sort }: ViewState): Sort {
  if (spec.request === undefined) return sort ?? byHealth;
  const { kind } = spec.request;
  if (sort !== undefined || hasStates(kind)) return sort ?? byHealth;
  return { column: viewColumns[kind][0]?.id ?? '', descending: kind === 'events' };
}

/** Returns the visible columns in order, sized for the current time format. */
export function columnsOf(
  { spec: { request }, content }: ViewState,
  { settings, status }: Pick<PageContext, 'settings' | 'status'>,
): readonly ViewColumn[] {
  if (request === undefined) return columnsFor(content?.columns ?? [], settings.times);
  const { kind } = request;
  const all = listColumns[kind];
  const chosen = settings.views?.[kind]?.columns;
  const shown =
    chosen === undefined
      ? all.filter(({ priority, format }) => priority < 9 || (settings.wide && !isInner(format)))
      : chosen.flatMap((id) =>
          all.filter((column) => column.id === id).map(({ from: _, ...column }) => column),
        );
  const columns = shown.length === 0 ? all.slice(0, 1) : shown;
  return columnsFor(withDefinitions(columns, request, { status }), settings.times);
}

/** These columns only duplicate the status icon and the reason. */
const isInner = (format: ViewColumn['format']): boolean => format === 'health' || format === 'until';

export function severityOf(kind: ViewKind, { values }: ViewRow): Severity | undefined {
  const { health, state } = values;
  // Starting is normally fine, but warn while no instance is ready.
  if (
    kind === 'lrps' &&
    health === 'ok' &&
    values['state'] === 'starting' &&
    values['ready'] === 0 &&
    values['leaving'] === 0
  )
    return 'warn';
  if (health === 'ok' || health === 'warn' || health === 'bad' || health === 'idle') return health;
  const table = stateSeverity[kind];
  return typeof state === 'string' && Object.hasOwn(table, state) ? table[state] : undefined;
}

/** The reason that a row shows. Some rows have only a short reason or a state. */
export function reasonOf(kind: ViewKind, row: ViewRow, now: Millis): string {
  const text = reasonWithTimes(row.values, now);
  if (text !== '' || severityOf(kind, row) === 'ok') return text;
  return String(row.values['reason'] || stateName(String(row.values['state'] ?? '')));
}

export const hasStates = (kind: ViewKind): boolean => Object.keys(stateSeverity[kind]).length > 0;

/** The tutorial appears only in the unfiltered LRP list of a nearly empty cluster. */
export const showsTutorial = ({ spec, list, filter, faults }: ViewState): boolean =>
  spec.crumb === 'lrps' && list.isFilled && list.total < tutorialLrpsMax && filter === '' && !faults;

/** Returns all columns, including hidden ones. */
export const allColumns = ({ spec: { request }, content }: ViewState): readonly ViewColumn[] =>
  request ? viewColumns[request.kind] : (content?.columns ?? []);

/** The text beside the tabs: a problem with the data or the filter, or else what is marked, filtered and visible. */
export function placeOf(state: ViewState, context: PageContext): string {
  const { list, filter, faults, marks, old, refusal, building } = state;
  if (refusal !== '') return `filter ignored: ${refusal}`;
  if (old !== undefined && list.isFilled) return oldText(old, context);
  if (building !== undefined) return `sorting, ${percentOf(building)}%`;
  const parts: string[] = [];
  if (marks.size > 0) parts.push(`${marks.size} marked`);
  if (faults) parts.push('problems only');
  const place = list.isFilled ? positionText({ ...list, visible: rowsSeen(state, context) }) : '';
  parts.push([filter === '' ? '' : `/${filter}`, place].filter((text) => text !== '').join(' '));
  return parts.filter((text) => text !== '').join('  ');
}

export const oldText = (
  { since, reason }: NonNullable<ViewState['old']>,
  { settings }: PageContext,
): string =>
  `${since === undefined ? 'may be stale' : `as of ${formatClock(since, settings.times)}`}: ${reason}`;

const percentOf = ({ done, of }: { done: number; of: number }): number =>
  of === 0 ? 0 : Math.floor((100 * done) / of);
