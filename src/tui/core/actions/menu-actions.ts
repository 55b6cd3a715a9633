/** Resource actions that have no key and appear in the menu. Part of the table in ../actions.ts. */
import { type Action, change } from './action.ts';

export const menuActions = {
  start: change([], 'start', 'Start stopped services'),
  approve: change([], 'approve', 'Review and deploy the pending commit'),
  sync: change([], 'sync', 'Deploy the latest commit now'),
  applyFile: change([], 'up', 'Deploy a local Compose file'),
  rehearse: change([], 'rehearse', 'Test a Compose file or backup on an isolated copy'),
  moveApp: change([], 'move', "Move the application's volumes to another host"),
  drillApp: change([], 'drill', 'Test a failover on clones of the standby copies'),
  copyFrom: { ...change([], 'copy from', 'Copy a file from the container'), right: 'console' },
  copyTo: { ...change([], 'copy to', 'Copy a local file into the container'), right: 'console' },
  exportVolume: change([], 'export', 'Export the volume to a local tar file'),
  reboot: change([], 'reboot', 'Drain and reboot the host'),
  takeWay: change([], 'plan', 'Show the plan for this fix'),
  label: change([], 'label', 'Set or remove host labels'),
} as const satisfies Readonly<Record<string, Action>>;
