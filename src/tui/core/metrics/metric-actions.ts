/** The keys for the charts of the past: a part of the table in ../actions.ts. */
import type { Action } from '../action.ts';
import { cells, instances, lrps, tasks } from '../page-groups.ts';

export const metricActions = {
  metrics: {
    hint: 'metrics',
    help: 'Show charts of the last hour, day or month',
    keys: ['m'],
    pages: [...cells, ...lrps, ...instances, ...tasks, 'edge'],
  },
  /** On volumes, `m` moves. */
  volumeMetrics: {
    hint: 'metrics',
    help: 'Show its size in the last hour, day or month',
    keys: ['M'],
    pages: ['volumes'],
  },
  metricSpan: {
    hint: 'hour/day/month',
    help: 'Show the last hour, day or month',
    keys: ['tab', 'm'],
    pages: ['metrics'],
  },
} as const satisfies Readonly<Record<string, Action>>;
