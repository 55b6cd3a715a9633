/** Reads the log of a container from the engine. */
import type { Readable } from 'node:stream';
import { closeOnAbort } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import { isPodman } from '../../model/engine-name.ts';
import type { LogLine, LogOptions } from '../runtime.ts';
import { callDeadlineMs, type Engine } from './engine.ts';
import type { EngineInfo } from './engine-info.ts';
import { repaired } from './followed-log.ts';
import { logFrames } from './log-frames.ts';
import { joinLines, type Message, messagesOf, startOfLast } from './log-messages.ts';

/** How long a followed container may stay silent. Some engines do not respond until the first line. */
const followDeadlineMs = 24 * 3_600_000;

/**
 * With `follow` it reads until the container ends. It ends without an error when the signal aborts.
 * @throws ResourceNotFound when there is no such container; Unavailable when the engine does not answer
 */
export async function* readLogs(
  engine: Engine,
  id: string,
  options: LogOptions,
  info: () => Promise<EngineInfo>,
): AsyncGenerator<LogLine> {
  const { tail, follow, since = 0 } = options;
  // Engines treat a tail of 0 as "all", so return early if no lines are wanted.
  if (tail === 0 && !follow) return;
  const last =
    tail === undefined || tail === 0 ? undefined : await lastMessages(engine, id, { ...options, tail });
  // Request at least `tail` lines, because a short log may have grown in the meantime.
  const count = last === undefined || tail === undefined ? tail : Math.max(last.length, tail);
  // Podman's `tail` counts whole lines rather than messages.
  const isInLines = follow && count !== tail && isPodman((await info()).name);
  const messages = follow
    ? followed(engine, id, { ...options, tail: isInLines ? tail : count }, info)
    : (last ?? readMessages(engine, id, options));
  for await (const line of joinLines(messages)) if (!isBefore(line, since)) yield line;
}

/**
 * Repairs repeats and gaps for Docker only. Podman never repeats lines, and gives all lines read together one
 * timestamp, so identical lines would look like repeats.
 */
async function* followed(
  engine: Engine,
  id: string,
  options: LogOptions,
  info: () => Promise<EngineInfo>,
): AsyncGenerator<Message> {
  const messages = readMessages(engine, id, options);
  const { name } = await info();
  if (!name.startsWith('docker')) return yield* messages;
  const since = engine.clock.now();
  const from = (at: number, tail?: number): AsyncGenerator<Message> =>
    readMessages(engine, id, { signal: options.signal, follow: false, since: at, tail }, 'exact');
  yield* repaired(messages, {
    since,
    now: () => engine.clock.now(),
    reread: (at, tail) => asFarAsItGoes(engine, from(at, tail)),
    rest: (last) => {
      const begin = last?.at ?? (options.tail === undefined ? (options.since ?? 0) : since);
      return asFarAsItGoes(engine, options.signal.aborted ? [] : from(begin));
    },
  });
}

/**
 * Ignores errors, because a reread only repairs the followed log and must not end it. A stopped instance is removed as
 * soon as it exits.
 */
async function* asFarAsItGoes(
  { log }: Engine,
  messages: AsyncIterable<Message> | readonly Message[],
): AsyncGenerator<Message> {
  try {
    yield* messages;
  } catch (error) {
    log.debug('container.log_reread_failed', { reason: messageOf(error) });
  }
}

/**
 * Returns the messages of the last `tail` lines. Engines count messages, and a long line spans several, so this
 * requests extra messages until the first line is complete.
 */
async function lastMessages(
  engine: Engine,
  id: string,
  options: LogOptions & { readonly tail: number },
): Promise<Message[]> {
  for (let asked = options.tail + 1; ; asked *= 4) {
    const messages: Message[] = [];
    const reading = readMessages(engine, id, { ...options, follow: false, tail: asked });
    for await (const message of reading) messages.push(message);
    const isWhole = messages.length < asked || options.signal.aborted;
    const start = startOfLast(messages, options.tail, isWhole);
    if (start !== undefined) return messages.slice(start);
  }
}

/** @param since Podman accepts only whole seconds, so `readLogs` removes earlier lines */
async function* readMessages(
  engine: Engine,
  id: string,
  options: LogOptions,
  since: 'exact' | 'rounded' = 'rounded',
): AsyncGenerator<Message> {
  const { signal } = options;
  const what = `read the log of container ${id.slice(0, 12)}`;
  const seconds = (options.since ?? 0) / 1_000;
  const from = since === 'exact' ? seconds.toFixed(3) : Math.floor(seconds);
  const stream = await openLog(engine, id, { ...options, from }, what);
  if (stream === undefined) return;
  const close = closeOnAbort(signal, () => stream.destroy());
  try {
    yield* messagesOf(logFrames(stream));
  } catch (error) {
    if (!signal.aborted) throw engine.translate(error, what);
  } finally {
    close();
  }
}

/** Returns undefined if aborted first. When following, Podman does not respond until the container writes something. */
async function openLog(
  engine: Engine,
  id: string,
  { signal, follow, tail, from }: LogOptions & { readonly from: string | number },
  what: string,
): Promise<Readable | undefined> {
  try {
    return await engine.openStream(
      { what, signal, deadlineMs: follow ? followDeadlineMs : callDeadlineMs },
      `/containers/${id}/logs`,
      {
        stdout: 1,
        stderr: 1,
        timestamps: 1,
        follow: follow ? 1 : 0,
        tail: tail ?? 'all',
        since: from,
      },
    );
  } catch (error) {
    if (signal.aborted) return undefined;
    throw error;
  }
}

/** Podman's timestamps have one-second precision. When in doubt, keep the line: a duplicate is better than a gap. */
function isBefore({ at }: LogLine, since: number): boolean {
  return at < since && (at % 1_000 !== 0 || at < since - (since % 1_000));
}
