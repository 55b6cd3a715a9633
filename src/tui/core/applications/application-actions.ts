/** The keys of the pages of applications: a part of the table in ../actions.ts. */

import type { Action } from '../action.ts';
import { ofRows } from '../page-groups.ts';

export const applicationActions = {
  openApps: { hint: 'applications', help: 'To the applications', keys: ['5'] },
  editApp: {
    hint: 'edit',
    help: 'Change its Compose file in your editor; shows the plan first',
    keys: ['e'],
    pages: ofRows,
    changes: true,
  },
  drawApp: {
    hint: 'drawing',
    help: 'Draw its services, connections and cells',
    keys: ['x'],
    pages: ofRows,
  },
  appDown: {
    hint: 'down',
    help: 'Remove its services and routes; volumes, secrets and history stay',
    keys: ['ctrl-d'],
    pages: ofRows,
    changes: true,
  },
} as const satisfies Readonly<Record<string, Action>>;
