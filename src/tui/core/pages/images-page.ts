/** Lists the images of each cell. You can remove one, or go to its cell. */

import type { ImageList, ImageRow } from '../../../api/images/image-list-routes.ts';
import { imageTitle, imageUsers, shortImageId } from '../../../api/images/image-rows.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { type ActionId, moving } from '../actions.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { say } from '../dialogs/plan-lines.ts';
import { call, type DrawContext, type Effect, type Page, type PageEvent, poll } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import type { Canvas } from '../screen/frame.ts';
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
import { waitingText } from '../waiting.ts';

/** Each time, every cell asks its engine. */
const everyMs = 15_000;

const columns = [
  localColumn('cell', 'CELL', 1, [6, 24]),
  localColumn('names', 'IMAGE', 1, [30, 80]),
  localColumn('id', 'ID', 3, [12, 12]),
  localColumn('size', 'SIZE', 1, [6, 6], 'mb'),
  localColumn('users', 'USED BY', 2, [16, 70]),
];

interface State {
  readonly cell: string | undefined;
  readonly pages: PageFactories;
  readonly table: LocalTable;
  /** Undefined before the first answer. */
  readonly list?: ImageList;
  /** Why the last question failed. */
  readonly problem: string;
}

export const imagesPage = (cell: string | undefined, pages: PageFactories): Page =>
  pageOf({ cell, pages, table: localTable(columns), problem: '' });

function pageOf(state: State): Page {
  const { cell, table, problem, list } = state;
  return {
    kind: 'images',
    crumb: cell === undefined ? 'images' : `images(${cell})`,
    title: cell === undefined ? 'images' : `images of ${cell}`,
    filter: table.filter,
    place: ({ size }) =>
      problem === '' || list === undefined ? localPlace(table, size) : `may be old: ${problem}`,
    typing: false,
    wants: [poll('images', 'listImages', { query: { cell } }, everyMs)],
    actions: () => ['enter', 'delete', 'copy', 'escape', ...moving],
    hintWords: { enter: 'cell' },
    on: (event, { size }) => ({
      page: pageOf({ ...state, ...changeOf(table, event, visibleRows(size.rows)) }),
      effects:
        event.kind === 'shown'
          ? [call('images', 'listImages', { query: { cell } })]
          : event.kind === 'action'
            ? effectsOf(state, event.action)
            : [],
    }),
    draw: (canvas, context) => draw(state, canvas, context),
    command: () => `skep image ls${cell === undefined ? '' : ` --cell ${cell}`}`,
    lines: () => table.rows.map(({ values }) => columns.map(({ id }) => values[id] ?? '-').join('  ')),
  };
}

function changeOf(table: LocalTable, event: PageEvent, visible: number): Partial<State> {
  // Saving the page to a file has an answer too.
  if ((event.kind === 'answer' || event.kind === 'failed') && event.id !== 'images') return {};
  const news = event.kind === 'data' ? event.data : event;
  switch (news.kind) {
    case 'answer': {
      const list = news.value as ImageList;
      return { list, problem: '', table: withRows(table, rowsOf(list), visible) };
    }
    case 'broken':
    case 'failed':
      return { problem: news.error.message };
    case 'filter':
      return { table: withFilter(table, news.text, visible) };
    case 'resized':
      return { table: withRows(table, table.all, visible) };
    case 'action':
      return {
        table:
          news.action === 'escape' ? withFilter(table, '', visible) : localMoved(table, news.action, visible),
      };
    default:
      return {};
  }
}

const keyOf = ({ cellId, id }: ImageRow): string => `${cellId} ${id}`;

const rowsOf = ({ rows, silent }: ImageList): ViewRow[] => [
  ...silent.map(({ cellId, reason }) => ({
    key: cellId,
    values: { cell: cellId, names: `not known: ${reason}`, id: null, size: null, users: null },
  })),
  ...rows.map((row) => ({
    key: keyOf(row),
    values: {
      cell: row.cellId,
      names: imageTitle(row),
      id: shortImageId(row),
      size: Math.ceil(row.bytes / 1_048_576),
      users: imageUsers(row),
    },
  })),
];

function effectsOf({ table, list, pages }: State, action: ActionId): Effect[] {
  if (action === 'escape') return table.filter === '' ? [{ do: 'back' }] : [];
  const cursor = localCursor(table);
  if (action === 'enter' && cursor) return [{ do: 'open', page: pages.cell(String(cursor.values['cell'])) }];
  const row = list?.rows.find((one) => keyOf(one) === cursor?.key);
  if (row === undefined) return [];
  if (action === 'copy') return [{ do: 'copy', text: row.names[0] ?? row.id, what: imageTitle(row) }];
  return action === 'delete' ? [{ do: 'dialog', dialog: removeDialog(row) }] : [];
}

function removeDialog(row: ImageRow): Page {
  const { cellId: cell, isUsed, usedBy } = row;
  return actionDialog({
    title: `Remove image ${shortImageId(row)}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    parts: () => ({
      changes: say(`${cell} deletes ${imageTitle(row)}, unless an LRP or a task needs it`),
      keeps: say('the images of other hosts'),
      undo: say('a cell pulls it again when it needs it. Without a registry: skep image push'),
    }),
    ready: () => (isUsed ? `it is used by ${usedBy.join(', ') || 'a container'}` : ''),
    act: () => [call('remove', 'removeImage', { body: { image: shortImageId(row), cell } }, true)],
    command: () => `skep image rm ${shortImageId(row)} --cell ${cell}`,
    done: () => `${cell} has removed ${imageTitle(row)}`,
  });
}

function draw({ table, list, problem }: State, canvas: Canvas, context: DrawContext): void {
  const { theme, now, settings } = context;
  const severityOf = ({ values }: ViewRow) => (values['id'] === null ? 'bad' : undefined);
  if (table.all.length > 0) drawLocal(canvas, table, { theme, now, times: settings.times }, { severityOf });
  else
    canvas.text(
      1,
      1,
      problem || (list ? 'There is no image yet.' : waitingText(context, 'the images of the cells')),
      theme.attr('dim'),
    );
}
