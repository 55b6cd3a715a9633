/** The keys of the pages of volumes: a part of the table in ../actions.ts. */

import type { Action } from '../action.ts';
import { ofRows } from '../page-groups.ts';

const change = (key: string, hint: string, help: string): Action => ({
  hint,
  help,
  keys: [key],
  pages: ofRows,
  changes: true,
});

export const volumeActions = {
  takeOver: change('t', 'take over', 'Continue with the standby copy, because the home is lost; asks first'),
  cancelJob: change('x', 'cancel', 'End the move, copy, backup or restore in progress'),
  moveVolume: change('M', 'move', 'Move the volume and its instances to another cell'),
  standbyOn: change('s', 'standby', 'Keep a standby copy on another cell, or change how often and where'),
  standbyOff: {
    ...change('', 'standby off', 'Keep no standby copy, and delete the one that exists'),
    keys: [],
  },
  refreshCopy: change('r', 'refresh copy', 'Refresh the standby copy now'),
  backUp: change('b', 'back up', 'Make a backup now'),
  restore: change(
    'B',
    'restore',
    'Return to the newest backup, or to the selected backup or older data; asks first',
  ),
} as const;
