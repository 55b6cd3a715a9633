/** Applies a volume's retention. Verification comes first, so that nothing is deleted from a damaged repository. */

import { asDamage } from '../../../api/backups/damage.ts';
import type { AskOf } from '../../../api/volumes/backup-asks.ts';
import { expiredBackups, safeguardedBackups } from '../../../model/retention.ts';
import { volumeText } from '../../../model/volume-use.ts';
import { backupsAmong } from '../core/restic-text.ts';
import type { OpenRepository } from './ports.ts';
import type { Work } from './work.ts';

const verify = (repository: OpenRepository, percent: number): Promise<void> =>
  repository.check(percent).catch((error: unknown) => {
    throw asDamage(error);
  });

export async function checkRepository(repository: OpenRepository): Promise<void> {
  // An unreachable target fails here, so it is not reported as damaged.
  await repository.snapshots();
  await verify(repository, 0);
}

export async function tidyRepository(
  work: Pick<Work, 'report'>,
  repository: OpenRepository,
  { volume, keep, safeguardsAt, verifyPercent, spared = [] }: AskOf<'tidyBackups'>,
): Promise<void> {
  const own = (await repository.snapshots()).filter((snapshot) => snapshot.volume === volumeText(volume));

  if (verifyPercent !== undefined) {
    work.report('verifying the repository');
    await verify(repository, verifyPercent);
  }

  work.report('removing old backups');
  const unfinished = own.flatMap(({ id, isBackup }) => (isBackup ? [] : id));
  const backups = backupsAmong(own);
  const kept = [...spared, ...(safeguardsAt === undefined ? [] : safeguardedBackups(backups, safeguardsAt))];
  const expired = expiredBackups(keep, backups).filter((id) => !kept.includes(id));
  await repository.forget([...unfinished, ...expired]);
  if (verifyPercent !== undefined) await repository.prune();
}
