/** The rows of problem-codes.ts that are about volumes and backups. */

const volume = { subject: 'volume', list: 'volumes', coveredBy: ['volume.takeover'] } as const;
const volumeError = { ...volume, error: 'volumes have problems' } as const;
const volumeWarning = { ...volume, warning: 'volumes need attention' } as const;

export const volumeKinds = {
  'volume.home': {
    ...volumeError,
    ...volumeWarning,
    means:
      'the host that stores the volume is down, has lost the data, or has a full or unreadable disk. If the volume is unused, this is only a warning. For a volume with failover, this also reports that Docker is down on its host',
  },
  'volume.conflict': {
    ...volumeError,
    means: 'a host has conflicting data for the volume, so nothing that mounts it can start',
  },
  'volume.outside-writer': {
    ...volumeError,
    means: 'a container that Skep does not manage can write to the volume while a service is using it',
  },
  'volume.exposed': {
    ...volumeError,
    means:
      'its data could not be renamed out of its Docker volume, so Compose can open it and Docker can prune it',
  },
  'lrp.writers': {
    subject: 'service',
    error: 'databases have several writers',
    means:
      "several instances of the service write to one database's files, through a mount that is not marked as shared",
  },
  'app.original': {
    subject: 'application',
    error: 'applications also run under Compose',
    means:
      'a container that the application was migrated from is running again. If it has opened live data, Skep freezes it',
  },
  'cell.unfenced': {
    subject: 'host',
    error: 'hosts cannot fence their containers',
    means:
      'the host kept running for two minutes after its agent stopped, so its volumes do not fail over automatically until the agent is back',
  },
  'volume.fenced': {
    ...volumeError,
    means:
      'its host is blocking traffic to its services until it can confirm that the volume has not failed over',
  },
  'volume.blocked': {
    ...volumeError,
    means: 'its database cannot accept writes, because it is still waiting for its mirror',
  },
  'volume.newer': {
    ...volumeError,
    means:
      "the volume's data was written by a newer image than the one in the restored cluster state, so Skep does not start the older image",
  },
  'volume.backup': { ...volumeError, means: "the volume's last backup failed" },
  'volume.drill': {
    ...volumeError,
    means: "the volume's last restore drill failed. Clears when a drill passes",
  },
  'volume.times': {
    ...volumeWarning,
    subject: 'volume:job',
    means: 'a backup or restore drill schedule is ambiguous; see `schedule.times`',
  },
  'volume.backup-late': {
    ...volumeWarning,
    means: "the volume's backup is an hour overdue, or six hours overdue if a backup is in progress",
  },
  'volume.backup-settings': {
    ...volumeWarning,
    means:
      "the volume's backup settings come from a restored cluster state. No backups are deleted until you confirm the settings",
  },
  'volume.backup-target': {
    ...volumeWarning,
    means: "the volume's backups are unreachable, or are stored on the same host as the volume",
  },
  'volume.failed-over': {
    ...volumeWarning,
    subject: 'volume:copy',
    means:
      'it failed over automatically, and an old copy has the writes that were lost. Clears when you delete or reactivate that copy',
  },
  'volume.retained': {
    ...volumeWarning,
    subject: 'volume:copy',
    means:
      'the volume was emptied or its standby copy was damaged, so Skep retained an earlier copy. Clears when you delete or activate that copy',
  },
  'app.unprotected': {
    subject: 'application',
    warning: 'applications would not survive a host failure',
    means:
      'the application uses failover, but one of its services, routes, images or mounts depends on a single host',
  },
  'volume.unprotected': {
    ...volumeWarning,
    means: 'failover is enabled, but the volume would not fail over if its host failed now',
  },
  'volume.fallback': {
    ...volumeWarning,
    means:
      'its database can no longer be mirrored, and uses periodic copies. Clears when you return to a mirror or set `mirror: false`',
  },
  'volume.separated': {
    ...volumeWarning,
    means:
      "it could not sync with its application's other volumes, so it would fail over from a different instant. Clears when it rejoins them",
  },
  'volume.mirror': {
    ...volumeWarning,
    means:
      'an unreadable file prevents a new mirror, or the previous mirror may have commits that the database lacks',
  },
  'volume.standby': {
    ...volumeWarning,
    means:
      'its standby copy is out of date, damaged, missing or unreachable, or the standby host cannot run its services',
  },
  'volume.incomplete': {
    ...volumeWarning,
    means: "data in one of the image's `VOLUME` paths is not included in backups or volume copies",
  },
  'volume.changed': { ...volumeWarning, means: "an update was rolled back, but the volume's data was not" },
  'volume.pruned': {
    ...volumeWarning,
    means: 'in the last hour, Skep deleted a rollback snapshot to keep a storage pool from filling',
  },
  'volume.unknown': {
    ...volumeWarning,
    subject: 'volume:host:copy',
    means: 'a host has volume data that is not recorded in the cluster state',
  },
} as const;

const pool = { subject: 'host', list: 'cells' } as const;

export const poolKinds = {
  'pool.unmounted': { ...pool, error: 'pools not mounted', means: "the host's storage pool is not mounted" },
  'pool.low': {
    ...pool,
    error: 'pools almost out of space',
    warning: 'pools nearly full',
    means: "the host's storage pool has less than 20% free (warning) or less than 10% free (error)",
  },
  'pool.disk-low': {
    ...pool,
    warning: 'disks nearly full',
    means: "the disk that holds the pool's loop file has less than 20% free",
  },
  'pool.sparse': {
    ...pool,
    warning: 'pools not preallocated',
    means:
      "the pool's loop file has lost its preallocation, so a full disk would make writes to volumes fail",
  },
} as const;

export const backupKinds = {
  'backup.foreign': {
    error: '',
    means: 'the cluster backup target belongs to another cluster, so this cluster is not being backed up',
  },
  'backup.failed': { error: '', means: 'the last cluster backup failed' },
  'backup.damaged': {
    error: '',
    means: 'the weekly integrity check found that a restore would be incomplete',
  },
  'backup.incomplete': {
    warning: '',
    means: 'a volume or image is missing or out of date in the latest cluster backup',
  },
  'backup.full': {
    warning: '',
    means: 'the backup target was full in the last week, so backups of bind mounts were deleted to make room',
  },
  'backup.late': {
    warning: '',
    means: 'the cluster backup is an hour overdue, or six hours overdue if a backup is in progress',
  },
  'backup.local': { warning: '', means: "cluster backups are stored on one of the cluster's own hosts" },
} as const;
