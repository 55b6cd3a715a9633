/** The keys of the pages of volumes: a part of the table in ../actions.ts. */

import { change } from '../action.ts';

export const volumeActions = {
  takeOver: change(
    ['t'],
    'take over',
    'Continue with the standby copy, because the home is lost; asks first',
  ),
  cancelJob: change(['z'], 'cancel', 'End the move, copy, backup or restore in progress'),
  moveVolume: change(['ctrl-g'], 'move', 'Move the volume and its instances to another cell'),
  standbyOn: change(['K'], 'standby', 'Keep a standby copy on another cell, or change how often and where'),
  standbyOff: change([], 'standby off', 'Keep no standby copy, and delete the one that exists'),
  refreshCopy: change(['X'], 'refresh copy', 'Refresh the standby copy now'),
  backUp: change(['b'], 'back up', 'Make a backup now'),
  restore: change(
    ['B'],
    'restore',
    'Return to the newest backup, or to the selected backup or older data; asks first',
  ),
} as const;
