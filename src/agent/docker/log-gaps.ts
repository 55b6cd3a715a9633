/** Rereads a followed log to distinguish skipped lines from idle periods. */
import type { Message } from './log-messages.ts';

/** Shorter jumps between timestamps are not checked, because skipping a 10 MB file usually causes a longer one. */
export const jumpMs = 100;

/** Without a tail, the engine parses the whole log to apply `since`. The shortest tail that suffices is used. */
const tails = [1_000, 10_000, 100_000, undefined];
/** Limits the time and memory of one reread. */
const messagesMax = 150_000;

/** Reads the last `tail` messages, omitting those older than `since`. */
export type Reread = (since: number, tail: number | undefined) => AsyncIterable<Message>;

/** What a reread found. */
interface Survey {
  readonly firstAt: number;
  lastAt: number;
  /** For each idle period, maps the timestamp before it to the timestamp after it. */
  readonly idle: Map<number, number>;
}

/** One reread covers the reader's backlog, so later jumps in that backlog cost nothing. */
export class GapFinder {
  readonly #reread: Reread;
  #survey: Survey | undefined;

  constructor(reread: Reread) {
    this.#reread = reread;
  }

  /** Whether the log has messages between these two, which are at least `jumpMs` apart. */
  async isGap(before: Message, after: Message): Promise<boolean> {
    if (this.#survey === undefined || this.#survey.lastAt < after.at)
      this.#survey = await surveyFrom(this.#reread, before.at);

    const survey = this.#survey;
    // The engine may have removed that part of the log by now, in which case there is no way to know.
    if (survey === undefined || survey.firstAt >= after.at || survey.lastAt <= before.at) return false;
    return survey.idle.get(before.stamp) !== after.stamp;
  }
}

async function surveyFrom(reread: Reread, since: number): Promise<Survey | undefined> {
  for (const tail of tails) {
    const survey = await surveyOf(reread(since, tail), tail === undefined ? Infinity : since);
    if (survey !== undefined) return survey;
  }
  return undefined;
}

/** Returns undefined if there are no messages, or if they start after `startsBy`. */
async function surveyOf(log: AsyncIterable<Message>, startsBy: number): Promise<Survey | undefined> {
  let survey: Survey | undefined;
  let last: Message | undefined;
  let count = 0;
  for await (const message of log) {
    if (survey === undefined && message.at > startsBy) return undefined;
    survey ??= { firstAt: message.at, lastAt: message.at, idle: new Map() };

    survey.lastAt = message.at;
    if (last !== undefined && message.at - last.at >= jumpMs) survey.idle.set(last.stamp, message.stamp);
    last = message;
    if (++count === messagesMax) break;
  }
  return survey;
}
