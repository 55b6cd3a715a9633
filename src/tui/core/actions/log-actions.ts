/** The actions that only logs pages have. They are part of the table in actions.ts. */
import type { Action } from './action.ts';

export const logActions = {
  logFields: {
    hint: 'raw',
    help: 'Switch between formatted and raw JSON or logfmt lines',
    keys: ['*'],
    pages: ['logs'],
  },
  logTimes: { hint: 'timestamps', help: 'Toggle timestamps', keys: ['ctrl-t'], pages: ['logs'] },
  logPrefix: {
    hint: 'names',
    help: 'Prefix lines with their instance and host, including when saved',
    keys: ['ctrl-p'],
    pages: ['logs'],
  },
  logMark: { hint: 'mark', help: 'Insert a marker after the latest line', keys: ['='], pages: ['logs'] },
  logClear: { hint: 'clear', help: 'Clear the screen', keys: ['ctrl-k'], pages: ['logs'] },
  logStderr: {
    hint: 'stderr only',
    help: 'Show only standard error',
    keys: ['ctrl-e'],
    pages: ['logs'],
  },
  logInstances: {
    hint: 'instances',
    help: 'Show logs for each instance in turn, then for all',
    keys: ['#'],
    pages: ['logs'],
  },
  logTail: { hint: 'tail', help: 'Show the latest log lines', keys: ['f7'], pages: ['logs'] },
  logMinute: { hint: '1m', help: 'Show logs from the last minute', keys: ['f2'], pages: ['logs'] },
  logFive: { hint: '5m', help: 'Show logs from the last 5 minutes', keys: ['f3'], pages: ['logs'] },
  logQuarter: { hint: '15m', help: 'Show logs from the last 15 minutes', keys: ['f4'], pages: ['logs'] },
  logHour: { hint: '1h', help: 'Show logs from the last hour', keys: ['f6'], pages: ['logs'] },
} as const satisfies Readonly<Record<string, Action>>;
