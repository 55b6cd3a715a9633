/** The keys of the page of alerts: a part of the table in ../actions.ts. */
import type { Action } from '../action.ts';

const change = (key: string, hint: string, help: string): Action => ({
  hint,
  help,
  keys: [key],
  pages: ['alerts'],
  changes: true,
});

export const alertActions = {
  testChannel: change('t', 'test', 'Send a test message to the channel'),
  muteAlerts: {
    ...change('m', 'mute', 'Send no new alerts about something, for a time'),
    pages: ['alerts', 'problems'],
  },
  newChannel: change('n', 'new', 'Add a channel'),
} as const;
