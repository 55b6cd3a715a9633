/** Reads a socket message by message, with a deadline for each. */
import { type Clock, within } from './clock.ts';
import { SkepError } from './core/errors.ts';
import type { Socket } from './socket.ts';

/** @param peer the peer's name, for error messages */
export function incoming(socket: Socket, peer: string, clock: Clock, ms: number) {
  const from = patientIncoming(socket, peer);
  const late = () => new SkepError('Timeout', `received no data from ${peer} for ${ms / 1_000} s`);
  return { ...from, next: () => within(clock, ms, late, from.next()) };
}

/** Reads without a timeout, for streams that may be idle for hours. Socket pings still detect a lost peer. */
export function patientIncoming(socket: Socket, peer: string) {
  const messages = socket.messages[Symbol.asyncIterator]();
  return {
    peer,
    /** Returns the next message, or undefined when the stream ends. */
    async next(): Promise<string | Uint8Array | undefined> {
      const next = await messages.next();
      return next.done === true ? undefined : next.value;
    },
    text: (bytes: Uint8Array): string => new TextDecoder().decode(bytes),
  };
}
