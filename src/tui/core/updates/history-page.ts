/** The history of an LRP: its definitions, the newest first, and what the selected one changed. */

import type { RouteOutput } from '../../../api/endpoints.ts';
import { personOf } from '../../../api/status/event-text.ts';
import { definitionBefore, differencesOf } from '../../../api/updates/definition-diff.ts';
import type { DefinitionView } from '../../../api/updates/rollout-routes.ts';
import type { Severity } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { type ActionId, moving } from '../actions.ts';
import type { DrawContext, Effect, Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import { problemText } from '../subject.ts';
import { visibleRows } from '../table.ts';
import {
  drawLocal,
  type LocalTable,
  localColumn,
  localCursor,
  localMoved,
  localPlace,
  localTable,
  withFilter,
  withRows,
} from '../table-local.ts';
import type { TextLine } from '../text-line.ts';
import { undoDialog } from '../volumes/volume-dialogs.ts';
import { waitingText } from '../waiting.ts';
import { differenceLines, sidesOf, titleLine } from './side-by-side.ts';
import { definitionsWant } from './update-facts.ts';

interface State {
  readonly guid: string;
  readonly pages: PageFactories;
  readonly table: LocalTable;
  readonly definitions: readonly DefinitionView[];
  readonly isFilled: boolean;
  /** Why the list may be old; '' when it is current. */
  readonly problem: string;
}

const columns = [
  localColumn('number', 'DEF', 1, [3, 5], 'count'),
  localColumn('at', 'AGE', 2, [4, 5], 'age'),
  localColumn('by', 'WHO', 3, [5, 20]),
  localColumn('image', 'IMAGE', 1, [10, 48]),
  localColumn('state', 'STATE', 1, [7, 12]),
  localColumn('message', 'MESSAGE', 2, [10, 200]),
];

export function historyPage(guid: string, pages: PageFactories): Page {
  return pageOf({ guid, pages, table: localTable(columns), definitions: [], isFilled: false, problem: '' });
}

function pageOf(state: State): Page {
  const { guid, table } = state;
  const page: Page = {
    kind: 'history',
    crumb: `history(${guid})`,
    title: `history of ${guid}`,
    filter: table.filter,
    place: ({ size }) => localPlace(table, { rows: tableRows(state, size.rows) }),
    typing: false,
    wants: [definitionsWant(guid)],
    actions: () => actions,
    quiet: state.definitions.some(({ mounts = [] }) => mounts.length > 0) ? [] : ['undoData'],
    hintWords: { rollback: 'back to this one', enter: 'all of it' },
    on: (event, context) => turnOf(state, event, context, page),
    draw: (canvas, context) => drawHistory(state, canvas, context),
    command: () => `skep history ${guid}`,
    lines: (context) => state.definitions.map((each) => lineOf(each, context)),
    names: () => [guid],
  };
  return page;
}

const actions: readonly ActionId[] = ['rollback', 'undoData', 'enter', 'copy', 'escape', ...moving];

function lineOf(definition: DefinitionView, context: PageContext): string {
  const { values } = rowOf(definition);
  const at = new Date(definition.at || context.now).toISOString();
  const parts = [`definition ${definition.number}`, at, values['by'], values['image'], values['state']];
  return [...parts, values['message']].filter((part) => part !== '').join('  ');
}

function rowOf({ number, at, by, image, message, failed, isWanted, instances }: DefinitionView): ViewRow {
  const state = isWanted
    ? 'runs'
    : instances > 0
      ? `${instances} run it`
      : failed === undefined
        ? ''
        : 'failed';
  const said = [failed?.text ?? '', message].filter((text) => text !== '').join('; ');
  return { key: String(number), values: { number, at, by: personOf(by), image, state, message: said } };
}

/** The list gets the lines that it needs, at most half of the page. */
const tableRows = ({ table }: State, rows: number): number =>
  Math.min(table.all.length + 1, Math.max(2, Math.floor(rows / 2)));

function turnOf(state: State, event: PageEvent, { size }: PageContext, page: Page): Turn {
  const visible = visibleRows(tableRows(state, size.rows));
  switch (event.kind) {
    case 'data':
      if (event.data.kind === 'broken')
        return { page: pageOf({ ...state, problem: problemText(event.data.error) }) };
      return event.data.kind === 'answer'
        ? { page: pageOf(filled(state, event.data.value, visible)) }
        : { page };
    case 'filter':
      return { page: pageOf({ ...state, table: withFilter(state.table, event.text, visible) }) };
    case 'action': {
      const table = localMoved(state.table, event.action, visible);
      if (table !== state.table) return { page: pageOf({ ...state, table }) };
      if (event.action === 'escape' && table.filter !== '')
        return { page: pageOf({ ...state, table: withFilter(table, '', visible) }) };
      return { page, effects: effectsOf(state, event.action) };
    }
    default:
      return { page };
  }
}

function filled(state: State, value: unknown, visible: number): State {
  // The client does not check answers. routes.ts says what `listDefinitions` returns.
  const { definitions } = value as RouteOutput<'listDefinitions'>;
  const table = withRows(state.table, definitions.map(rowOf), visible);
  return { ...state, definitions, table, isFilled: true, problem: '' };
}

const selected = ({ definitions, table }: State): DefinitionView | undefined =>
  definitions.find(({ number }) => String(number) === localCursor(table)?.key);

const beforeOf = ({ definitions }: State, { number }: DefinitionView): DefinitionView | undefined =>
  definitionBefore(definitions, number);

function effectsOf(state: State, action: ActionId): readonly Effect[] {
  const { guid, pages } = state;
  const chosen = selected(state);
  if (action === 'escape') return [{ do: 'back' }];
  if (chosen === undefined) return [];
  const { number, isWanted } = chosen;
  switch (action) {
    case 'rollback':
      if (isWanted)
        return [
          {
            do: 'flash',
            level: 'info',
            text: `${guid} has definition ${number} now`,
            hint: 'select another one',
          },
        ];
      return [{ do: 'dialog', dialog: pages.rollbackDialog(guid, number) }];
    case 'undoData':
      return [{ do: 'dialog', dialog: undoDialog(guid, number) }];
    case 'enter':
      return [{ do: 'open', page: pages.definition(guid, chosen, beforeOf(state, chosen)) }];
    case 'copy':
      return [{ do: 'copy', text: chosen.image, what: chosen.image }];
    default:
      return [];
  }
}

/** Absent: nothing is to be said about it. */
function severityOf({ values }: ViewRow): Severity | undefined {
  const { state } = values;
  return state === 'runs' ? 'ok' : state === 'failed' ? 'bad' : state === '' ? undefined : 'warn';
}

function drawHistory(state: State, canvas: Canvas, context: DrawContext): void {
  const { theme, settings } = context;
  const { problem, isFilled } = state;
  if (!isFilled) {
    canvas.text(
      1,
      0,
      problem === '' ? waitingText(context, 'the definitions') : problem,
      theme.attr(problem === '' ? 'dim' : 'bad'),
    );
    return;
  }
  const rows = tableRows(state, canvas.rows);
  const now = context.now + context.skewMs;
  const style = { theme, now, times: settings.times };
  drawLocal(canvas.within({ x: 0, y: 0, columns: canvas.columns, rows }), state.table, style, { severityOf });
  const left = canvas.rows - rows - 1;
  const below = canvas.within({ x: 0, y: rows + 1, columns: canvas.columns, rows: left });
  drawLines(below, changesOf(state, canvas.columns), problem, context);
}

function changesOf(state: State, width: number): readonly TextLine[] {
  const after = selected(state);
  const before = after === undefined ? undefined : beforeOf(state, after);
  if (after === undefined) return [{ text: 'no definition matches' }];
  if (before === undefined) return [{ text: `No definition before ${after.number} is known to have worked` }];
  const differences = differencesOf(before, after);
  if (differences.length === 0)
    return [{ text: `Definition ${after.number} runs the same as definition ${before.number}` }];
  const sides = sidesOf(
    width,
    differences.map(({ field }) => field),
  );
  return [
    titleLine(`DEFINITION ${before.number}`, `DEFINITION ${after.number}`, sides),
    ...differenceLines(differences, sides),
  ];
}

function drawLines(
  canvas: Canvas,
  lines: readonly TextLine[],
  problem: string,
  { theme }: DrawContext,
): void {
  const rows = canvas.rows - (problem === '' ? 0 : 1);
  const isCut = lines.length > rows;
  for (const [y, { text, role = 'text' }] of lines.slice(0, isCut ? rows - 1 : rows).entries())
    canvas.text(1, y, clip(text, canvas.columns - 2, theme.glyphs.more), theme.attr(role));
  if (isCut) canvas.text(1, rows - 1, `${lines.length - rows + 1} more lines: Enter`, theme.attr('dim'));
  if (problem !== '') canvas.text(1, rows, `this may be old: ${problem}`, theme.attr('bad'));
}
