/** Attributes a brain event to the request that caused it, both in the event and in the leader's log. */
import type { Clock } from '../base/clock.ts';
import type { Log } from '../base/log.ts';
import type { ClusterEvent } from '../model/event.ts';
import type { ClusterState } from '../store/core/state.ts';
import type { Replica } from '../store/replica.ts';
import type { BrainObserver } from './ports.ts';

export function withRequest({ requests }: ClusterState, log: Log, event: ClusterEvent): ClusterEvent {
  const requestId = requests.behind(event, event.at);
  if (requestId === undefined) return event;
  log.info('brain.acted', { requestId, what: event.type, subject: event.subject, cell: event.cellId });
  return { ...event, requestId };
}

/** The placement of a task has no event, so it is only logged. */
export const placedTasks = (replica: Replica, log: Log, clock: Clock): BrainObserver => ({
  explainMax: 0,
  decided: () => undefined,
  refused: () => undefined,
  passed: () => undefined,
  placed(placements) {
    for (const { work, cellId } of placements) {
      const requestId = work.kind === 'task' && replica.state.requests.of('task', work.guid, clock.now());
      if (requestId)
        log.info('brain.acted', { requestId, what: 'task.placed', subject: work.guid, cell: cellId });
    }
  },
});
