/** The page of one cell: the load of its host, its instances with what each uses, and the progress of a drain. */

import { formatBytes } from '../../../base/core/text.ts';
import { moving } from '../actions.ts';
import { opens } from '../keys.ts';
import type { Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { PageFactories } from '../pages.ts';
import { instanceNamed } from '../subject.ts';
import { visibleRows } from '../table.ts';
import { moved } from '../table-cursor.ts';
import { thingOf } from '../things/thing.ts';
import { drawCell, listRows } from './cell-draw.ts';
import { type CellState, cellRows, cellWants, cellWithData } from './cell-state.ts';
import { formatPercent, formatRate, noMeasures } from './chart.ts';
import { cellState } from './describe-cell.ts';
import { progressText } from './drain-page.ts';

export function cellPage(id: string, pages: PageFactories): Page {
  return pageOf({
    id,
    pages,
    history: noMeasures,
    rows: [],
    total: 0,
    filter: '',
    view: { at: 0, top: 0 },
    problems: {},
  });
}

function pageOf(state: CellState): Page {
  const { id } = state;
  const instance = instanceNamed(state.rows[state.view.at]?.key ?? '');
  return {
    kind: 'cell',
    crumb: `cell(${id})`,
    title: `cell ${id}`,
    filter: state.filter,
    typing: false,
    wants: cellWants(state),
    actions: () => ['escape', ...moving],
    thing: thingOf(
      { kind: 'cell', id },
      { state: cellState(state.cell), hostShell: state.cell ? state.cell.presence.hostShell === true : null },
    ),
    keys: {
      enter: instance ? opens(() => state.pages.instance(instance)) : `no instance is on ${id}`,
      cellOf: `this is the page of ${id}`,
    },
    hintWords: { enter: 'open' },
    on: (event, context) => turnOf(state, event, context),
    draw: (canvas, context) => drawCell(state, canvas, context),
    command: () => `skep cell show ${id}`,
    lines: () => linesOf(state),
  };
}

function turnOf(state: CellState, event: PageEvent, context: PageContext): Turn {
  if (event.kind === 'data') return { page: pageOf(cellWithData(state, event.want, event.data)) };
  if (event.kind === 'filter')
    return { page: pageOf({ ...state, filter: event.text, view: { at: 0, top: 0 } }) };
  if (event.kind !== 'action') return { page: pageOf(state) };
  if (event.action === 'escape' && state.filter !== '') return { page: pageOf({ ...state, filter: '' }) };
  const room = visibleRows(listRows(state, context.size));
  const next = moved(event.action, state.view, state.rows.length, room);
  if (next !== undefined) return { page: pageOf({ ...state, view: next }) };
  return { page: pageOf(state), effects: event.action === 'escape' ? [{ do: 'back' }] : [] };
}

function linesOf(state: CellState): readonly string[] {
  const { cell, drain, stats, id } = state;
  const host = stats?.host;
  return [
    `cell ${id}: ${cellState(cell)}`,
    ...(drain === undefined ? [] : [`drain: ${progressText(drain)}`]),
    ...(host === undefined
      ? []
      : [
          `CPU ${formatPercent(host.cpuPercent)} of ${host.cores} cores, load ${host.load.join(' ')}`,
          `memory ${formatBytes(host.memoryUsedBytes)} of ${formatBytes(host.memoryBytes)}`,
          `net in ${formatRate(host.rxBytesPerS)} out ${formatRate(host.txBytesPerS)}`,
          `disk ${formatBytes(host.diskUsedBytes)} of ${formatBytes(host.diskBytes)}, read ${formatRate(host.diskReadBytesPerS)} write ${formatRate(host.diskWriteBytesPerS)}`,
        ]),
    ...cellRows(state).map(({ key, values }) =>
      [key, values['state'], values['leaving'], values['cpu'], values['memory'], values['reason']]
        .filter((value) => value !== undefined && value !== '')
        .join('  '),
    ),
  ];
}
