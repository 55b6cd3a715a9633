/** The problems of the store: it is full, or a server's last backup of it has failed. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ServerHealth } from './server-health.ts';

export function storeFullProblems(statuses: ServerHealth['statuses']): FoundProblem[] {
  if (![...(statuses?.values() ?? [])].some(({ isFull }) => isFull === true)) return [];
  return [
    problem('store.full', {
      short: 'the store is full',
      text: 'the store has used up its quota. Containers continue, but nothing is changed or replaced',
      ...advice({
        text: 'remove what you do not need, wait five minutes, then',
        command: ['server', 'defrag'],
      }),
    }),
  ];
}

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
