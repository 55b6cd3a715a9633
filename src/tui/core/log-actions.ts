/** The actions that only logs pages have. They are part of the table in actions.ts. */
import type { Action } from './action.ts';

export const logActions = {
  logFields: {
    hint: 'all fields',
    help: 'Show lines in JSON or logfmt whole, or only their level and message',
    keys: ['x'],
    pages: ['logs'],
  },
  logTimes: { hint: 'timestamps', help: 'Show the time before each line', keys: ['t'], pages: ['logs'] },
  logPrefix: {
    hint: 'names',
    help: 'Show instance and cell before each line, also when you save',
    keys: ['P'],
    pages: ['logs'],
  },
  logMark: { hint: 'mark', help: 'Draw a line below the newest line', keys: ['m'], pages: ['logs'] },
  logClear: { hint: 'clear', help: 'Remove the lines from the page', keys: ['ctrl-k'], pages: ['logs'] },
  logStderr: {
    hint: 'stderr only',
    help: 'Show only standard error',
    keys: ['E'],
    pages: ['logs'],
  },
  logInstances: {
    hint: 'instances',
    help: 'Show one instance after another, then all again',
    keys: ['A'],
    pages: ['logs'],
  },
  logTail: { hint: 'tail', help: 'The last lines', keys: ['0'], pages: ['logs'] },
  logMinute: { hint: '1m', help: 'The last minute', keys: ['2'], pages: ['logs'] },
  logFive: { hint: '5m', help: 'The last 5 minutes', keys: ['3'], pages: ['logs'] },
  logQuarter: { hint: '15m', help: 'The last 15 minutes', keys: ['4'], pages: ['logs'] },
  logHour: { hint: '1h', help: 'The last hour', keys: ['6'], pages: ['logs'] },
} as const satisfies Readonly<Record<string, Action>>;
