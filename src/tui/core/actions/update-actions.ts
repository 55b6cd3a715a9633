/** Keys for updates and LRP history. Part of the table in ../actions.ts. */

import type { Action } from './action.ts';
import { rowPages } from './page-groups.ts';

export const updateActions = {
  setImage: {
    hint: 'image',
    help: 'Change the image; shows the plan first',
    keys: ['i'],
    pages: rowPages,
    changes: true,
  },
  setVariable: {
    hint: 'variable',
    help: 'Set or remove an environment variable; shows the plan first',
    keys: ['E'],
    pages: rowPages,
    changes: true,
  },
  updateProgress: {
    hint: 'update',
    help: 'Show the update, comparing old and new versions',
    keys: ['R'],
    pages: rowPages,
  },
  history: {
    hint: 'history',
    help: 'Show the deployment history and rollback options',
    keys: ['H'],
    pages: rowPages,
  },
  pauseUpdate: {
    hint: 'pause',
    help: 'Pause or resume the update',
    keys: ['Z'],
    pages: ['update'],
    changes: true,
  },
  rollback: {
    hint: 'roll back',
    help: 'Roll back to the previous or selected version; shows the plan first',
    keys: ['B'],
    pages: ['update', 'history', 'apps'],
    changes: true,
  },
  undoData: {
    hint: 'roll back data',
    help: 'Roll back to the selected version and its data after confirmation',
    keys: ['ctrl-u'],
    pages: ['history'],
    changes: true,
  },
  nextUpdate: {
    hint: 'next update',
    help: 'Show the next update',
    keys: ['tab'],
    pages: ['update'],
  },
} as const satisfies Readonly<Record<string, Action>>;
