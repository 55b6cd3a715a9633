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

/** Begins the failure of a channel whose URL the server cannot decrypt. */
export const closedText = "the channel's URL cannot be read";

export const isClosed = ({ health }: AlertState, id: string): boolean =>
  health[id]?.failure?.reason.startsWith(closedText) === true;

export interface Opened {
  readonly channel: AlertChannel;
  readonly at: Millis;
  /** Undefined: the server can read its URL. */
  readonly failure: string | undefined;
}

/** A URL that opens ends only the failure that it did not. */
export function withOpened(state: AlertState, { channel, at, failure }: Opened): AlertState {
  if (failure !== undefined) return withHealth(state, channel, at, failure);
  if (!isClosed(state, channel.id)) return state;
  const { failure: _over, ...health } = state.health[channel.id] ?? {};
  return { ...state, health: { ...state.health, [channel.id]: health } };
}
