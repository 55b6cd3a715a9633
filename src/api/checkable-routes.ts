/** The requests that `--plan` has the server validate. Their handlers change nothing before they reach `endDryRun`. */
export const checkableRoutes = [
  'removeVolume',
  'renameVolume',
  'restoreVolume',
  'useVolumeSet',
  'moveVolume',
  'takeOverVolume',
  'cancelVolumeJob',
  'removeStandby',
  'startUndo',
  'removeKeptData',
  'recoverKeptData',
  'setVolumeBackup',
  'removeVolumeBackup',
  'startVolumeBackup',
  'coverVolume',
  'setClusterBackup',
  'removeClusterBackup',
  'removeBackup',
  'removeImage',
  'setSecret',
  'removeSecret',
  'removeLrp',
  'removeApplication',
  'endRehearsal',
  'deleteTask',
  'removeSchedule',
  'removeRoute',
  'forgetCell',
] as const;

export type CheckableRoute = (typeof checkableRoutes)[number];

export const isCheckable = (name: string): name is CheckableRoute =>
  (checkableRoutes as readonly string[]).includes(name);
