/** Names the request behind an event of the brain, in the event and in the log of the leader. */
import type { Log } from '../base/log.ts';
import type { JournalEvent } from '../model/event.ts';
import type { ClusterState } from '../store/core/state.ts';

export function withRequest({ requests }: ClusterState, log: Log, event: JournalEvent): JournalEvent {
  const requestId = requests.behind(event, event.at);
  if (requestId === undefined) return event;
  log.info('brain.acted', { requestId, what: event.type, subject: event.subject, cell: event.cellId });
  return { ...event, requestId };
}
