/** The instances of an LRP or of a cell, sorted by cell. Those that do not run come first. */

import { listColumns, type ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { subjectName, type Target } from '../actions/subject.ts';
import { rowsOf } from '../facts.ts';
import { withDefinitions, withoutDefinition } from '../lists/two-definitions.ts';
import { byHealth, reasonOf, severityOf } from '../lists/view-state.ts';
import { type DrawContext, viewWant } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { contentWidths, drawTable } from '../table.ts';
import { waitingText } from '../waiting.ts';
import type { Part } from './part.ts';

/** How many instances to fetch: more than fit in the largest pane. */
const count = 60;

export function instancesPart({ subject }: Target): Part {
  const name = subjectName(subject);
  const isOfLrp = subject.kind === 'lrp';
  const query = {
    kind: 'instances',
    scope: isOfLrp ? { guid: name } : { cell: name },
    sort: byHealth,
  } as const;
  return {
    wants: [viewWant('instances', query, count)],
    draw(canvas, facts, context) {
      const rows = rowsOf(facts, 'instances').toSorted(byCell);
      if (rows.length === 0) {
        const text =
          facts.answers['instances'] === undefined ? waitingText(context, 'its instances') : 'no instances';
        canvas.text(1, 0, text, context.theme.attr('dim'));
        return 1;
      }
      const shown = withDefinitions(columns, { kind: 'instances', scope: query.scope }, context);
      return drawInstances(canvas, shown, isOfLrp ? rows.map(withIndex) : rows, context);
    },
  };
}

const ids = [
  'cell',
  'instance',
  'cpu',
  'memoryUsedMb',
  'memoryLimitPercent',
  'crashes',
  'why',
  'ports',
  'since',
];
const columns: readonly ViewColumn[] = ids.flatMap((id) =>
  listColumns.instances.filter((column) => column.id === id).map(renamed),
);

/** Uses short names and titles, because the line above the pane names the LRP or the cell. */
function renamed(column: ViewColumn): ViewColumn {
  if (column.id === 'instance') return { ...column, title: 'INST', width: [4, 52] };
  return column.id === 'ports' ? { ...column, title: 'ADDRESS' } : column;
}

const withIndex = (row: ViewRow): ViewRow => ({
  ...row,
  values: { ...row.values, instance: /\/\d+/.exec(row.key)?.[0] ?? row.key },
});

const severities = ['bad', 'warn', 'idle', 'ok', undefined];
const rankOf = (row: ViewRow): number => severities.indexOf(severityOf('instances', row));

function byCell(a: ViewRow, b: ViewRow): number {
  const rank = rankOf(a) - rankOf(b);
  if (rank !== 0) return rank;
  const [x, y] = [String(a.values['cell']), String(b.values['cell'])];
  return x < y ? -1 : x > y ? 1 : 0;
}

function drawInstances(
  canvas: Canvas,
  shown: readonly ViewColumn[],
  rows: readonly ViewRow[],
  context: DrawContext,
): number {
  const { theme, settings } = context;
  const time = { now: context.now + context.skewMs, times: settings.times };
  drawTable(
    canvas,
    {
      columns: shown,
      contents: contentWidths(shown, rows, {}, time),
      wide: false,
      skip: 0,
      count: rows.length,
      top: 0,
      at: -1,
      rowAt: (place) => withoutDefinition(rows[place], context),
      isMarked: () => false,
      severityOf: (row) => severityOf('instances', row),
      reasonOf: (row) => reasonOf('instances', row, time.now),
    },
    { theme, ...time },
  );
  return Math.min(rows.length + 1, canvas.rows);
}
