/** The last lines of the container that an incident is about. The cell hides secrets, as it does for `skep logs`. */
import { lineText, logFrameSchema, unpackFrame } from '../../../api/cells/stream-frames.ts';
import { withDeadline } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import type { Socket } from '../../../base/socket.ts';
import type { Asking } from '../../ask-cell.ts';
import type { ApiContext } from '../../context.ts';
import { failedContainerOf } from './failed-container.ts';
import type { Incident } from './incident.ts';

const linesMax = 10;
const lineMaxChars = 300;
/** A phone's notification holds 4 KB, with the reason and the hint. */
const bytesMax = 2_000;
const deadlineMs = 3_000;

/** Never throws. Empty: there is no such container, or its cell did not answer in time. */
export async function lastLinesOf(
  { replica, dispatcher, clock }: Asking & Pick<ApiContext, 'replica'>,
  { logOf }: Pick<Incident, 'logOf'>,
  signal: AbortSignal,
): Promise<string[]> {
  const target = logOf && failedContainerOf(replica.state, logOf, clock.now());
  if (target === undefined) return [];
  const { cellId, ...container } = target;
  const late = () => new SkepError('Timeout', `cell ${cellId} did not send the log in time`);
  try {
    return await withDeadline(clock, deadlineMs, signal, late, async (within) => {
      const request = { kind: 'logs', follow: false, tail: linesMax, ...container } as const;
      const socket = await dispatcher.openStream(cellId, request, { signal: within });
      const stop = (): void => socket.close(1000, 'nobody waits any more');
      if (within.aborted) stop();
      within.addEventListener('abort', stop, { once: true });
      try {
        return await linesOn(socket);
      } finally {
        stop();
      }
    });
  } catch {
    // The message must leave, with or without the log.
    return [];
  }
}

async function linesOn(socket: Socket): Promise<string[]> {
  const lines: string[] = [];
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame === undefined || frame.channel === 'control') continue;
    const line = logFrameSchema.parse(JSON.parse(new TextDecoder().decode(frame.payload)));
    lines.push(clipped(lineText(line)));
    while (lines.length > linesMax || Buffer.byteLength(lines.join('\n')) > bytesMax) lines.shift();
  }
  return lines;
}

const clipped = (line: string): string =>
  line.length <= lineMaxChars ? line : `${line.slice(0, lineMaxChars).toWellFormed()}…`;
