/** Reads one cell's response to a log search: newline-delimited JSON, split arbitrarily across frames. */
import type { StreamRequest } from '../../api/cells/cell-protocol.ts';
import { controlSchema, unpackFrame } from '../../api/cells/stream-frames.ts';
import { type LogMessage, logMessageSchema } from '../../api/logs/log-search.ts';
import { closeOnAbort, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { incoming } from '../../base/incoming.ts';
import type { CellId } from '../../model/ids.ts';
import type { Asking } from '../ask-cell.ts';

const openDeadlineMs = 5_000;
/** A cell sends a keepalive every 2 s while it searches. */
const silenceMs = 10_000;
const messageMaxChars = 8 * 1024 * 1024;

/** Yields messages up to, but not including, `end`. Throws if the response is incomplete. */
export async function* cellAnswer(
  { dispatcher, clock }: Asking,
  cellId: CellId,
  request: StreamRequest,
  signal: AbortSignal,
): AsyncGenerator<LogMessage> {
  const late = () => new SkepError('Timeout', `the host did not respond within ${openDeadlineMs / 1_000} s`);
  const socket = await withDeadline(clock, openDeadlineMs, signal, late, (within) =>
    dispatcher.openStream(cellId, request, { signal: within }),
  );
  const close = closeOnAbort(signal, () => socket.close(1000, 'request cancelled'));
  const frames = incoming(socket, 'the host', clock, silenceMs);
  const decoder = new TextDecoder();
  try {
    for (let rest = ''; rest.length <= messageMaxChars; ) {
      const data = await frames.next();
      if (data === undefined) throw new SkepError('Unavailable', 'the connection to the host was lost');
      const frame = typeof data === 'string' ? undefined : unpackFrame(data);
      if (frame?.channel === 'control') throwRefusal(frames.text(frame.payload));
      if (frame?.channel !== 'stdout') continue;
      const lines = (rest + decoder.decode(frame.payload, { stream: true })).split('\n');
      rest = lines.pop() ?? '';
      for (const line of lines) {
        const message = logMessageSchema.safeParse(parsed(line)).data;
        if (message === undefined) throw unreadable();
        if (message.type === 'end') return;
        yield message;
      }
    }
    throw unreadable();
  } finally {
    close();
  }
}

const unreadable = (): SkepError =>
  new SkepError('Unavailable', "this Skep version cannot parse the host's response");

function throwRefusal(text: string): void {
  const control = controlSchema.safeParse(parsed(text)).data;
  if (control?.kind === 'error') throw new SkepError('Unavailable', control.message);
}

function parsed(text: string): unknown {
  try {
    return JSON.parse(text);
  } catch {
    throw unreadable();
  }
}
