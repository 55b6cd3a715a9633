/** Port forwarding keys, matching those of k9s. Part of the table in ../actions.ts. */

import type { Action } from './action.ts';
import { rowPages } from './page-groups.ts';

export const forwardActions = {
  forward: {
    hint: 'forward',
    help: 'Forward a local port to the selected workload',
    keys: ['F'],
    pages: rowPages,
    right: 'console',
  },
  forwards: { hint: 'forwards', help: 'List active port forwards', keys: ['f'], pages: rowPages },
  endForward: {
    hint: 'stop',
    help: 'Stop forwarding and reset open connections',
    keys: ['ctrl-d'],
    pages: ['forwards'],
  },
} as const satisfies Readonly<Record<string, Action>>;
