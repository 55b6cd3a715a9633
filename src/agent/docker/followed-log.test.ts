import { describe, expect, test } from 'vitest';
import { Repeats, repaired } from './followed-log.ts';
import type { Message } from './log-messages.ts';

const message = (stamp: number, more: Partial<Message> = {}): Message => ({
  stream: 'stdout',
  at: Math.floor(stamp / 1e6),
  stamp,
  body: new Uint8Array(100),
  isEnd: true,
  ...more,
});

async function* given(...messages: readonly Message[]): AsyncGenerator<Message> {
  yield* messages;
}

function fresh(messages: readonly Message[]): number[] {
  const repeats = new Repeats();
  return messages.filter((one) => !repeats.has(one)).map(({ stamp }) => stamp);
}
const freshOf = (stamps: readonly number[]): number[] => fresh(stamps.map((stamp) => message(stamp)));

describe('repeats', () => {
  test('drops duplicate messages, including a repeat of only the last line', () => {
    expect(freshOf([1, 2, 3, 4, 2, 3, 4, 5, 6])).toEqual([1, 2, 3, 4, 5, 6]);
    expect(freshOf([1, 2, 2, 3])).toEqual([1, 2, 3]);
  });

  test('drops a whole repeated file', () => {
    const file = Array.from({ length: 140_000 }, (_, line) => 1 + line * 7);
    const before = Array.from({ length: 100_000 }, (_, line) => line - 100_000);
    expect(freshOf([...before.map((line) => line + 0.5), ...file, ...file, 9e9])).toHaveLength(240_001);
  });

  test('keeps or drops all parts of a long line together', () => {
    const long = [message(7, { isEnd: false }), message(7, { isEnd: false }), message(7)];
    expect(fresh([message(5), ...long, message(8), ...long, message(8), message(9)])).toEqual([
      5, 7, 7, 7, 8, 9,
    ]);
  });

  test('tracks each stream separately', () => {
    const err = (stamp: number) => message(stamp, { stream: 'stderr' });
    expect(fresh([message(5), err(4), message(6), err(5), err(4), message(6), err(7)])).toEqual([
      5, 4, 6, 5, 7,
    ]);
  });

  test('keeps new messages after the clock is set back', () => {
    expect(freshOf([10, 20, 30, 11, 12, 13, 12])).toEqual([10, 20, 30, 11, 12, 13]);
  });

  test('does not deduplicate when timestamps are coarse', () => {
    const second = 1e9;
    expect(freshOf([2 * second, 2 * second, 3 * second, 2 * second])).toHaveLength(4);
  });
});

describe('gaps', () => {
  const at = (ms: number): Message => message(ms * 1e6 + 1);
  const range = (length: number, from: number, step = 1): number[] =>
    Array.from({ length }, (_, index) => from + index * step);

  /** Follows `seen` while the engine has `log`. Each message arrives `lag` ms after it was written. */
  async function follow(
    seen: readonly number[],
    log: readonly number[],
    { since = 0, lag = (_ms: number): number => 5_000 } = {},
  ) {
    const marked: number[] = [];
    const cost = { rereads: 0, parsed: 0 };
    let now = 0;
    async function* arriving(): AsyncGenerator<Message> {
      for (const ms of seen) {
        now = ms + lag(ms);
        yield at(ms);
      }
    }
    async function* reread(from: number, tail: number | undefined): AsyncGenerator<Message> {
      const parsed = log.slice(-(tail ?? log.length));
      cost.rereads += 1;
      cost.parsed += parsed.length;
      for (const ms of parsed) if (ms >= from) yield at(ms);
    }

    for await (const one of repaired(arriving(), { since, now: () => now, reread, rest: () => given() }))
      if (one.isAfterGap) marked.push(one.at);
    return { marked, ...cost };
  }

  test.each<[string, number[], number[], number[]]>([
    ['an idle period', [1, 2, 900], [1, 2, 900], []],
    ['skipped lines', [1, 2, 900, 901], [1, 2, 500, 900, 901], [900]],
    ['a gap soon after an idle period as long', [1, 301, 601], [1, 301, 400, 601], [601]],
    ['a short gap after a long one', [1, 5_000, 5_200], [1, 9, 5_000, 5_100, 5_200], [5_000, 5_200]],
    ['a gap that ends with an idle period', [1, 900], [1, 2, 900], [900]],
    ['a gap whose start has been rotated away', [2, 900], [500, 900], [900]],
    ['a jump to the oldest remaining line', [2, 900], [900], []],
    ['a jump that has been rotated away', [2, 900], [1_200], []],
    ['a removed container', [2, 900], [], []],
    ['a reread that fails after its first line', [2, 900], [2], []],
    ['a gap longer than a reread', [1, 300_000], range(300_000, 1), [300_000]],
  ])('marks only the lines that follow a gap: %s', async (_, seen, log, expected) => {
    expect((await follow(seen, log)).marked).toEqual(expected);
  });

  test('marks a gap even if the line after it arrives late', async () => {
    const lag = (ms: number): number => (ms === 1 ? 300 : 2_000);
    expect((await follow([1, 301], [1, 200, 301], { lag })).marked).toEqual([301]);
  });

  test('does not reread for a reader that keeps up, or for lines from before following started', async () => {
    const log = range(50, 1, 500);
    expect((await follow(log, log, { lag: () => 20 })).rereads).toBe(0);
    expect((await follow(log, log, { since: 60_000 })).rereads).toBe(0);
  });

  test('checks a whole backlog with one reread of the end of the log', async () => {
    const backlog = range(500, 200_000, 500);
    const log = [...range(100_000, 1), ...backlog];
    expect(await follow(backlog, log)).toEqual({ marked: [], rereads: 1, parsed: 1_000 });
  });

  const live = { since: 0, now: () => 0, reread: () => given() };
  test.each<[string, number[], (boolean | undefined)[]]>([
    ['had not arrived yet', [2, 3, 4], [undefined, undefined]],
    ['has been partly rotated away', [300, 301], [true, undefined]],
    ['starts in the next log file', [3, 4], [undefined, undefined]],
    ['has fully arrived', [2], []],
  ])("marks gaps correctly when a container's final output %s", async (_, rest, marks) => {
    const found: (boolean | undefined)[] = [];
    const all = repaired(given(at(1), at(2)), { ...live, rest: () => given(...rest.map((ms) => at(ms))) });
    for await (const one of all) found.push(one.isAfterGap);
    expect(found.slice(2)).toEqual(marks);
  });

  const part = message(7, { isEnd: false });
  test.each<[string, Message[], Message[], number[]]>([
    ['a line timestamped on a whole microsecond', [message(3_000)], [message(3_000)], [3_000]],
    ['a last line without a newline', [part], [part], [7]],
    ['the beginning of a long line', [part, part], [part, part, message(7)], [7, 7, 7]],
    [
      'a tail that shares a millisecond with earlier lines',
      [message(5)],
      [4, 5, 6].map((ns) => message(ns)),
      [5, 6],
    ],
  ])('the second read does not repeat %s', async (_, first, again, stamps) => {
    const found: number[] = [];
    for await (const { stamp } of repaired(given(...first), { ...live, rest: () => given(...again) }))
      found.push(stamp);
    expect(found).toEqual(stamps);
  });
});
