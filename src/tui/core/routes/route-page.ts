/** The route page: a request trace, and metrics for each LRP and instance. */

import { edgeLines, type Part, partColumns, partsOf, typedName } from '../../../api/routes/route-text.ts';
import { answerOf, gap, heading, problemLines, tableLines } from '../details/lines.ts';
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
      ...tableLines<Part>(partColumns, partsOf(trace.route), ({ traffic }) =>
        traffic?.errorRate ? 'warn' : 'text',
      ),
      gap,
      ...(edge ? edgeLines(edge) : []).map((text) => ({ text })),
    ];
  },
  command: () => `skep why ${typedName(name)}`,
});
