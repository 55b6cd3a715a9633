/** Request metrics per route, busiest first. */

import type { RouteView } from '../../../api/routes/edge-routes.ts';
import { answerOf, gap, tableLines } from '../answer-lines.ts';
import { formatCount } from '../columns-format.ts';
import { routesWant } from '../routes/route-page.ts';
import { trafficSeverity } from '../routes/traffic.ts';
import type { Part } from './part.ts';
import { textPart } from './text-part.ts';

const figure = (title: string, id: 'rate' | 'errorRate' | 'latencyMs') => ({
  title,
  align: 'right' as const,
  cell: ({ traffic }: RouteView) => (traffic?.[id] === undefined ? '' : formatCount(Math.ceil(traffic[id]))),
});

const columns = [
  { title: 'ROUTE', cell: ({ name }: RouteView) => name },
  figure('REQ/S', 'rate'),
  figure('ERR/S', 'errorRate'),
  figure('MS', 'latencyMs'),
];

export const requestsPart: Part = textPart({
  wants: [routesWant],
  indent: 3,
  more: '7',
  lines(facts) {
    const { rows = [] } = answerOf(facts, 'routes', 'listRoutes') ?? {};
    const busiest = rows.toSorted((a, b) => (b.traffic?.rate ?? 0) - (a.traffic?.rate ?? 0));
    return rows.length === 0
      ? [gap]
      : tableLines(columns, busiest, ({ traffic }) => trafficSeverity(traffic) ?? 'text');
  },
});
