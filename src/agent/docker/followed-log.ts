/**
 * Repairs a followed log. After a rotation, Docker 20.10 repeats the lines that were in the new file when it first
 * reached the end, at worst all of them. All Docker versions skip whole files if the reader is too slow, and close the
 * stream when the container exits, even with lines unread. Each file holds 10 MB (container-spec.ts).
 */
import { GapFinder, jumpMs, type Reread } from './log-gaps.ts';
import type { Message } from './log-messages.ts';

/** More lines than fit in one log file, where each takes at least 71 bytes. */
const rememberedMax = 150_000;

/** The messages of one stream, in timestamp order. */
interface Passed {
  /** Timestamps of the forwarded messages. */
  stamps: number[];
  /** Whether timestamps have nanosecond precision. If not, different lines may share one. */
  isExact: boolean;
  last: { readonly stamp: number; readonly isEnd: boolean; readonly isRepeated: boolean };
}

/** Detects duplicate messages. A line that a workload writes twice has two timestamps, so both are kept. */
export class Repeats {
  readonly #streams = new Map<Message['stream'], Passed>();

  /** Whether the message was already seen. Very cheap while there are no duplicates. */
  has({ stream, stamp, isEnd }: Message): boolean {
    const passed = this.#of(stream);
    const { last } = passed;
    passed.isExact ||= stamp % 1_000 !== 0;
    // All parts of a long line share a timestamp.
    const isPart = !last.isEnd && stamp === last.stamp;
    const isRepeated = isPart ? last.isRepeated : passed.isExact && includes(passed.stamps, stamp);
    passed.last = { stamp, isEnd, isRepeated };
    if (isRepeated || isPart) return isRepeated;
    // The clock was set back, so start over.
    if (stamp < (passed.stamps.at(-1) ?? stamp)) passed.stamps = [];
    const { stamps } = passed;
    stamps.push(stamp);
    if (stamps.length > rememberedMax * 1.25) stamps.splice(0, stamps.length - rememberedMax);
    return false;
  }

  #of(stream: Message['stream']): Passed {
    let passed = this.#streams.get(stream);
    if (passed === undefined) {
      passed = { stamps: [], isExact: false, last: { stamp: -1, isEnd: true, isRepeated: false } };
      this.#streams.set(stream, passed);
    }
    return passed;
  }
}

function includes(sorted: readonly number[], wanted: number): boolean {
  if (wanted > (sorted.at(-1) ?? -1)) return false;
  let [from, to] = [0, sorted.length];
  while (from < to) {
    const middle = (from + to) >> 1;
    if ((sorted[middle] ?? 0) < wanted) from = middle + 1;
    else to = middle;
  }
  return sorted[from] === wanted;
}

/** Tracks where each followed stream ended. The second read starts slightly earlier. */
class Ends {
  /** The last message, and how many messages shared its timestamp. */
  readonly #streams = new Map<Message['stream'], { readonly last: Message; parts: number }>();
  #first: Message | undefined;

  note(message: Message): void {
    this.#first ??= message;
    const end = this.#streams.get(message.stream);
    if (end?.last.stamp === message.stamp) end.parts += 1;
    else this.#streams.set(message.stream, { last: message, parts: 1 });
  }

  /** Whether the message was already forwarded or predates the requested tail. Call once per message. */
  covers({ stream, stamp, at }: Message): boolean {
    const end = this.#streams.get(stream);
    if (end?.last.stamp === stamp) return end.parts-- > 0;
    const known = end?.last ?? this.#first;
    return known !== undefined && at <= known.at && stamp < known.stamp;
  }
}

interface Following {
  /** When following started. Older messages come from files that are still open, so none are missing. */
  readonly since: number;
  now(): number;
  readonly reread: Reread;
  /**
   * Rereads the log after the followed stream ends.
   * @param last the last message so far, which is returned again
   */
  rest(last: Message | undefined): AsyncIterable<Message>;
}

/** Drops duplicates, marks the first message after a gap, and appends messages missed at the end. */
export async function* repaired(
  messages: AsyncIterable<Message>,
  following: Following,
): AsyncGenerator<Message> {
  const repeats = new Repeats();
  const gaps = new GapFinder(following.reread);
  const ends = new Ends();
  let last: Message | undefined;
  let arrivedAt = 0;
  for await (const message of messages) {
    // The engine only skips a file if the reader is at least a whole file behind.
    const wasBehind = last !== undefined && arrivedAt - last.at >= jumpMs;
    arrivedAt = following.now();
    if (repeats.has(message)) continue;

    const isAfterGap =
      last !== undefined &&
      wasBehind &&
      message.at >= following.since &&
      message.at - last.at >= jumpMs &&
      (await gaps.isGap(last, message));
    yield isAfterGap ? { ...message, isAfterGap } : message;
    last = message;
    ends.note(message);
  }

  let before = last;
  for await (const message of following.rest(last)) {
    const isNew = !ends.covers(message) && !repeats.has(message);
    // The file with the last message has been removed. The next file may follow directly.
    const isAfterGap = isNew && before !== undefined && message.at - before.at >= jumpMs;
    if (isNew) yield isAfterGap ? { ...message, isAfterGap } : message;
    before = undefined;
  }
}
