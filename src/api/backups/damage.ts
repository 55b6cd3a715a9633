/** Distinguishes a damaged repository from one that is only busy, slow or full. */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { storePath } from '../../model/backup-manifest.ts';
import { parseTarget } from '../../model/backup-target.ts';
import type { ClusterBackup } from '../../model/cluster-backup.ts';
import { faultsAffecting } from '../../model/restorable.ts';

/** Released clients expect the code `Unavailable`, so `field` is what marks the damage. */
export const damageError = (message: string): SkepError =>
  new SkepError('Unavailable', message, { field: 'repository' });

export const reportsDamage = (error: unknown): boolean =>
  error instanceof SkepError && error.code === 'Unavailable' && error.field === 'repository';

/** `field` tells a full target from a full disk on the host. */
export const fullTargetError = (message: string): SkepError =>
  new SkepError('InsufficientResources', message, { field: 'target' });

export const reportsFullTarget = (error: unknown): boolean =>
  error instanceof SkepError && error.code === 'InsufficientResources' && error.field === 'target';

/** Treats a failed check as damage. Use only for a repository that was just listed successfully. */
export function asDamage(error: unknown): unknown {
  if (error instanceof SkepError && error.code !== 'Unavailable') return error;
  return damageError(`the repository is damaged: ${messageOf(error)}`);
}

/** Classifies the output of restic, which comes without an error code. */
export const describesDamage = (text: string): boolean =>
  /is damaged: |repository contains errors|ciphertext verification failed/.test(text);

export function damageRemedy(target: string, part: string): string {
  if (part === storePath)
    return `repair ${target}/${part} with restic and run 'skep backup now', or switch to an empty target with 'skep backup to TARGET'`;
  const place = parseTarget(part) === undefined ? `${target}/${part}` : part;
  return `repair ${place} with restic, or rename it so that Skep starts a new repository. Then run 'skep backup now'`;
}

export const remediesFor = ({ target, faults, last }: ClusterBackup): string[] =>
  (last ? faultsAffecting(faults, last) : []).flatMap(({ part, backups }) =>
    backups ? [] : damageRemedy(target, part),
  );
