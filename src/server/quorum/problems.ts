/** Store problems: etcd is full, or a server's last backup failed. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { advice } from '../../base/core/advice.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ServerHealth } from './server-health.ts';

export function storeFullProblems(statuses: ServerHealth['statuses']): FoundProblem[] {
  if (![...(statuses?.values() ?? [])].some(({ isFull }) => isFull === true)) return [];
  return [
    problem('store.full', {
      short: 'etcd is full',
      text: 'etcd has reached its storage quota. Containers keep running, but the cluster cannot apply changes or replace instances',
      ...advice({
        text: 'remove unused resources, wait five minutes, then defragment etcd',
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
        short: `cluster state backup failed on ${subject}`,
        text: `server ${subject}: ${message}`,
        hint: 'fix the cause, then log in to that host and run: skep backup save',
      }),
    );
}
