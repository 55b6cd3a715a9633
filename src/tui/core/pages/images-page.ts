/** Lists the images of each cell. You can remove one, or go to its cell. */

import type { ImageList, ImageRow } from '../../../api/images/image-list-routes.ts';
import { imageTitle, imageUsers, shortImageId } from '../../../wording/images/image-rows.ts';
import { actionDialog } from '../dialogs/action-dialog.ts';
import { say } from '../dialogs/plan-lines.ts';
import { asks, copies, opens } from '../keys.ts';
import { rowsPage } from '../lists/rows-page.ts';
import { call, type Page, poll, type Row } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { localColumn } from '../table.ts';

/** Polls rarely, because each request makes every cell query its engine. */
const everyMs = 15_000;

const columns = [
  localColumn('cell', 'CELL', 1, [6, 24]),
  localColumn('names', 'IMAGE', 1, [30, 80]),
  localColumn('id', 'ID', 3, [12, 12]),
  localColumn('size', 'SIZE', 1, [6, 6], 'mb'),
  localColumn('users', 'USED BY', 2, [16, 70]),
];

export const imagesPage = (cell: string | undefined, pages: PageFactories): Page =>
  rowsPage<ImageList>({
    kind: 'images',
    crumb: cell === undefined ? 'images' : `images(${cell})`,
    title: cell === undefined ? 'images' : `images on ${cell}`,
    want: poll('images', 'listImages', { query: { cell } }, everyMs),
    isSlow: true,
    hintWords: { enter: 'host' },
    command: `skep image ls${cell === undefined ? '' : ` --host ${cell}`}`,
    content: (list) => ({ columns, rows: rowsOf(list, pages), none: 'No images yet.' }),
  });

const rowsOf = ({ rows, silent }: ImageList, pages: PageFactories): Row[] => [
  ...silent.map(({ cellId, reason }) => ({
    key: cellId,
    severity: 'bad' as const,
    keys: { enter: opens(() => pages.cell(cellId)) },
    values: { cell: cellId, names: `unknown: ${reason}`, id: null, size: null, users: null },
  })),
  ...rows.map((row) => ({
    key: `${row.cellId} ${row.id}`,
    keys: {
      enter: opens(() => pages.cell(row.cellId)),
      delete: asks(() => removeDialog(row)),
      copy: copies(row.names[0] ?? row.id, imageTitle(row)),
    },
    values: {
      cell: row.cellId,
      names: imageTitle(row),
      id: shortImageId(row),
      size: Math.ceil(row.bytes / 1_048_576),
      users: imageUsers(row),
    },
  })),
];

function removeDialog(row: ImageRow): Page {
  const { cellId: cell, isUsed, usedBy } = row;
  return actionDialog({
    title: `Remove image ${shortImageId(row)}`,
    verb: 'Remove',
    danger: true,
    fields: [],
    parts: () => ({
      changes: say(`deletes ${imageTitle(row)} from ${cell}, unless a service or task needs it`),
      keeps: say('images on other hosts'),
      undo: say(
        "the host pulls the image again when needed. If it is not in a registry, use 'skep image push'",
      ),
    }),
    ready: () => (isUsed ? `in use by ${usedBy.join(', ') || 'a container'}` : ''),
    act: () => [call('remove', 'removeImage', { body: { image: shortImageId(row), cell } }, true)],
    command: () => `skep image rm ${shortImageId(row)} --host ${cell}`,
    done: () => `removed ${imageTitle(row)} from ${cell}`,
  });
}
