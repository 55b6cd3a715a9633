/**
 * The lists of the cluster: cells, LRPs, instances, tasks, routes, events. A page loads the part around the cursor,
 * and the next part before it is needed.
 */

import type { Millis } from '../../../model/ids.ts';
import type { ActionId } from '../actions.ts';
import { valueText } from '../columns-format.ts';
import type { DrawContext, Page, PageContext, Want } from '../page.ts';
import type { ListRequest, PageFactories } from '../pages.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import { subjectName } from '../subject.ts';
import { drawTable } from '../table.ts';
import { positionText } from '../table-cursor.ts';
import { updateNote, withoutDefinition } from '../updates/two-definitions.ts';
import { waitingText } from '../waiting.ts';
import { drawFirstCommands, tutorialRows } from './first-commands.ts';
import { viewEvent } from './view-events.ts';
import { actionsOf, crumbOf, listKinds, titleOf } from './view-kinds.ts';
import { cursorRow, rowAt } from './view-list.ts';
import {
  columnsOf,
  hasStates,
  placeOf,
  queryOf,
  reasonOf,
  severityOf,
  showsTutorial,
  sortOf,
  startState,
  type ViewState,
} from './view-state.ts';

/** Makes a list page. `pages` makes the pages that it opens. */
export const viewPage = (request: ListRequest, pages: PageFactories): Page =>
  pageOf(startState(request), pages);

function pageOf(state: ViewState, pages: PageFactories): Page {
  const { request, list } = state;
  const kind = listKinds[request.kind];
  const want: Want = { kind: 'view', id: 'rows', query: queryOf(state) };
  const isEmpty = showsTutorial(state) && state.list.total === 0;
  const actions = isEmpty ? lessonActions : actionsOf(request.kind);
  const page: Page = {
    kind: request.kind,
    crumb: crumbOf(request),
    title: titleOf(request),
    filter: state.filter,
    place: (context) => placeOf(state, context),
    typing: false,
    wants: [want],
    actions: () => actions,
    hintWords: isEmpty ? { enter: 'take it' } : undefined,
    noFilter: isEmpty ? 'nothing runs yet' : undefined,
    on: (event, context) => {
      const { state: next, effects } = viewEvent(state, event, context, pages);
      return { page: next === state ? page : pageOf(next, pages), effects };
    },
    draw: (canvas, context) => drawView(state, canvas, context),
    command: () => kind.command(request.scope ?? {}),
    lines: (context) => linesOf(state, context),
    outline: { row: cursorRow(list), rows: outlineRows(state) },
    names: () =>
      state.list.rows
        .flatMap((row) => {
          const subject = kind.subjectOf(row);
          return subject === undefined ? [] : [subjectName(subject)];
        })
        .sort(),
  };
  return page;
}

/** The titles, the rows and a blank line; also the first commands if they are shown. */
function outlineRows(state: ViewState): number | undefined {
  const { isFilled, matched } = state.list;
  if (!isFilled || matched === 0) return isFilled ? 0 : undefined;
  return matched + 2 + (showsTutorial(state) ? tutorialRows : 0);
}

const lessonActions: readonly ActionId[] = ['enter', 'up', 'down'];

function drawView(state: ViewState, canvas: Canvas, context: DrawContext): void {
  const { list, request } = state;
  const { settings, theme } = context;
  if (showsTutorial(state)) {
    if (list.total === 0) return drawFirstCommands(canvas, theme, state.lesson);
    const y = list.total + 1;
    drawFirstCommands(canvas.within({ x: 0, y, columns: canvas.columns, rows: canvas.rows - y }), theme);
  }
  const now = (context.now + context.skewMs) as Millis;
  const style = { theme, times: settings.times, now };
  drawTable(
    canvas,
    {
      columns: columnsOf(state, context),
      contents: state.contents,
      wide: settings.wide,
      skip: state.skip,
      count: list.matched,
      top: list.top,
      at: list.at,
      rowAt: (place) => withoutDefinition(rowAt(list, place), context),
      isMarked: (key) => state.marks.has(key),
      severityOf: hasStates(request.kind) ? (row) => severityOf(request.kind, row) : undefined,
      reasonOf: (row) => reasonOf(request.kind, row, now) || updateNote(request.kind, row, context),
      explains: true,
      changes: list.changes,
      sort: sortOf(state),
    },
    style,
  );
  if (list.matched === 0) drawNothing(state, canvas, context);
}

/** Says why the table is empty, and what to do about it. */
function drawNothing(state: ViewState, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  const text = nothingText(state, context);
  const shown = clip(text, canvas.columns - 2, theme.glyphs.more);
  const x = Math.max(1, Math.floor((canvas.columns - widthOf(shown)) / 2));
  canvas.text(x, Math.max(1, Math.floor(canvas.rows / 3)), shown, theme.attr('dim'));
}

function nothingText({ list, filter, faults, request, old }: ViewState, context: PageContext): string {
  const { plural } = listKinds[request.kind];
  if (!list.isFilled) return waitingText(context, plural, old?.reason);
  if (filter !== '' && list.total > 0) return `no ${plural} match /${filter}: press Esc to clear the filter`;
  if (faults && list.total > 0) return `all ${plural} are as they should be: press Ctrl-Z to see them`;
  return `no ${titleOf(request)}`;
}

/** The loaded rows as lines below their titles. The last line says how many rows the list has. */
function linesOf(state: ViewState, context: PageContext): readonly string[] {
  const { list } = state;
  const columns = columnsOf(state, context);
  const time = { now: context.now, times: context.settings.times };
  const cells = list.rows.map((row) =>
    columns.map((column) =>
      column.id === 'why'
        ? reasonOf(state.request.kind, row, context.now)
        : valueText(row.values, column, time),
    ),
  );
  const widths = columns.map(({ title }, at) =>
    Math.max(title.length, ...cells.map((values) => widthOf(values[at] ?? ''))),
  );
  const line = (values: readonly string[]): string =>
    values
      .map((text, at) => text + ' '.repeat(Math.max(0, (widths[at] ?? 0) - widthOf(text))))
      .join('  ')
      .trimEnd();
  const { start: top, rows, matched, total } = list;
  const loaded = positionText({ top, visible: rows.length, matched, total });
  return [line(columns.map(({ title }) => title)), ...cells.map(line), ...(loaded === '' ? [] : [loaded])];
}
