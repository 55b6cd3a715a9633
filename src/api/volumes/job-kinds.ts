/** What the leader does for each kind of job on a volume. */
import { backupJob } from './backups/backup-job.ts';
import { importJob, restoreJob } from './backups/restore-job.ts';
import type { JobKinds } from './jobs.ts';

export const jobKinds: JobKinds = { backup: backupJob, restore: restoreJob, import: importJob };
