/** Actions of things that have no key, and stand in the menu: a part of the table in ../actions.ts. */
import { type Action, change } from '../action.ts';

export const menuActions = {
  start: change([], 'start', 'Start what was stopped'),
  approve: change([], 'approve', 'Show the plan of the commit that waits, and apply it'),
  sync: change([], 'sync', 'Apply the newest commit now'),
  applyFile: change([], 'up', 'Apply a Compose file of this machine'),
  rehearse: change([], 'rehearse', 'Try a Compose file or a backup on a copy'),
  copyFrom: { ...change([], 'copy from', 'Copy a file from it to this machine'), right: 'console' },
  copyTo: { ...change([], 'copy to', 'Copy a file of this machine into it'), right: 'console' },
  exportVolume: change([], 'export', 'Write its data to a tar file on this machine'),
  reboot: change([], 'reboot', 'Move its work away, and reboot the host'),
  takeWay: change([], 'plan', 'Open the plan of this way out of a problem'),
  label: change([], 'label', 'Set or remove labels of the host'),
} as const satisfies Readonly<Record<string, Action>>;
