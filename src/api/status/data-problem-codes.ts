/** The rows of problem-codes.ts that are about volumes and backups. */

const volume = { subject: 'volume', list: 'volumes', coveredBy: ['volume.takeover'] } as const;
const volumeError = { ...volume, error: 'volumes have problems' } as const;
const volumeWarning = { ...volume, warning: 'volumes need a look' } as const;

export const volumeKinds = {
  'volume.home': {
    ...volumeError,
    ...volumeWarning,
    means:
      'its home is away, has lost the data, or has a full or unreadable disk. A warning if nothing uses it',
  },
  'volume.conflict': { ...volumeError, means: 'a cell has other data of it, so nothing starts on it' },
  'volume.newer': {
    ...volumeError,
    means: 'a later image has written to it than the restored store knows, so the earlier one does not start',
  },
  'volume.backup': { ...volumeError, means: 'its last backup failed' },
  'volume.drill': {
    ...volumeError,
    means: 'the last drill of its backups failed. It ends with the next that passes',
  },
  'volume.times': {
    ...volumeWarning,
    subject: 'volume:job',
    means: 'as `schedule.times`, for its backups or drills',
  },
  'volume.backup-late': {
    ...volumeWarning,
    means: 'its backup is an hour late, or six hours if it has begun',
  },
  'volume.backup-target': { ...volumeWarning, means: 'its backups lie on its own host, or out of its reach' },
  'volume.standby': { ...volumeWarning, means: 'its standby copy is late, missing or out of reach' },
  'volume.incomplete': { ...volumeWarning, means: 'its backups and copies lack a `VOLUME` of the image' },
  'volume.changed': { ...volumeWarning, means: 'an update was rolled back, and the data was not' },
  'volume.unknown': {
    ...volumeWarning,
    subject: 'volume:host:copy',
    means: 'a cell has data that the records do not name',
  },
} as const;

export const backupKinds = {
  'backup.foreign': {
    error: '',
    means: 'another cluster owns the target of `skep backup to`, so this one makes no backups',
  },
  'backup.failed': { error: '', means: 'the last backup of the cluster failed' },
  'backup.damaged': { error: '', means: 'the weekly check has found that a restore would miss something' },
  'backup.incomplete': {
    warning: '',
    means: 'the newest backup of the cluster lacks a volume or an image, or has only an earlier state of it',
  },
  'backup.late': {
    warning: '',
    means: 'the backup of the cluster is an hour late, or six hours if it has begun',
  },
  'backup.local': { warning: '', means: 'the backups of the cluster lie on one of its own hosts' },
} as const;
