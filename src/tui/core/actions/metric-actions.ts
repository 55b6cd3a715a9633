/** Keys for metric history charts. Part of the table in ../actions.ts. */

import type { Action } from './action.ts';
import { rowPages } from './page-groups.ts';

export const metricActions = {
  metrics: {
    hint: 'metrics',
    help: 'Show charts for the last hour, day or month',
    keys: ['m'],
    pages: rowPages,
  },

  volumeMetrics: {
    hint: 'metrics',
    help: "Show the volume's size over the last hour, day or month",
    keys: ['m'],
    pages: rowPages,
  },
  metricSpan: {
    hint: 'hour/day/month',
    help: 'Show charts for the last hour, day or month',
    keys: ['tab'],
    pages: ['metrics'],
  },
} as const satisfies Readonly<Record<string, Action>>;
