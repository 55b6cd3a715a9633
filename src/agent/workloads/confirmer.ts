/**
 * Asks the servers which unassigned containers to keep. A container is stopped only if a quorum-backed response omits
 * it; without a response, everything keeps running. After a restore, even an empty list is sent, because the servers
 * wait for it. Also checks whether crashed containers' LRPs still exist, since their logs are kept for that long.
 */

import { cellRequests } from '../../api/cells/cell-protocol.ts';
import { type Loop, startLoop } from '../../base/loop.ts';
import type { CellContext } from '../cell-context.ts';
import type { Instances } from './instances.ts';
import type { Tasks } from './tasks.ts';

/** Maximum number of instances, and of tasks, per request. */
const maxAsked = 1_000;

export function startConfirmer(cell: CellContext, instances: Instances, tasks: Tasks): Loop {
  const { clock, log, rng, signal } = cell;
  return startLoop({
    name: 'confirm',
    clock,
    log,
    rng,
    signal,
    everyMs: 30_000,
    debounceMs: 50,
    maxDelayMs: 500,
    async pass() {
      const unclaimed = instances.units.unclaimed();
      const unclaimedTasks = tasks.units.unclaimed();
      const asked = unclaimed.slice(0, maxAsked);
      const askedTasks = unclaimedTasks.slice(0, maxAsked);
      const isAll = asked.length === unclaimed.length && askedTasks.length === unclaimedTasks.length;
      const restoredAt = cell.restoredAt();
      const epoch = isAll && instances.hasListed && restoredAt > 0 ? restoredAt : undefined;
      const { all: kept, withFiles } = instances.kept;
      if (asked.length + askedTasks.length + kept.length === 0 && epoch === undefined) return;
      const params = cellRequests.confirm.params.parse({
        instances: asked.map(({ guid, index, instanceGuid, container }) => ({
          guid,
          index,
          instanceGuid,
          startedAt: container?.startedAt,
          definition: container?.identity.definition,
        })),
        tasks: askedTasks.map(({ guid, attempt, container }) => ({
          guid,
          attempt,
          startedAt: container?.startedAt,
          hasEnded: container?.state === 'exited',
        })),
        epoch,
        ...(kept.length === 0
          ? {}
          : {
              kept: kept
                .slice(0, maxAsked)
                .map((one) => ({ ...one.identity, hasFiles: withFiles.includes(one) })),
            }),
      });
      const answer = await cell.links.request('confirm', params, { signal });
      instances.heardOfKept(kept.slice(0, maxAsked), answer);
      const ours = new Set([...answer.instances, ...answer.tasks]);
      const gone = asked.filter(({ instanceGuid }) => !ours.has(instanceGuid));
      const goneTasks = askedTasks.filter(({ guid, attempt }) => !ours.has(attempt) && !ours.has(guid));
      if (asked.length === 0 && askedTasks.length === 0) return;
      log.info('orphans.confirmed', {
        asked: asked.length + askedTasks.length,
        stopped: [
          ...gone.map(({ instanceGuid }) => instanceGuid),
          ...goneTasks.map(({ attempt }) => attempt),
        ],
      });
      instances.units.disown(gone);
      tasks.units.disown(goneTasks);
    },
  });
}
