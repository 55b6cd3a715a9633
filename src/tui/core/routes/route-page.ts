/** One route: where a request ends, and the metrics of each LRP and instance. */
import type { EdgeView } from '../../../api/routes/edge-routes.ts';
import { edgeLines, type Part, partColumns, partsOf, typedName } from '../../../api/routes/route-text.ts';
import { answerOf, gap, heading, problemLines, tableLines } from '../details/lines.ts';
import { stepLines } from '../details/service-page.ts';
import { type Page, poll } from '../page.ts';
import { textPage } from '../text-page.ts';

const everyMs = 3_000;

export const routePage = (name: string, edge: EdgeView): Page =>
  textPage({
    crumb: name,
    title: `route ${name}`,
    wants: [poll('trace', 'traceRoute', { query: { name } }, everyMs)],
    lines: (facts) => {
      const trace = answerOf(facts, 'trace', 'traceRoute');
      if (trace === undefined) return problemLines(facts);
      return [
        ...problemLines(facts),
        heading(`A request for ${name}`),
        ...trace.steps.flatMap(stepLines),
        gap,
        ...tableLines<Part>(partColumns, partsOf(trace.route), ({ traffic }) =>
          traffic?.errorRate ? 'warn' : 'text',
        ),
        gap,
        ...edgeLines(edge).map((text) => ({ text })),
      ];
    },
    command: () => `skep why ${typedName(name)}`,
  });
