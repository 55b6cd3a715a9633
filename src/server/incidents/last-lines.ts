/** Fetches the last log lines for an incident. The cell masks secrets, as it does for `skep logs`. */
import { controlSchema, lineText, logFrameSchema, unpackFrame } from '../../api/cells/stream-frames.ts';
import { closeOnAbort, withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { plainText } from '../../base/core/log-text.ts';
import type { Socket } from '../../base/socket.ts';
import { reasonIndex, traceLinesMax } from '../../model/last-words.ts';
import type { Asking } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { type FailedContainer, failedContainerOf } from './failed-container.ts';
import type { Incident } from './incident.ts';

const lineMaxChars = 300;
/** A push notification holds 4 KB, including the reason and hint. */
const inMessage = { lines: 10, bytes: 2_000 };
type Limits = typeof inMessage;
const deadlineMs = 3_000;

type Context = Asking & Pick<ApiContext, 'replica'>;

/** Never throws. Falls back to the recorded lines if the cell does not respond in time. */
export async function lastLinesOf(
  context: Context,
  { logOf }: Pick<Incident, 'logOf'>,
  signal: AbortSignal,
  limits: Limits = inMessage,
): Promise<string[]> {
  const container = logOf && failedContainerOf(context.replica.state, logOf, context.clock.now());
  if (container === undefined) return [];
  const lines = await readLog(context, container, signal).catch(() => []);
  return excerptOf(lines.length > 0 ? lines : (container.recorded?.split('\n').map(shortened) ?? []), limits);
}

async function readLog(
  { replica, dispatcher, clock }: Context,
  { cellId, request, hadSecrets }: FailedContainer,
  signal: AbortSignal,
): Promise<string[]> {
  const cell = cellId && replica.state.cells.get(cellId)?.value;
  if (cell === undefined) return [];
  const late = () => new SkepError('Timeout', `timed out waiting for logs from host ${cellId}`);
  return await withDeadline(clock, deadlineMs, signal, late, async (within) => {
    const logs = { kind: 'logs', follow: false, tail: traceLinesMax, ...request } as const;
    const socket = await dispatcher.openStream(cell.cellId, logs, { signal: within });
    const close = closeOnAbort(within, () => socket.close(1000, 'request cancelled'));
    try {
      const { lines, startedAt } = await logOn(socket);
      // A reboot erases the secrets of exited containers, and older releases then return the log unmasked.
      return hadSecrets === true && startedAt < cell.registeredAt ? [] : lines;
    } finally {
      close();
    }
  });
}

async function logOn(socket: Socket): Promise<{ lines: string[]; startedAt: number }> {
  let lines: string[] = [];
  let startedAt = 0;
  for await (const data of socket.messages) {
    const frame = typeof data === 'string' ? undefined : unpackFrame(data);
    if (frame === undefined) continue;
    const json: unknown = JSON.parse(new TextDecoder().decode(frame.payload));
    if (frame.channel !== 'control')
      lines = [...lines, shortened(lineText(logFrameSchema.parse(json)))].slice(-traceLinesMax);
    else {
      const control = controlSchema.parse(json);
      if (control.kind !== 'opened') break;
      startedAt = control.startedAt ?? 0;
    }
  }
  return { lines, startedAt };
}

const shortened = (line: string): string =>
  line.length <= lineMaxChars ? line : `${line.slice(0, lineMaxChars).toWellFormed()}…`;

/** The last lines that fit. If these are only the end of a stack trace, its beginning takes their place. */
function excerptOf(all: readonly string[], limits: Limits): string[] {
  const isTooLong = (lines: string[]): boolean => Buffer.byteLength(lines.join('\n')) > limits.bytes;
  const last = all.slice(-limits.lines);
  while (isTooLong(last)) last.shift();
  const at = reasonIndex(all.map(plainText));
  if (at < 0 || at >= all.length - last.length) return last;
  const first = [...all.slice(at, at + limits.lines - 1), '…'];
  while (isTooLong(first)) first.splice(-2, 1);
  return first;
}
