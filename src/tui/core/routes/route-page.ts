/** The route page: a request trace, and metrics for each LRP and instance. */

import {
  edgeLines,
  optionsLine,
  partColumns,
  type TrafficRow,
  trafficRows,
  typedName,
} from '../../../wording/routes/route-text.ts';
import { answerOf, gap, heading, problemLines, tableLines } from '../answer-lines.ts';
import { stepLines } from '../details/service-page.ts';
import { poll } from '../page.ts';
import type { TextSpec } from '../text-page.ts';

const everyMs = 3_000;

export const routesWant = poll('routes', 'listRoutes', { query: {} }, 2_000);

export const routeText = (name: string): TextSpec => ({
  crumb: name,
  title: `route ${name}`,
  wants: [poll('trace', 'traceRoute', { query: { name } }, everyMs), routesWant],
  lines: (facts) => {
    const edge = answerOf(facts, 'routes', 'listRoutes')?.edge;
    const trace = answerOf(facts, 'trace', 'traceRoute');
    if (trace === undefined) return problemLines(facts);
    return [
      ...problemLines(facts),
      heading(`Request for ${name}`),
      ...trace.steps.flatMap(stepLines),
      gap,
      ...tableLines<TrafficRow>(partColumns, trafficRows(trace.route), ({ traffic }) =>
        traffic?.errorRate ? 'warn' : 'text',
      ),
      gap,
      { text: optionsLine(trace.route) },
      ...(edge ? edgeLines(edge) : []).map((text) => ({ text })),
    ];
  },
  command: () => `skep why ${typedName(name)}`,
});
