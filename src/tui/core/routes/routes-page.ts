/** Lists routes with their traffic. You can trace a route to its instances, and add, change or remove routes. */

import type { RouteList, RouteView } from '../../../api/routes/edge-routes.ts';
import type { ViewColumn } from '../../../api/views/view-columns.ts';
import {
  certificateCell,
  edgeProblems,
  readyText,
  routeProblemText,
  targetsText,
} from '../../../wording/routes/route-text.ts';
import { asks } from '../keys.ts';
import { brokenFirst } from '../lists/local-rows.ts';
import { rowsPage } from '../lists/rows-page.ts';
import type { Page, Row } from '../page.ts';
import { routeResource } from '../resource.ts';
import { localColumn } from '../table.ts';
import { addRouteDialog } from './route-dialogs.ts';
import { routesWant } from './route-page.ts';
import { trafficSeverity } from './traffic.ts';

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

/** @param guids the target LRPs, or empty for all routes */
export const routesPage = (guids: readonly string[], filter = ''): Page =>
  rowsPage<RouteList>(
    {
      kind: 'edge',
      crumb: guids.length === 0 ? 'routes' : `routes(${guids.join(',')})`,
      title: guids.length === 0 ? 'routes' : `routes to ${guids.join(', ')}`,
      want: routesWant,
      pane: { rows: 6 },
      command: guids.length === 1 ? `skep routes --lrp ${guids[0]}` : 'skep routes',
      content: ({ rows, edge }) => ({
        above: edgeProblems(edge)
          .slice(0, 1)
          .map((text) => ({ text, role: 'warn' })),
        columns,
        rows: rows
          .filter(({ targets }) => guids.length === 0 || targets.some(({ guid }) => guids.includes(guid)))
          .map(routeRow)
          .sort(brokenFirst),
        none: 'No routes. Press + to add one. For external load balancers, see :route-data.',
        keys: { addRoute: asks(() => addRouteDialog(guids)) },
      }),
    },
    filter,
  );

export function routeRow(route: RouteView): Row {
  const { name, traffic, certificate } = route;
  const whole = (value: number | undefined): number | null => (value === undefined ? null : Math.ceil(value));
  const problem = routeProblemText(route);
  const needsLook = certificate?.state === 'expiring';
  const values = {
    route: name,
    to: targetsText(route),
    ready: readyText(route),
    rate: whole(traffic?.rate),
    errors: whole(traffic?.errorRate),
    ms: whole(traffic?.latencyMs),
    open: whole(traffic?.open),
    why: problem ?? certificateCell(route),
  };
  const severity =
    problem === undefined ? (trafficSeverity(traffic) ?? (needsLook ? 'warn' : undefined)) : 'bad';
  return { key: name, values, severity, resource: routeResource(route) };
}
