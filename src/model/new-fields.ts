/**
 * The fields that this release adds to stored records and to requests for hosts (kind `request`). Paths traverse arrays
 * implicitly, and maps with `*`. Empty both lists after a release. test/repo/stored-fields.test.ts checks them.
 */

type Field = readonly [kind: string, path: string];

/** The previous release must never see these. They are refused until it is gone, and then stored in the new format. */
export const guardedFields: readonly Field[] = [
  ['volume', 'adopted.isExclusive'],
  ['volume', 'owner'],
  ['volume', 'job.point'],
  ['rehearsal', 'volumes.from.point'],
  ['rehearsal', 'volumes.from.how=point'],
  ['volume', 'failover.mirror=true'],
  ['revision', 'failover.mirror=true'],
  ['revision', 'volumes.failover.mirror=true'],
  ['migration', 'containers.mounts.resolvedSource'],
  ['desired', 'service.publish.mode'],
  ['revision', 'services.lrp.service.publish.mode'],
  ['revision', 'localPorts'],
  ['revision', 'restorePoints'],
  ['application', 'restorePoints'],
  ['revision', 'services.lrp.sharedMounts'],
  ['revision', 'services.update.onFailure'],
  ['revision', 'services.update.imageUpgradesData'],
  ['application', 'apply.upgradePostgres'],
  ['volume', 'job.kind=upgrade'],
  ['volume', 'job.postgres'],
  ['volume', 'ended.*.since'],
  ['volume', 'job.timeoutMs'],
  ['volume', 'job.switched.at'],
  ['volume', 'job.switched.oldSet'],
  ['volume', 'job.switched.changedAt'],
  ['volume', 'job.switched.tables'],
  ['volume', 'job.switched.rows'],
  ['rehearsal', 'volumes.upgrade'],
  ['request', 'ask.backup.subpaths'],
  ['request', 'ask.backup.upgrade'],
  ['request', 'ask.backup.action=findPostgres'],
  ['request', 'ask.backup.action=upgradePostgres'],
  ['cellSpec', 'pendingDrain'],
  ['application', 'staging'],
  ['clusterBackup', 'bindMounts'],
  ['request', 'ask.action=files'],
  ['request', 'ask.action=points'],
  ['request', 'ask.backup.action=backUpDirectories'],
  ['request', 'ask.backup.action=holdChecks'],
  ['request', 'ask.backup.action=inspectDirectories'],
  ['request', 'ask.backup.action=restoreDirectory'],
  ['request', 'ask.backup.container'],
  ['request', 'ask.backup.directories'],
  ['request', 'ask.backup.measureMs'],
  ['request', 'ask.backup.paths'],
  ['request', 'ask.compose.findsData'],
  ['request', 'ask.files'],
  ['request', 'ask.foreign.action=attach'],
  ['request', 'ask.foreign.ifNeeded'],
  ['request', 'kind=deleteOldState'],
  ['request', 'stopped'],
];

/** The previous release can safely drop these, for example because a host reports them again. */
export const droppableFields: readonly Field[] = [
  ['volume', 'standby.failed.missesWrites'],
  ['application', 'apply.pausedSchedules'],
  ['desired', 'sharedMounts'],
  ['desired', 'formerWriters'],
  ['volume', 'failover.cannotFence'],
  ['alertChannel', 'logLines'],
  ['application', 'replaced'],
  ['clusterBackup', 'run.application'],
  ['clusterBackup', 'ended.application'],
  ['clusterBackup', 'last.bindMounts'],
  ['clusterBackup', 'full'],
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
  ['presence', 'volumeDisk.points'],
  ['quorum', 'formerServers'],
  ['application', 'services.runsAlone'],
  ['rollout', 'change.onFailure'],
  ['rollout', 'change.changedData'],
  ['rollout', 'change.wasHealthy'],
  ['presence', 'serving.oldState'],
  ['roster', 'cells.*.version'],
  ['request', 'ask.backup.lastResortMs'],
  ['request', 'ask.backup.safeguardsAt'],
  ['request', 'ask.foreign.mounted'],
];

function has(value: unknown, path: readonly string[], wanted: string | undefined): boolean {
  if (Array.isArray(value) && (path.length > 0 || wanted !== undefined))
    return value.some((item) => has(item, path, wanted));
  const [name, ...rest] = path;
  if (name === undefined)
    return wanted === undefined ? value !== undefined : (value === true ? 'true' : value) === wanted;
  if (typeof value !== 'object' || value === null) return false;
  return has(name === '*' ? Object.values(value) : (value as Record<string, unknown>)[name], rest, wanted);
}

const guardedByKind = Map.groupBy(
  guardedFields.map(([kind, text]) => {
    const [path = '', wanted] = text.split('=');
    return { kind, path: path.split('.'), wanted };
  }),
  ({ kind }) => kind,
);

export const hasGuardedField = (kind: string, value: object): boolean =>
  guardedByKind.get(kind)?.some(({ path, wanted }) => has(value, path, wanted)) === true;
