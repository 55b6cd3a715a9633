/** The actions that only logs pages have. They are part of the table in actions.ts. */
import type { Action } from './action.ts';

export const logActions = {
  logFields: {
    hint: 'all fields',
    help: 'Show lines in JSON or logfmt whole, or only their level and message',
    keys: ['*'],
    pages: ['logs'],
  },
  logTimes: { hint: 'timestamps', help: 'Show the time before each line', keys: ['ctrl-t'], pages: ['logs'] },
  logPrefix: {
    hint: 'names',
    help: 'Show instance and cell before each line, also when you save',
    keys: ['ctrl-p'],
    pages: ['logs'],
  },
  logMark: { hint: 'mark', help: 'Draw a line below the newest line', keys: ['='], pages: ['logs'] },
  logClear: { hint: 'clear', help: 'Remove the lines from the page', keys: ['ctrl-k'], pages: ['logs'] },
  logStderr: {
    hint: 'stderr only',
    help: 'Show only standard error',
    keys: ['ctrl-e'],
    pages: ['logs'],
  },
  logInstances: {
    hint: 'instances',
    help: 'Show one instance after another, then all again',
    keys: ['#'],
    pages: ['logs'],
  },
  logTail: { hint: 'tail', help: 'The last lines', keys: ['f7'], pages: ['logs'] },
  logMinute: { hint: '1m', help: 'The last minute', keys: ['f2'], pages: ['logs'] },
  logFive: { hint: '5m', help: 'The last 5 minutes', keys: ['f3'], pages: ['logs'] },
  logQuarter: { hint: '15m', help: 'The last 15 minutes', keys: ['f4'], pages: ['logs'] },
  logHour: { hint: '1h', help: 'The last hour', keys: ['f6'], pages: ['logs'] },
} as const satisfies Readonly<Record<string, Action>>;
