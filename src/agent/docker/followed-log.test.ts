import { describe, expect, test } from 'vitest';
import { hasBetween, Jumps, mended, Repeats } from './followed-log.ts';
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
  const at = (ms: number, bytes = 100): Message => message(ms * 1e6 + 1, { body: new Uint8Array(bytes) });

  test('suspects a gap only when a much newer message arrives immediately', () => {
    const jumps = new Jumps(1_000);
    expect(jumps.isSuspicious(at(2_000), 0)).toBe(false);
    // The workload really was silent for this long.
    expect(jumps.isSuspicious(at(9_000), 7_000)).toBe(false);
    expect(jumps.isSuspicious(at(9_010), 7_001)).toBe(false);
    expect(jumps.isSuspicious(at(19_000), 7_002)).toBe(true);
  });

  test('ignores jumps in old lines and limits how often it checks', () => {
    const jumps = new Jumps(10_000);
    expect([0, 5_000, 9_000].map((ms) => jumps.isSuspicious(at(ms), 0))).toEqual([false, false, false]);
    expect([20_000, 30_000, 60_000].map((ms) => jumps.isSuspicious(at(ms), 0))).toEqual([true, false, true]);
    expect(jumps.isSuspicious(at(61_000, 8_000_000), 0)).toBe(true);
  });

  const missing = { rest: () => given() };
  test('marks the first message after a gap', async () => {
    const asked: number[][] = [];
    const following = {
      ...missing,
      since: 0,
      monotonic: () => 0,
      hasBetween: async (before: Message, after: Message) => asked.push([before.at, after.at]) > 0,
    };
    const found: (boolean | undefined)[] = [];
    for await (const one of mended(given(at(1), at(2), at(5_000), at(5_001)), following))
      found.push(one.isAfterGap);
    expect(found).toEqual([undefined, undefined, true, undefined]);
    expect(asked).toEqual([[2, 5_000]]);
  });

  test('a short gap after a long one is marked too', async () => {
    const following = { ...missing, since: 0, monotonic: () => 0, hasBetween: async () => true };
    const found: (boolean | undefined)[] = [];
    for await (const one of mended(given(at(1), at(5_000), at(6_000)), following)) found.push(one.isAfterGap);
    expect(found).toEqual([undefined, true, true]);
  });

  test.each<[string, number[], (boolean | undefined)[]]>([
    ['had not arrived yet', [2, 3, 4], [undefined, undefined]],
    ['has been partly rotated away', [300, 301], [true, undefined]],
    ['starts in the next log file', [3, 4], [undefined, undefined]],
    ['has fully arrived', [2], []],
  ])("marks gaps correctly when a container's final output %s", async (_, rest, marks) => {
    const following = { since: 0, monotonic: () => 0, hasBetween: async () => false };
    const found: (boolean | undefined)[] = [];
    const all = mended(given(at(1), at(2)), { ...following, rest: () => given(...rest.map((ms) => at(ms))) });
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
    const following = { since: 0, monotonic: () => 0, hasBetween: async () => false };
    const found: number[] = [];
    for await (const { stamp } of mended(given(...first), { ...following, rest: () => given(...again) }))
      found.push(stamp);
    expect(found).toEqual(stamps);
  });

  test.each<[string, number[], boolean]>([
    ['no messages in between', [1, 2, 9], false],
    ['messages in between', [1, 2, 5, 9], true],
    ['the log now starts later', [5, 9], true],
    ['the log now starts with the second message', [9], false],
    ['both have been rotated away', [12], false],
  ])('rereads the log to check for a gap between two messages: %s', async (_, log, expected) => {
    expect(await hasBetween(given(...log.map((ms) => at(ms))), at(2), at(9))).toBe(expected);
  });
});
