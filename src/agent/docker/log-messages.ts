/**
 * Converts the engine's log to lines. Each frame is one message: a timestamp, a space and up to 16 KiB. Longer lines
 * span several messages, and only the last ends with a newline.
 */
import type { LogLine } from '../runtime.ts';
import type { Frame } from './frames.ts';

/** Longer lines are split. All parts but the last are marked as continued. */
const maxLineBytes = 61_440;
const nanosPerSecond = 1e9;

export interface Message {
  readonly stream: Frame['stream'];
  /** The timestamp, in ms since 1970. */
  readonly at: number;
  /** The timestamp in nanoseconds, without its highest digits. Wraps around after eleven days. */
  readonly stamp: number;
  readonly body: Uint8Array;
  /** This message ends its line. */
  readonly isEnd: boolean;
  /** The engine skipped messages before this one. */
  readonly isAfterGap?: boolean;
}

export async function* messagesOf(frames: AsyncIterable<Frame>): AsyncGenerator<Message> {
  for await (const { stream, data } of frames) {
    const space = data.indexOf(32);
    const time = Buffer.from(data.subarray(0, Math.max(space, 0))).toString('latin1');
    const at = Date.parse(time);
    const isEnd = data.at(-1) === 10;
    const body = data.subarray(space + 1, isEnd ? data.length - 1 : data.length);
    const nanos = Number((/\.(\d+)/.exec(time)?.[1] ?? '').padEnd(9, '0').slice(3, 9));
    yield Number.isNaN(at)
      ? { stream, at: 0, stamp: 0, body, isEnd }
      : { stream, at, stamp: (at % nanosPerSecond) * 1e6 + nanos, body, isEnd };
  }
}

/**
 * Returns the index where the last `lines` lines start, or undefined if they start before these messages.
 * @param isWhole whether `messages` is the entire log
 */
export function startOfLast(
  messages: readonly Message[],
  lines: number,
  isWhole: boolean,
): number | undefined {
  let left = lines;
  for (let at = messages.length - 1; at >= 0; at--) {
    // A line that is still being written counts too.
    if (messages[at]?.isEnd !== true && at < messages.length - 1) continue;
    if (left === 0) return at + 1;
    left -= 1;
  }
  return isWhole ? 0 : undefined;
}

/** A line that is not complete yet. */
interface Partial {
  at: number;
  isAfterGap: boolean;
  readonly parts: Uint8Array[];
  bytes: number;
}

/** Joins the parts of long lines. */
export async function* joinLines(
  messages: AsyncIterable<Message> | Iterable<Message>,
): AsyncGenerator<LogLine> {
  const partials = new Map<Frame['stream'], Partial>();
  for await (const { stream, at, body, isEnd, isAfterGap = false } of messages) {
    const partial = partials.get(stream) ?? { at, isAfterGap, parts: [], bytes: 0 };
    partial.parts.push(body);
    partial.bytes += body.length;
    if (isEnd || partial.bytes >= maxLineBytes) yield* cut(stream, partial, isEnd ? 'ended' : 'open');
    if (isEnd || partial.bytes === 0) partials.delete(stream);
    else partials.set(stream, partial);
  }
  for (const [stream, partial] of partials) yield* cut(stream, partial, 'unended');
}

/** Takes full-length pieces off a long line, and the rest when the line is complete. */
function* cut(
  stream: Frame['stream'],
  partial: Partial,
  state: 'open' | 'ended' | 'unended',
): Generator<LogLine> {
  const isComplete = state !== 'open';
  const { at } = partial;
  let rest: Buffer = Buffer.concat(partial.parts);
  while (rest.length > maxLineBytes) {
    const end = characterStart(rest, maxLineBytes);
    yield { at, stream, text: rest.toString('utf8', 0, end), goesOn: true, ...gapBefore(partial) };
    rest = rest.subarray(end);
  }
  if (isComplete)
    yield { at, stream, ...endOf(rest.toString('utf8'), state === 'ended'), ...gapBefore(partial) };
  partial.parts.splice(0, partial.parts.length, ...(isComplete ? [] : [rest]));
  partial.bytes = isComplete ? 0 : rest.length;
}

/** Marks only the first piece of a line as following a gap. */
function gapBefore(partial: Partial): Pick<LogLine, 'isAfterGap'> {
  if (!partial.isAfterGap) return {};
  partial.isAfterGap = false;
  return { isAfterGap: true };
}

function endOf(text: string, isEnded: boolean): Pick<LogLine, 'text' | 'ending'> {
  if (!isEnded) return { text, ending: '' };
  return text.endsWith('\r') ? { text: text.slice(0, -1), ending: '\r\n' } : { text };
}

/** The last position up to `end` where a UTF-8 character begins. */
function characterStart(bytes: Buffer, end: number): number {
  let start = end;
  while (start > end - 4 && ((bytes[start] ?? 0) & 0xc0) === 0x80) start -= 1;
  return start;
}
