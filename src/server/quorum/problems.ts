/** Servers whose last backup of the store has failed. */
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import type { ClusterState } from '../../store/core/state.ts';

export function storeBackupProblems({ lastBackups, servers }: ClusterState): FoundProblem[] {
  return [...lastBackups.values()]
    .filter(({ type, subject }) => type === 'backup.failed' && servers.has(subject))
    .map(({ subject, at, message }) =>
      problem('store.backup', {
        subject,
        since: at,
        short: `backup of the store failed on ${subject}`,
        text: `server ${subject} made ${message}`,
        hint: 'fix that, then run on that host: skep backup save',
      }),
    );
}
