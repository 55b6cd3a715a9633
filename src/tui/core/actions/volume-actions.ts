/** Keys for the volume pages. Part of the table in ../actions.ts. */

import { change } from './action.ts';

export const volumeActions = {
  takeOver: change(
    ['t'],
    'fail over',
    "Fail over to the standby copy if the volume's host is down, after confirmation",
  ),
  cancelJob: change(['z'], 'cancel', 'Cancel the move, sync, backup or restore in progress'),
  moveVolume: change(['ctrl-g'], 'move', 'Move the volume and its instances to another host'),
  standbyOn: change(['K'], 'standby', 'Keep a standby copy on another host, or change its settings'),
  standbyOff: change([], 'standby off', 'Disable and delete the standby copy'),
  refreshCopy: change(['X'], 'sync copy', 'Sync the standby copy now'),
  backUp: change(['b'], 'back up', 'Create a backup now'),
  restore: change(
    ['B'],
    'restore',
    'Restore the selected backup or old copy (default: latest backup) after confirmation',
  ),
} as const;
