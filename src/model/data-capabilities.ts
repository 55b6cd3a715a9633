/** The rows of `capabilities.ts` for backups, restores and failover. */

export const dataCapabilities = {
  // An older host would send the whole directory.
  changedDownloads: { cells: 'changed-downloads', what: 'skep volume get --changed', format: 1 },
  // Groups form automatically, so they must not block a rollback. Without the fields, each volume keeps its own pair.
  recoveryGroups: {
    servers: 'recovery-groups',
    what: 'recovery groups',
    format: 1,
    fields: { volume: ['sets.recoveryGroup', 'standby.separation', 'preferredHome'] },
  },
  // An older leader would run no backups, and an older cell would delete backups that a manifest refers to.
  clusterBackups: {
    servers: 'cluster-backups',
    cells: 'cluster-backups',
    what: 'cluster backups',
    format: 4,
    fields: {
      volume: ['noBackup', 'backup.ofCluster', 'backup.forCluster', 'backup.inRun', 'job.run'],
      revision: ['volumes.backup'],
      event: ['type=backup.changed', 'type=backup.ended'],
    },
  },
  suspendedBackups: {
    servers: 'suspended-backups',
    what: "keeping a volume's backup settings while backups are off",
    format: 5,
    fields: { volume: ['suspendedBackup'] },
  },
  skippedBackups: {
    servers: 'skipped-backups',
    what: 'retaining backups that were skipped during a restore',
    format: 5,
    fields: { volume: ['skippedBackups', 'skippedUntil'] },
  },
  backupExcludes: {
    servers: 'backup-excludes',
    cells: 'backup-excludes',
    what: 'excluding paths from backups',
    format: 5,
    fields: { volume: ['backup.exclude', 'suspendedBackup.exclude'] },
  },
  // The target or the next backup provides these again.
  backupStatus: {
    what: 'tracking damaged and partial backups',
    format: 1,
    fields: {
      clusterBackup: ['faults', 'deletedVolumes', 'last.parts'],
      volume: [
        'backup.setBy',
        'backup.warnings',
        ...['backup.last', 'backup.forCluster', 'job.backup', 'restored.backup'].flatMap((backup) =>
          ['group', 'exclude', 'isPartial'].map((field) => `${backup}.${field}`),
        ),
      ],
    },
  },
  // As the leader, an older server would restore only the first volume of a group.
  smallRestores: {
    servers: 'small-restores',
    cells: 'small-restores',
    what: 'restoring applications, volume groups and copies',
    format: 5,
    fields: {
      volume: ['job.stops', 'job.application', 'job.copy'],
      application: ['apply.completed'],
      rehearsal: ['purpose=restore'],
    },
  },
  // Hosts report this again if an older server drops it.
  anonymousStarts: {
    what: 'the start history of anonymous volumes',
    format: 1,
    fields: { presence: ['lastStarts.withAnonymousVolume'] },
  },
  // If an older server drops these, the stored message still explains the failure.
  failureCauses: {
    what: 'failure causes',
    format: 1,
    fields: { schedule: ['runs.blockedBy'], volume: ['standby.failed.ranOut'] },
  },
  // These hosts also mark the errors that mean damage.
  backupChecks: { cells: 'backup-checks', what: 'checking backup repositories', format: 1 },
  volumeFiles: { cells: 'volume-files', what: 'reading files from backups and copies', format: 1 },
  // As the leader, an older server would treat every volume like the first one.
  applicationMoves: {
    servers: 'application-moves',
    what: 'moving applications',
    format: 6,
    fields: { volume: ['job.isApplication'] },
  },
  // As the leader, an older server would never lift a block.
  handovers: {
    servers: 'handovers',
    cells: 'handovers',
    what: 'moving volumes while Docker is down',
    format: 6,
    fields: { volume: ['job.blockedPair'], presence: ['failover.blocked'] },
  },
  failoverDrills: {
    servers: 'failover-drills',
    cells: 'failover-drills',
    what: 'failover drills',
    format: 6,
    fields: {
      application: ['lastDrill'],
      rehearsal: ['purpose=failover', 'volumes.from.how=standby', 'volumes.from.how=primary'],
    },
  },
  // The recovery record already locks out older releases.
  recoveries: { what: 'restores on new hosts', format: 1, fields: { authorities: ['recoveredAt'] } },
  failover: {
    servers: 'failover',
    cells: 'failover',
    what: 'automatic failover',
    format: 5,
    fields: {
      volume: ['failover', 'mirror', 'sets.lostWrites', 'job.switched.leftBehind'],
      revision: ['failover', 'volumes.failover'],
    },
  },
  // If an older server drops these, hosts check their copies again, and a retained copy remains an old copy.
  copyChecks: {
    cells: 'copy-checks',
    what: 'checking and comparing copies',
    format: 1,
    fields: { volume: ['sets.fingerprint', 'sets.damage', 'sets.retainedFor'] },
  },
  // The primary's host reports these again if an older server drops them.
  mirrorChecks: {
    what: 'checking mirrors',
    format: 1,
    fields: {
      volume: ['mirror.followers.mark', 'mirror.retired.mark', 'mirror.outage', 'mirror.unreadableFile'],
      presence: ['found', 'moreFound'].flatMap((list) => [
        `volumeDisk.${list}.isSealed`,
        `volumeDisk.${list}.isAltered`,
      ]),
    },
  },
  // If an older server drops these, hosts report their pools again, and the event log still lists deleted snapshots.
  poolStatus: {
    what: 'monitoring storage pools',
    format: 1,
    fields: { presence: ['volumeDisk.pool'], volume: ['pruned'] },
  },
  mirrorFallback: {
    servers: 'mirror-fallback',
    what: 'periodic copies for databases that cannot be mirrored',
    format: 6,
    fields: { volume: ['fallback'] },
  },
  // If an older server drops this, the next successful check or deployment sets it again.
  fallbackConsent: {
    what: 'allowing a mirror to fall back',
    format: 1,
    fields: { volume: ['mirror.mayFallBack'] },
  },
  // The leader and hosts repeat their checks if an older server drops these.
  failoverVerdicts: {
    what: 'failover verdicts',
    format: 1,
    fields: {
      application: ['hasFailover', 'spareHosts'],
      presence: ['engineDownAt'],
      volume: ['failover.attemptAt', 'failover.obstacle.isPending', 'failover.obstacle.isHomeSilent'],
    },
  },
  // Hosts and the leader report these again if an older server drops them.
  standbyChecks: {
    what: 'checking standby hosts',
    format: 1,
    fields: { volume: ['standby.obstacle'], presence: ['failover'] },
  },
} as const;
