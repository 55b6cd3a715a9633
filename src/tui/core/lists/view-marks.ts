/** Marks rows of a list by key, so that new data, filters and sorting do not change the marks. */
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import type { ActionId } from '../actions/actions.ts';
import { warn } from '../keys.ts';
import { cursorRow, wentTo } from './view-list.ts';
import { marksMax, type ViewState, type ViewStep } from './view-state.ts';

/** Handles a row-marking action. Returns undefined for any other action. */
export function markAction(state: ViewState, action: ActionId, visible: number): ViewStep | undefined {
  switch (action) {
    case 'mark':
      return toggled(state, visible);
    case 'markRange':
      return ranged(state);
    case 'clearMarks':
      if (state.marks.size === 0) return warned(state, 'no rows are marked');
      return { state: { ...state, marks: new Map(), lastMark: undefined }, effects: [] };
    default:
      return undefined;
  }
}

const warned = (state: ViewState, text: string, hint?: string): ViewStep => ({
  state,
  effects: warn(text, hint),
});

function toggled(state: ViewState, visible: number): ViewStep {
  const row = cursorRow(state.list);
  if (row === undefined) return warned(state, 'nothing selected');
  const list = wentTo(state.list, state.list.at + 1, visible);
  if (!state.marks.has(row.key)) return marked({ ...state, list }, [row], row.key);
  const marks = new Map(state.marks);
  marks.delete(row.key);
  return { state: { ...state, list, marks }, effects: [] };
}

function ranged(state: ViewState): ViewStep {
  const { list, lastMark } = state;
  const row = cursorRow(list);
  if (row === undefined) return warned(state, 'nothing selected');
  const from = lastMark === undefined ? -1 : list.rows.findIndex(({ key }) => key === lastMark);
  if (lastMark !== undefined && from < 0)
    return warned(
      state,
      'the last marked row is too far away to mark a range',
      'mark the first row of the range with Space',
    );
  const at = list.at - list.start;
  const first = lastMark === undefined ? at : from;
  return marked(state, list.rows.slice(Math.min(first, at), Math.max(first, at) + 1), row.key);
}

function marked(state: ViewState, rows: readonly ViewRow[], lastMark: string): ViewStep {
  const marks = new Map([...state.marks, ...rows.map((row) => [row.key, row] as const)]);
  if (marks.size > marksMax)
    return warned(state, `at most ${marksMax} rows can be marked`, 'press U to clear marks');
  return { state: { ...state, marks, lastMark }, effects: [] };
}
