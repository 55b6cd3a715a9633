/** The keys for forwards, which are those of k9s: a part of the table in ../actions.ts. */

import type { Action } from '../action.ts';
import { ofRows } from '../page-groups.ts';

export const forwardActions = {
  forward: {
    hint: 'forward',
    help: 'Forward a port of this machine to it',
    keys: ['F'],
    pages: ofRows,
    right: 'console',
  },
  forwards: { hint: 'forwards', help: 'List the forwards of this UI', keys: ['f'], pages: ofRows },
  endForward: {
    hint: 'stop',
    help: 'Stop the forward, and reset its connections',
    keys: ['ctrl-d'],
    pages: ['forwards'],
  },
} as const satisfies Readonly<Record<string, Action>>;
