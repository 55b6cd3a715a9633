/** The fields that 0.6.0 adds to stored records. They share one capability. */

type Field = readonly [kind: string, path: string];

/** A record with one of these fields is stored in format 7, which 0.5.0 does not modify. */
const guardedFields: readonly Field[] = [
  ['volume', 'adopted.isExclusive'],
  ['volume', 'owner'],
  ['volume', 'failover.mirror=true'],
  ['revision', 'failover.mirror=true'],
  ['revision', 'volumes.failover.mirror=true'],
  ['migration', 'containers.mounts.resolvedSource'],
  ['desired', 'service.publish.mode'],
  ['revision', 'services.lrp.service.publish.mode'],
  ['revision', 'localPorts'],
  ['revision', 'services.lrp.sharedMounts'],
  ['revision', 'services.update.onFailure'],
  ['cellSpec', 'pendingDrain'],
  ['clusterBackup', 'bindMounts'],
];

/** Fields that 0.5.0 can safely drop, such as those that a host reports again. */
const droppableFields: readonly Field[] = [
  ['volume', 'standby.failed.missesWrites'],
  ['application', 'apply.pausedSchedules'],
  ['desired', 'sharedMounts'],
  ['desired', 'formerWriters'],
  ['volume', 'failover.cannotFence'],
  ['alertChannel', 'logLines'],
  ['clusterBackup', 'last.bindMounts'],
  ['clusterBackup', 'hasExplicitKeep'],
  ['clusterBackup', 'hasExplicitPauseLimit'],
  ['volume', 'backup.hasExplicitKeep'],
  ['volume', 'backup.hasExplicitPauseLimit'],
  ['volume', 'suspendedBackup.hasExplicitKeep'],
  ['volume', 'suspendedBackup.hasExplicitPauseLimit'],
  ['presence', 'runningOriginals'],
  ['presence', 'exposedVolumes'],
  ['restored', 'awaitsRevocations'],
  ['presence', 'instanceFiles'],
  ['quorum', 'formerServers'],
  ['application', 'services.runsAlone'],
  ['rollout', 'change.onFailure'],
  ['rollout', 'change.changedData'],
  ['rollout', 'change.wasHealthy'],
  ['presence', 'serving.oldState'],
];

const pathsByKind = (fields: readonly Field[]): Record<string, string[]> =>
  Object.fromEntries(
    [...Map.groupBy(fields, ([kind]) => kind)].map(([kind, group]) => [kind, group.map(([, path]) => path)]),
  );

export const format7 = {
  servers: 'format-7',
  cells: 'format-7',
  what: 'this feature',
  format: 7,
  fields: pathsByKind(guardedFields),
};

export const format7Hints = { what: 'this feature', format: 1, fields: pathsByKind(droppableFields) };
