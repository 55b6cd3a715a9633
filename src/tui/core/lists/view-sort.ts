/** Sorts a list by any column. The choice also applies to later lists of the same kind. */

import type { ViewColumn } from '../../../api/views/view-columns.ts';
import type { ActionId } from '../actions/actions.ts';
import { warn } from '../keys.ts';
import type { PageContext } from '../page.ts';
import type { Sort } from '../table.ts';
import { reordered } from './view-list.ts';
import { allColumns, columnsOf, sortOf, type ViewState, type ViewStep } from './view-state.ts';

/** Handles a sort action. Returns undefined for any other action. */
export function sortAction(state: ViewState, action: ActionId, context: PageContext): ViewStep | undefined {
  const all = allColumns(state);
  switch (action) {
    case 'sortLeft':
      return sortedBy(state, neighbour(state, context, -1), context);
    case 'sortRight':
      return sortedBy(state, neighbour(state, context, 1), context);
    case 'sortReverse': {
      const sort = state.sort ?? { column: all[0]?.id ?? '', descending: state.spec.kind === 'events' };
      return sorted(state, { ...sort, descending: !sort.descending }, context);
    }
    case 'sortName':
      return sortedBy(state, nameColumn(all), context);
    case 'sortAge':
      return sortedBy(
        state,
        all.find(({ format }) => format === 'age'),
        context,
      );
    case 'sortState':
      if (state.sort === undefined) return { state, effects: warn('already in the default order') };
      return sorted(state, undefined, context);
    case 'sortCpu':
      return sortedBy(state, firstOf(all, ['cpu', 'hostCpuPercent']), context);
    case 'sortMemory':
      return sortedBy(state, firstOf(all, ['hostMemoryPercent', 'memoryUsedMb']), context);
    default:
      return undefined;
  }
}

const firstOf = (columns: readonly ViewColumn[], ids: readonly string[]): ViewColumn | undefined =>
  ids.flatMap((id) => columns.find((column) => column.id === id) ?? [])[0];

/** The name of an event is its subject. */
const nameColumn = (columns: readonly ViewColumn[]): ViewColumn | undefined =>
  columns.find(({ id }) => id === 'subject') ?? columns[0];

function neighbour(state: ViewState, context: PageContext, step: number): ViewColumn | undefined {
  const columns = columnsOf(state, context);
  const at = columns.findIndex(({ id }) => id === sortOf(state).column);
  if (at < 0) return step > 0 ? columns[0] : columns.at(-1);
  return columns[(at + step + columns.length) % columns.length];
}

/**
 * Sorts by this column, or reverses the order if it is already the sort column. Numbers sort largest first, and times
 * newest first.
 */
export function sortedBy(state: ViewState, column: ViewColumn | undefined, context: PageContext): ViewStep {
  if (column === undefined) return { state, effects: warn('this list has no such column') };
  const sort = sortOf(state);
  const isAgain = sort.column === column.id;
  const descending = isAgain ? !sort.descending : !['text', 'state', 'yesno'].includes(column.format);
  return sorted(state, { column: column.id, descending }, context);
}

/** @param sort undefined to put unhealthy rows first */
function sorted(state: ViewState, sort: Sort | undefined, { settings }: PageContext): ViewStep {
  const next = { ...state, sort, list: reordered(state.list) };
  const kind = state.spec.request?.kind;
  if (kind === undefined) return { state: next, effects: [] };
  const views = { ...settings.views, [kind]: { ...settings.views?.[kind], sort } };
  return {
    state: next,
    effects: [{ do: 'setting', change: { views } }],
  };
}
