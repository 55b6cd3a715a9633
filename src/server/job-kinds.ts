/** The leader's implementation of each kind of volume job. */

import { backupJob } from './backups/volumes/backup-job.ts';
import { importJob } from './backups/volumes/restore-job.ts';
import { restoreKind, switchOrUndoKind } from './recovery/app-restore/job.ts';
import type { JobKinds } from './volumes/jobs.ts';
import { moveKind } from './volumes/move.ts';
import { upgradeKind } from './volumes/postgres-upgrade.ts';
import { standbyKind } from './volumes/standby.ts';
import { undoKind } from './volumes/undo.ts';

export const jobKinds: JobKinds = {
  copy: standbyKind,
  move: moveKind,
  backup: backupJob,
  restore: restoreKind,
  import: importJob,
  undo: undoKind,
  switch: switchOrUndoKind,
  upgrade: upgradeKind,
};
