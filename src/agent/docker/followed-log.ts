/**
 * Mends a log that is followed. After Docker 20.10 has rotated the file, it repeats lines: those that the new file had
 * when it was first read to its end, at worst all of them. And every Docker leaves out whole files when the reader is
 * too slow. It also ends with the container, although the reader has not had the last lines yet. A file has 10 MB
 * (container-spec.ts).
 */
import type { Message } from './log-messages.ts';

/** More lines than fit into one file, because each needs at least 71 bytes there. */
const rememberedMax = 150_000;
/** What a gap looks like: the next message is so much younger, but it came at once. */
const jumpMs = 100;
/** A gap comes at most once in a file. A check may cost as much as reading the whole log. */
const bytesPerCheck = 8_000_000;

/** The messages of one stream, in the order of their time. */
interface Passed {
  /** The times of what was passed on. */
  stamps: number[];
  /** The engine tells the time exactly. Otherwise different lines may have the same time. */
  isExact: boolean;
  last: { readonly stamp: number; readonly isEnd: boolean; readonly isRepeated: boolean };
}

/** Recognises messages that came before. A line that a workload writes twice has two times, so both are new. */
export class Repeats {
  readonly #streams = new Map<Message['stream'], Passed>();

  /** Whether the message came before. It costs next to nothing while there are no repeats. */
  has({ stream, stamp, isEnd }: Message): boolean {
    const passed = this.#of(stream);
    const { last } = passed;
    passed.isExact ||= stamp % 1_000 !== 0;
    // All parts of a long line have the same time.
    const isPart = !last.isEnd && stamp === last.stamp;
    const isRepeated = isPart ? last.isRepeated : passed.isExact && includes(passed.stamps, stamp);
    passed.last = { stamp, isEnd, isRepeated };
    if (isRepeated || isPart) return isRepeated;
    // The clock was set back, so the times begin anew.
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

/** Notices where messages may be missing. Only the engine can tell whether they are. */
export class Jumps {
  readonly #since: number;
  #last: { readonly at: number; readonly cameAt: number } | undefined;
  #unchecked = 0;
  /** Until so much was read, only a jump of twice this length is checked. */
  #checkedMs = 0;

  /** @param since when the following began. What is older comes from files that are still open, and is complete. */
  constructor(since: number) {
    this.#since = since;
  }

  /**
   * A message that is left out.
   * @param now by the monotonic clock
   */
  skipped({ at, body }: Message, now: number): void {
    this.#last = { at, cameAt: now };
    this.#unchecked += body.length;
  }

  /** A real gap says nothing about the pauses of the workload, so the next jump is checked however short it is. */
  confirm(): void {
    this.#checkedMs = 0;
  }

  /**
   * Whether to ask the engine for messages between the last one and this one.
   * @param now by the monotonic clock
   */
  isSuspicious(message: Message, now: number): boolean {
    const last = this.#last;
    const { at } = message;
    this.skipped(message, now);
    if (last === undefined || at < this.#since) return false;
    const aheadMs = at - last.at - (now - last.cameAt);
    if (aheadMs < jumpMs || (this.#unchecked < bytesPerCheck && aheadMs < 2 * this.#checkedMs)) return false;
    this.#unchecked = 0;
    this.#checkedMs = aheadMs;
    return true;
  }
}

/** Where each stream ended when it was followed. The second reading begins a little before that. */
class Ends {
  /** The last message, and how many had its time. */
  readonly #streams = new Map<Message['stream'], { readonly last: Message; parts: number }>();
  #first: Message | undefined;

  note(message: Message): void {
    this.#first ??= message;
    const end = this.#streams.get(message.stream);
    if (end?.last.stamp === message.stamp) end.parts += 1;
    else this.#streams.set(message.stream, { last: message, parts: 1 });
  }

  /** Whether the message was passed on, or is older than the tail that was asked for. Ask once for each. */
  covers({ stream, stamp, at }: Message): boolean {
    const end = this.#streams.get(stream);
    if (end?.last.stamp === stamp) return end.parts-- > 0;
    const known = end?.last ?? this.#first;
    return known !== undefined && at <= known.at && stamp < known.stamp;
  }
}

interface Following {
  readonly since: number;
  monotonic(): number;
  /** Whether the engine has messages between these two, or had them and has removed them. */
  hasBetween(before: Message, after: Message): Promise<boolean>;
  /**
   * Reads the log again when the following has ended.
   * @param last the last message so far, which comes again
   */
  rest(last: Message | undefined): AsyncIterable<Message>;
}

/** Leaves out repeats, marks the first message after a gap, and adds what is missing at the end. */
export async function* mended(
  messages: AsyncIterable<Message>,
  following: Following,
): AsyncGenerator<Message> {
  const repeats = new Repeats();
  const jumps = new Jumps(following.since);
  const ends = new Ends();
  let last: Message | undefined;
  for await (const message of messages) {
    const now = following.monotonic();
    if (repeats.has(message)) {
      jumps.skipped(message, now);
      continue;
    }
    const isDoubtful = jumps.isSuspicious(message, now);
    const isAfterGap = isDoubtful && last !== undefined && (await following.hasBetween(last, message));
    if (isAfterGap) jumps.confirm();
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

/**
 * Whether something stands between two messages of a log, which is read again from the first of them. The engine may
 * have removed the file with that one.
 *
 * @param log in its order, without repeats
 */
export async function hasBetween(
  log: AsyncIterable<Message>,
  before: Message,
  after: Message,
): Promise<boolean> {
  const isSame = (a: Message, b: Message): boolean => a.stamp === b.stamp && a.stream === b.stream;
  let isPast = false;
  for await (const message of log) {
    if (isSame(message, before)) isPast = true;
    // By now the engine may have removed both. Then nobody can tell.
    else if (isSame(message, after) || message.at > after.at) return false;
    else if (isPast || message.at > before.at) return true;
  }
  return false;
}
