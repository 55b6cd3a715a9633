/** A pane with one hour of metric charts. */

import { answerOf } from '../answer-lines.ts';
import { chartsOfHistory } from '../metrics/metric-charts.ts';
import { drawMetrics } from '../metrics/metrics-draw.ts';
import { cursorOf, historyQuery } from '../metrics/metrics-page.ts';
import { poll } from '../page.ts';
import { chartOf, type Resource } from '../resource.ts';
import { waitingText } from '../waiting.ts';
import type { Part } from './part.ts';

/** Returns undefined if the resource has no metric history. */
export function chartPart(resource: Resource, at: number | undefined): Part | undefined {
  const subject = chartOf(resource);
  if (subject === undefined) return undefined;
  const query = historyQuery(subject, { minutes: 60, stepMinutes: 1 }, at);
  return {
    wants: [poll('chart', 'getMetricHistory', { query }, 15_000)],
    draw(canvas, facts, context) {
      const history = answerOf(facts, 'chart', 'getMetricHistory');
      const all = history ? chartsOfHistory(history, subject) : [];
      if (history === undefined || all.length === 0) {
        const text = history ? 'no metrics for this hour' : waitingText(context, 'the metrics');
        canvas.text(1, 0, text, context.theme.attr('dim'));
        return 1;
      }
      const charts = all.slice(0, Math.max(1, Math.floor((canvas.rows - 1) / 2)));
      // In a short pane, markers would crowd out the bars.
      const shown = canvas.rows < 16 ? { ...history, marks: [] } : history;
      const area = canvas.within({ x: 1, y: 0, columns: canvas.columns - 1, rows: canvas.rows });
      drawMetrics(
        area,
        { history: shown, charts, step: cursorOf({ at, charts }, history), notes: [] },
        context,
      );
      return canvas.rows;
    },
  };
}
