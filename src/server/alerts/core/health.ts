/** Updates a channel's health from delivery results. */
import type { AlertChannel, AlertState } from '../../../model/alert.ts';
import type { Millis } from '../../../model/ids.ts';

/** @param failure undefined if the message was delivered */
export function withHealth(
  state: AlertState,
  { id, kind }: AlertChannel,
  at: Millis,
  failure: string | undefined,
): AlertState {
  const before = state.health[id] ?? {};
  const works = before.sentAt !== undefined && before.failure === undefined;
  // Avoid a store write for every successful heartbeat.
  if (kind === 'heartbeat' && works && failure === undefined) return state;
  const health =
    failure === undefined
      ? { sentAt: at }
      : { ...before, failure: { since: before.failure?.since ?? at, reason: failure.slice(0, 300) } };
  return { ...state, health: { ...state.health, [id]: health } };
}

/** Prefix of the failure reason when the server cannot decrypt a channel's URL. */
export const closedText = "the channel's URL cannot be read";

export const isClosed = ({ health }: AlertState, id: string): boolean =>
  health[id]?.failure?.reason.startsWith(closedText) === true;

export interface Opened {
  readonly channel: AlertChannel;
  readonly at: Millis;
  /** Undefined if the server can decrypt the channel's URL. */
  readonly failure: string | undefined;
}

/** A successful decryption clears only a decryption failure. */
export function withOpened(state: AlertState, { channel, at, failure }: Opened): AlertState {
  if (failure !== undefined) return withHealth(state, channel, at, failure);
  if (!isClosed(state, channel.id)) return state;
  const { failure: _over, ...health } = state.health[channel.id] ?? {};
  return { ...state, health: { ...state.health, [channel.id]: health } };
}
