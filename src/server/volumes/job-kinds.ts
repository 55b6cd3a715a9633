/** What the leader does for each kind of job on a volume. */

import { restoreKind } from '../backups/app-restore/job.ts';
import { backupJob } from './backups/backup-job.ts';
import { importJob } from './backups/restore-job.ts';
import type { JobKinds } from './jobs.ts';
import { moveKind } from './move.ts';
import { standbyKind } from './standby.ts';
import { switchKind, undoKind } from './undo.ts';

export const jobKinds: JobKinds = {
  copy: standbyKind,
  move: moveKind,
  backup: backupJob,
  restore: restoreKind,
  import: importJob,
  undo: undoKind,
  switch: switchKind,
};
