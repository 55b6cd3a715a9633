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
  test('what comes a second time is left out, also the last line alone', () => {
    expect(freshOf([1, 2, 3, 4, 2, 3, 4, 5, 6])).toEqual([1, 2, 3, 4, 5, 6]);
    expect(freshOf([1, 2, 2, 3])).toEqual([1, 2, 3]);
  });

  test('a whole file may come again', () => {
    const file = Array.from({ length: 140_000 }, (_, line) => 1 + line * 7);
    const before = Array.from({ length: 100_000 }, (_, line) => line - 100_000);
    expect(freshOf([...before.map((line) => line + 0.5), ...file, ...file, 9e9])).toHaveLength(240_001);
  });

  test('a long line: all its parts have one time, and come or go together', () => {
    const long = [message(7, { isEnd: false }), message(7, { isEnd: false }), message(7)];
    expect(fresh([message(5), ...long, message(8), ...long, message(8), message(9)])).toEqual([
      5, 7, 7, 7, 8, 9,
    ]);
  });

  test('each stream has an order of its own', () => {
    const err = (stamp: number) => message(stamp, { stream: 'stderr' });
    expect(fresh([message(5), err(4), message(6), err(5), err(4), message(6), err(7)])).toEqual([
      5, 4, 6, 5, 7,
    ]);
  });

  test('what follows a clock that was set back is no repeat', () => {
    expect(freshOf([10, 20, 30, 11, 12, 13, 12])).toEqual([10, 20, 30, 11, 12, 13]);
  });

  test('times of whole microseconds or seconds tell nothing', () => {
    const second = 1e9;
    expect(freshOf([2 * second, 2 * second, 3 * second, 2 * second])).toHaveLength(4);
  });
});

describe('gaps', () => {
  const at = (ms: number, bytes = 100): Message => message(ms * 1e6 + 1, { body: new Uint8Array(bytes) });

  test('only a message that is much younger and came at once is suspicious', () => {
    const jumps = new Jumps(1_000);
    expect(jumps.isSuspicious(at(2_000), 0)).toBe(false);
    // The workload was silent for so long.
    expect(jumps.isSuspicious(at(9_000), 7_000)).toBe(false);
    expect(jumps.isSuspicious(at(9_010), 7_001)).toBe(false);
    expect(jumps.isSuspicious(at(19_000), 7_002)).toBe(true);
  });

  test('old lines are not suspicious, and the engine is seldom asked', () => {
    const jumps = new Jumps(10_000);
    expect([0, 5_000, 9_000].map((ms) => jumps.isSuspicious(at(ms), 0))).toEqual([false, false, false]);
    expect([20_000, 30_000, 60_000].map((ms) => jumps.isSuspicious(at(ms), 0))).toEqual([true, false, true]);
    expect(jumps.isSuspicious(at(61_000, 8_000_000), 0)).toBe(true);
  });

  const missing = { rest: () => given() };
  test('the message after a gap says so', async () => {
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
    ['was still to come', [2, 3, 4], [undefined, undefined]],
    ['is only in part there by now', [300, 301], [true, undefined]],
    ['begins with the file after that of the last line', [3, 4], [undefined, undefined]],
    ['has all come', [2], []],
  ])('what the engine wrote before the container ended %s', async (_, rest, marks) => {
    const following = { since: 0, monotonic: () => 0, hasBetween: async () => false };
    const found: (boolean | undefined)[] = [];
    const all = mended(given(at(1), at(2)), { ...following, rest: () => given(...rest.map((ms) => at(ms))) });
    for await (const one of all) found.push(one.isAfterGap);
    expect(found.slice(2)).toEqual(marks);
  });

  const part = message(7, { isEnd: false });
  test.each<[string, Message[], Message[], number[]]>([
    ['a line whose time is a whole microsecond', [message(3_000)], [message(3_000)], [3_000]],
    ['a last line without a newline', [part], [part], [7]],
    ['the beginning of a long line', [part, part], [part, part, message(7)], [7, 7, 7]],
    ['a tail after other lines of its millisecond', [message(5)], [4, 5, 6].map((ns) => message(ns)), [5, 6]],
  ])('the second reading does not repeat %s', async (_, first, again, stamps) => {
    const following = { since: 0, monotonic: () => 0, hasBetween: async () => false };
    const found: number[] = [];
    for await (const { stamp } of mended(given(...first), { ...following, rest: () => given(...again) }))
      found.push(stamp);
    expect(found).toEqual(stamps);
  });

  test.each<[string, number[], boolean]>([
    ['there is nothing between them', [1, 2, 9], false],
    ['there is something', [1, 2, 5, 9], true],
    ['the log begins later by now', [5, 9], true],
    ['the log begins with the second by now', [9], false],
    ['the log has neither by now', [12], false],
  ])('the log is read again: %s', async (_, log, expected) => {
    expect(await hasBetween(given(...log.map((ms) => at(ms))), at(2), at(9))).toBe(expected);
  });
});
