/** The application pages' actions, merged into the table in ../actions.ts. */

import type { Action } from './action.ts';
import { rowPages } from './page-groups.ts';

export const applicationActions = {
  openApps: { hint: 'applications', help: 'Go to applications', keys: [] },
  editApp: {
    hint: 'edit',
    help: 'Edit the Compose file; shows the plan first',
    keys: ['e'],
    pages: rowPages,
    changes: true,
  },
  drawApp: {
    hint: 'diagram',
    help: "Show a diagram of the application's services, connections and hosts",
    keys: ['x'],
    pages: rowPages,
  },
  appDown: {
    hint: 'down',
    help: 'Remove the services and routes; keep volumes, secrets and history',
    keys: ['ctrl-d'],
    pages: rowPages,
    changes: true,
  },
} as const satisfies Readonly<Record<string, Action>>;
