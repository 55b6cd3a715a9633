/** Restores the backup's bind-mounted directories on the new hosts, before any service starts. */

import { messageOf } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { directoryText } from '../../../model/backup-manifest.ts';
import { isWithin } from '../../../model/host-mounts.ts';
import type { Cli } from '../../session/cli.ts';
import type { Visits } from '../members.ts';
import type { RestorePlan } from './core/plan.ts';
import { runStep } from './host-steps.ts';

/**
 * Returns the failures.
 * @param isResumed an earlier run may have filled the directories, so files are to be expected
 */
export async function restoreDirectories(
  cli: Cli,
  visits: Visits,
  { directories }: RestorePlan,
  isResumed: boolean,
): Promise<string[]> {
  const failures: string[] = [];
  const restoreOnHost = async (own: RestorePlan['directories']): Promise<void> => {
    const failed: string[] = [];
    for (const { directory, host } of own) {
      const { path, from, backup } = directory;
      // Filling an inner directory would make the next attempt keep the outer one as it is.
      if (failed.some((outer) => isWithin(path, outer))) continue;

      const name = directoryText({ host: host.name, path });
      cli.note(`Restoring ${name}…`);
      try {
        const { remote } = await visits.visit(host.destination);
        if ((await runStep(cli, remote, { step: 'directory', from, backup: backup.id, path })) === '')
          continue;
        const kept = `${name} already has files, which were kept. To get its backup: skep backup restore-dir ${shellWord(path)} --host ${host.name} --to PATH`;
        if (isResumed) cli.note(kept);
        else failures.push(kept);
      } catch (error) {
        cli.signal.throwIfAborted();
        failed.push(path);
        failures.push(
          `Could not restore ${name}: ${messageOf(error)}. Fix the cause, then run this command again.`,
        );
      }
    }
  };
  await Promise.all([...Map.groupBy(directories, ({ host }) => host.name).values()].map(restoreOnHost));
  return failures;
}
