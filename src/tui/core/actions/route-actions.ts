/** Keys for the routes page. Part of the table in ../actions.ts. */

import type { Action } from './action.ts';
import { rowPages } from './page-groups.ts';

export const routeActions = {
  addRoute: { hint: 'new', help: 'Add a route', keys: ['+'], pages: ['edge'], changes: true },
  routeTargets: {
    hint: 'weights',
    help: "Change a route's services or their weights",
    keys: ['e'],
    pages: rowPages,
    changes: true,
  },
} as const satisfies Readonly<Record<string, Action>>;
