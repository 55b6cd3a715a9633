/** Lists routes with their requests. You can follow one to its instances, and add, change or remove one. */

import type { RouteList, RouteView } from '../../../api/routes/edge-routes.ts';
import {
  certificateCell,
  edgeProblems,
  readyText,
  routeProblemText,
  targetsText,
} from '../../../api/routes/route-text.ts';
import type { ViewColumn } from '../../../api/views/view-columns.ts';
import type { ViewRow } from '../../../api/views/view-shapes.ts';
import { type ActionId, moving } from '../actions.ts';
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
import { addRouteDialog, removeRouteDialog, targetsDialog } from './route-dialogs.ts';
import { routePage } from './route-page.ts';

const everyMs = 2_000;

const figure = (id: string, title: string, priority: number): ViewColumn => ({
  ...localColumn(id, title, priority, [5, 6], 'count'),
  givesWay: true,
});

const columns: readonly ViewColumn[] = [
  localColumn('route', 'ROUTE', 1, [16, 60]),
  localColumn('to', 'TO', 1, [8, 50]),
  localColumn('ready', 'READY', 2, [5, 9]),
  figure('rate', 'REQ/S', 1),
  figure('errors', 'ERR/S', 1),
  figure('ms', 'MS', 1),
  figure('open', 'OPEN', 4),
  localColumn('why', 'CERTIFICATE', 1, [11, 80]),
];

interface State {
  /** Empty: the routes to all LRPs. */
  readonly guids: readonly string[];
  readonly pages: PageFactories;
  readonly table: LocalTable;
  /** Undefined before the first answer. */
  readonly list?: RouteList;
  /** Why the last question failed. */
  readonly problem: string;
}

export const routesPage = (guids: readonly string[], filter: string, pages: PageFactories): Page =>
  pageOf({ guids, pages, table: { ...localTable(columns), filter }, problem: '' });

function pageOf(state: State): Page {
  const { guids, table, problem, list } = state;
  const notice = list && (problem === '' ? edgeProblems(list.edge)[0] : `may be old: ${problem}`);
  return {
    kind: 'edge',
    crumb: guids.length === 0 ? 'routes' : `routes(${guids.join(',')})`,
    title: guids.length === 0 ? 'routes' : `routes of ${guids.join(', ')}`,
    filter: table.filter,
    place: ({ size }) => notice ?? localPlace(table, size),
    typing: false,
    wants: [poll('routes', 'listRoutes', { query: {} }, everyMs)],
    actions: () => [
      'enter',
      'addRoute',
      'routeTargets',
      'delete',
      'owner',
      'metrics',
      'copy',
      'escape',
      ...moving,
    ],
    hintWords: { enter: 'why' },
    on: (event, { size }) => ({
      page: pageOf({ ...state, ...changeOf(state, event, visibleRows(size.rows)) }),
      effects:
        event.kind === 'shown'
          ? [call('routes', 'listRoutes', { query: {} })]
          : event.kind === 'action'
            ? effectsOf(state, event.action)
            : [],
    }),
    draw: (canvas, context) => draw(state, canvas, context),
    command: () => (guids.length === 1 ? `skep routes --lrp ${guids[0]}` : 'skep routes'),
    lines: () => table.rows.map(({ values }) => columns.map(({ id }) => values[id] ?? '-').join('  ')),
  };
}

function changeOf({ table, guids }: State, event: PageEvent, visible: number): Partial<State> {
  // Saving the page to a file has an answer too.
  if ((event.kind === 'answer' || event.kind === 'failed') && event.id !== 'routes') return {};
  const news = event.kind === 'data' ? event.data : event;
  switch (news.kind) {
    case 'answer': {
      const list = news.value as RouteList;
      const rows = list.rows
        .filter(({ targets }) => guids.length === 0 || targets.some(({ guid }) => guids.includes(guid)))
        .sort(
          (a, b) => Number(routeProblemText(a) === undefined) - Number(routeProblemText(b) === undefined),
        );
      return { list, problem: '', table: withRows(table, rows.map(rowOf), visible) };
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

function rowOf(route: RouteView): ViewRow {
  const { name, traffic, certificate } = route;
  const whole = (value: number | undefined): number | null => (value === undefined ? null : Math.ceil(value));
  const problem = routeProblemText(route);
  const needsLook = Boolean(traffic?.errorRate) || certificate?.state === 'expiring';
  const values = {
    route: name,
    to: targetsText(route),
    ready: readyText(route),
    rate: whole(traffic?.rate),
    errors: whole(traffic?.errorRate),
    ms: whole(traffic?.latencyMs),
    open: whole(traffic?.open),
    why: problem ?? certificateCell(route),
    severity: problem === undefined ? (needsLook ? 'warn' : null) : 'bad',
  };
  return { key: name, values };
}

function effectsOf({ table, list, pages, guids }: State, action: ActionId): Effect[] {
  if (action === 'escape') return table.filter === '' ? [{ do: 'back' }] : [];
  if (action === 'addRoute') return [{ do: 'dialog', dialog: addRouteDialog(guids) }];
  const route = list?.rows.find(({ name }) => name === localCursor(table)?.key);
  if (list === undefined || route === undefined) return [];
  switch (action) {
    case 'enter':
      return [{ do: 'open', page: routePage(route.name, list.edge) }];
    case 'owner': {
      const filter = `^(${route.targets.map(({ guid }) => guid).join('|')})$`;
      return [{ do: 'open', page: pages.list({ kind: 'lrps', filter }) }];
    }
    case 'metrics':
      return [{ do: 'open', page: pages.metrics({ kind: 'route', name: route.name }) }];
    case 'copy':
      return [{ do: 'copy', text: route.name, what: route.name }];
    case 'routeTargets':
      return [{ do: 'dialog', dialog: targetsDialog(route) }];
    case 'delete':
      return [{ do: 'dialog', dialog: removeRouteDialog(route) }];
    default:
      return [];
  }
}

function draw({ table, list, problem }: State, canvas: Canvas, context: DrawContext): void {
  const { theme, now, settings } = context;
  const severityOf = ({ values: { severity } }: ViewRow) =>
    severity === 'bad' || severity === 'warn' ? severity : undefined;
  const none = 'There is no route. :route-data lists what LRPs say for other routers.';
  if (table.all.length > 0) drawLocal(canvas, table, { theme, now, times: settings.times }, { severityOf });
  else canvas.text(1, 1, problem || (list ? none : waitingText(context, 'the routes')), theme.attr('dim'));
}
