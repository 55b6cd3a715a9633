/** Connects the logs to the other parts of a cell. */
import type { CellOptions, CellParts } from '../cell-parts.ts';
import type { Assigned } from '../core/assignments.ts';
import type { ContainerIdentity } from '../core/container.ts';
import type { CellSecrets } from '../secrets/cell-secrets.ts';
import { CellLogs } from './cell-logs.ts';
import { lazySearch } from './search/lazy-search.ts';

export function startLogs(
  options: CellOptions & { assigned(): Assigned; onChange(): void },
  secrets: CellSecrets,
): CellLogs | undefined {
  const { logFiles } = options;
  function applicationOf({ kind, guid, instanceGuid }: ContainerIdentity): string | undefined {
    const { lrps, tasks } = options.assigned();
    if (kind === 'task') return tasks.get(guid)?.domain;
    // After a crash, only the replacement instance is assigned.
    return (lrps.get(instanceGuid) ?? [...lrps.values()].find(({ desired }) => desired.guid === guid))
      ?.desired.domain;
  }
  return (
    logFiles && new CellLogs({ ...options, ...logFiles, secrets, applicationOf, onTrouble: options.onChange })
  );
}

/** Returns the log services used by the cell's streams. */
export function logStreams({ logs, clock, config }: CellParts) {
  return { logs, logSearch: logs && lazySearch({ store: logs, clock, cellId: config.cellId }) };
}
