/** The UI's shared list page, with cursor, filter, sorting and marks. See list-spec.ts for where rows come from. */

import { plural } from '../../../base/core/text.ts';
import type { Millis } from '../../../model/ids.ts';
import { type ActionId, actions, cursorActions, scrollActions, tableActions } from '../actions/actions.ts';
import { valueText } from '../columns-format.ts';
import { copies, perform, takesOneRow } from '../keys.ts';
import type { DrawContext, Keys, Page, PageContext, Row } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, fit, widthOf, wrap } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import { drawTable } from '../table.ts';
import { positionText } from '../table-cursor.ts';
import type { TextLine } from '../text-line.ts';
import { waitingText } from '../waiting.ts';
import { drawFirstCommands, tutorialRows } from './first-commands.ts';
import type { ListSpec } from './list-spec.ts';
import { sourceWants } from './local-source.ts';
import { updateNote, withoutDefinition } from './two-definitions.ts';
import { remade, viewEvent } from './view-events.ts';
import { cursorRow, rowAt } from './view-list.ts';
import {
  columnsOf,
  hasStates,
  oldText,
  placeOf,
  queryOf,
  reasonOf,
  severityOf,
  showsTutorial,
  sortOf,
  startState,
  type ViewState,
} from './view-state.ts';

export const listPage = (spec: ListSpec, filter = ''): Page => pageOf(startState(spec, filter));

function pageOf(state: ViewState): Page {
  const { spec, list, content, marks } = state;
  const { kind, crumb, title, request, source, command, complete = (row: Row) => row } = spec;
  const isEmpty = showsTutorial(state) && list.total === 0;
  const cursor = cursorRow(list);
  const row = cursor && complete(cursor);
  const marked = [...marks.values()].map(complete);
  const resources = marked.flatMap(({ resource }) => resource ?? []);
  const here = row?.resource ?? content?.resource;
  const page: Page = {
    kind,
    crumb,
    title,
    filter: state.filter,
    place: (context) => placeOf(state, context),
    typing: false,
    wants: request
      ? [{ kind: 'view', id: 'rows', query: queryOf(state, request) }]
      : source
        ? sourceWants(source, state)
        : [],
    actions: () => (isEmpty ? lessonActions : actionsOf(spec)),
    quiet: source && [...tableActions, 'fold'],
    // Marking advances the cursor, possibly to a row of another kind.
    resource: resources[0] && resources[0].kind !== here?.kind ? resources[0] : here,
    marked: resources,
    keys: rowKeys({ ...row?.keys, ...content?.keys, ...row?.keys }, marked),
    hintWords: isEmpty ? { enter: 'use' } : spec.hintWords,
    noFilter: isEmpty ? 'nothing running yet' : spec.noFilter,
    on: (event, context) => {
      const { state: next, effects } = viewEvent(state, event, context);
      return { page: next === state ? page : pageOf(next), effects };
    },
    draw: (canvas, context) =>
      drawView(
        content && !source?.isDrawing ? state : remade(state, context, true, context.theme.glyphs),
        canvas,
        context,
      ),
    command: () => (typeof command === 'string' ? command : command(row)),
    lines: (context) => linesOf(remade(state, context, true), context),
    outline: {
      row,
      rows: outlineRows(state),
      hasBroken: kind === 'tasks' && (list.counts['FAILED'] ?? 0) > 0,
    },
    names: () =>
      list.rows
        .map(complete)
        .flatMap(({ resource, name }) => resource?.name ?? name ?? [])
        .sort(),
  };
  return page;
}

/**
 * Row-specific keys ignore marks. While rows are marked, mutating keys are disabled and `copy` copies all marked rows.
 */
function rowKeys(keys: Keys, marked: readonly Row[]): Keys {
  if (marked.length === 0) return keys;
  const changing = (Object.keys(keys) as ActionId[]).filter((id) => actions[id].changes);
  const texts = marked
    .flatMap((row) => perform(row.keys?.copy ?? ''))
    .flatMap((one) => (one.do === 'copy' ? one.text : []));
  return {
    ...keys,
    ...Object.fromEntries(changing.map((id) => [id, takesOneRow])),
    ...(texts.length > 0 && { copy: copies(texts.join('\n'), plural(texts.length, 'name')) }),
  };
}

function actionsOf({ request, source }: ListSpec): readonly ActionId[] {
  if (source?.isDrawing) return cursorActions;
  const lacking: readonly ActionId[] =
    request === undefined ? ['columns'] : hasStates(request.kind) ? [] : ['faults', 'sortState'];
  return [...scrollActions, 'fold', ...tableActions.filter((id) => !lacking.includes(id))];
}

/** Counts the header, the rows, a blank line and the tutorial if it is shown. */
function outlineRows(state: ViewState): number | undefined {
  const { isFilled, matched } = state.list;
  if (!isFilled || matched === 0) return isFilled ? 0 : undefined;
  return state.aboveRows + matched + 2 + (showsTutorial(state) ? tutorialRows : 0);
}

const lessonActions: readonly ActionId[] = ['enter', 'up', 'down'];

function drawView(state: ViewState, canvas: Canvas, context: DrawContext): void {
  const {
    list,
    above,
    old,
    spec: { request },
  } = state;
  const { settings, theme } = context;
  if (showsTutorial(state)) {
    if (list.total === 0) return drawFirstCommands(canvas, theme, state.lesson);
    const y = list.total + 1;
    drawFirstCommands(canvas.within({ x: 0, y, columns: canvas.columns, rows: canvas.rows - y }), theme);
  }
  const now = (context.now + context.skewMs) as Millis;
  const style = { theme, times: settings.times, now };
  write(canvas, 0, above, theme);
  if (request === undefined && list.total === 0) {
    const lines = wrap(nothingText(state, context), canvas.columns - 2);
    return write(
      canvas,
      Math.max(1, above.length),
      lines.map((text) => ({ text, role: old ? 'warn' : 'dim' })),
      theme,
    );
  }
  drawTable(
    canvas.within({ x: 0, y: above.length, columns: canvas.columns, rows: canvas.rows - above.length }),
    {
      columns: columnsOf(state, context),
      contents: state.contents,
      wide: settings.wide,
      skip: state.skip,
      count: list.matched,
      top: list.top,
      at: context.isBlurred ? -1 : list.at,
      rowAt: (place) => withoutDefinition(rowAt(list, place), context),
      isMarked: (key) => state.marks.has(key),
      severityOf(row: Row) {
        const severity = request ? severityOf(request.kind, row) : row.severity;
        // A stale row may no longer be healthy.
        return (old || context.connection?.state === 'lost') && severity === 'ok' ? undefined : severity;
      },
      reasonOf:
        request && ((row) => reasonOf(request.kind, row, now) || updateNote(request.kind, row, context)),
      explains: request !== undefined,
      changes: list.changes,
      sort: sortOf(state),
    },
    style,
  );
  if (list.matched === 0) drawNothing(state, canvas, context);
  if (old === undefined || !list.isFilled) return;
  const isFull = above.length + list.matched - list.top + 1 >= canvas.rows;
  const text = fit(`STALE DATA, ${oldText(old, context)}`, canvas.columns - 2, 'start', theme.glyphs.more);
  write(canvas, isFull ? above.length : canvas.rows - 1, [{ text, role: 'warn' }], theme);
}

function write(canvas: Canvas, top: number, lines: readonly TextLine[], theme: Theme): void {
  for (const [at, { text, role = 'text' }] of lines.entries())
    canvas.text(1, top + at, text, theme.attr(role));
}

/** Draws the empty state, with the reason and a suggested action. */
function drawNothing(state: ViewState, canvas: Canvas, context: DrawContext): void {
  const { theme } = context;
  const text = nothingText(state, context);
  const shown = clip(text, canvas.columns - 2, theme.glyphs.more);
  const x = Math.max(1, Math.floor((canvas.columns - widthOf(shown)) / 2));
  canvas.text(x, Math.max(1, Math.floor(canvas.rows / 3)), shown, theme.attr('dim'));
}

function nothingText({ list, filter, faults, spec, old, content }: ViewState, context: PageContext): string {
  const { title, source } = spec;
  if (!list.isFilled) return (source && old?.reason) ?? waitingText(context, title, old?.reason);
  const rows = source ? 'rows' : title;
  if (filter !== '' && (list.total > 0 || source?.filtered))
    return `no ${rows} match /${filter}: press Esc to clear the filter`;
  if (faults && list.total > 0) return `no ${rows} have problems: press Ctrl-Z to show all`;
  return content?.none ?? `no ${title}`;
}

/** Formats the header and loaded rows as lines, followed by the list's row count. */
function linesOf(state: ViewState, context: PageContext): readonly string[] {
  const {
    list,
    content,
    spec: { request },
  } = state;
  const above = [...(content?.saved?.() ?? []), ...(content?.above ?? []).map(({ text }) => text)];
  if (request === undefined && list.total === 0) return [...above, nothingText(state, context)];
  const columns = columnsOf(state, context);
  const time = { now: context.now, times: context.settings.times };
  const cells = list.rows.map((row) =>
    columns.map((column) =>
      request && column.id === 'why'
        ? reasonOf(request.kind, row, context.now)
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
  return [
    ...above,
    line(columns.map(({ title }) => title)),
    ...cells.map(line),
    ...(loaded === '' ? [] : [loaded]),
  ];
}
