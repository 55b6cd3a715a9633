/** What the result of a message changes in the health of its channel. */
import type { AlertChannel, AlertState } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';

/** @param failure undefined: the message has arrived */
export function withHealth(
  state: AlertState,
  { id, kind }: AlertChannel,
  at: Millis,
  failure: string | undefined,
): AlertState {
  const before = state.health[id] ?? {};
  const works = before.sentAt !== undefined && before.failure === undefined;
  // A write for each heartbeat would say nothing new.
  if (kind === 'heartbeat' && works && failure === undefined) return state;
  const health =
    failure === undefined
      ? { sentAt: at }
      : { ...before, failure: { since: before.failure?.since ?? at, reason: failure.slice(0, 300) } };
  return { ...state, health: { ...state.health, [id]: health } };
}
