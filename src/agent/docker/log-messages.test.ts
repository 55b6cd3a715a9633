import { expect, test } from 'vitest';
import type { LogLine } from '../runtime.ts';
import type { Frame } from './frames.ts';
import { joinLines, type Message, messagesOf, startOfLast } from './log-messages.ts';

const time = '2026-01-02T03:04:05.123456789Z';
const at = Date.parse('2026-01-02T03:04:05.123Z');

const frame = (text: string | Buffer, stream: Frame['stream'] = 'stdout', stamp = time): Frame => ({
  stream,
  data: Buffer.concat([Buffer.from(`${stamp} `), Buffer.from(text)]),
});

async function lines(...frames: readonly Frame[]): Promise<LogLine[]> {
  async function* source(): AsyncGenerator<Frame> {
    yield* frames;
  }
  const read: LogLine[] = [];
  for await (const line of joinLines(messagesOf(source()))) read.push(line);
  return read;
}

test('converts a frame to a line with a millisecond timestamp', async () => {
  expect(await lines(frame('hello world\n'), frame('\n', 'stderr'))).toEqual([
    { at, stream: 'stdout', text: 'hello world' },
    { at, stream: 'stderr', text: '' },
  ]);
});

test("[diego 334] joins partial lines per stream, using the first part's timestamp", async () => {
  const later = '2026-01-02T03:04:06Z';
  const read = await lines(frame('one '), frame('other\n', 'stderr'), frame('two\n', 'stdout', later));
  expect(read).toEqual([
    { at, stream: 'stderr', text: 'other' },
    { at, stream: 'stdout', text: 'one two' },
  ]);
});

test('[diego 334] preserves a character split across two frames', async () => {
  const bytes = Buffer.from('a€b\n');
  expect((await lines(frame(bytes.subarray(0, 2)), frame(bytes.subarray(2))))[0]?.text).toBe('a€b');
});

test('emits an unterminated line at the end of the log, with an empty line ending', async () => {
  expect(await lines(frame('half'))).toEqual([{ at, stream: 'stdout', text: 'half', ending: '' }]);
});

test('[diego 334] splits an overlong line at a character boundary', async () => {
  const piece = '€'.repeat(5_461);
  const read = await lines(...Array.from({ length: 6 }, () => frame(piece)), frame('\n'));
  expect(read.map(({ text }) => text).join('')).toBe(piece.repeat(6));
  expect(read.map(({ text }) => Buffer.byteLength(text))).toEqual([61_440, 98_298 - 61_440]);
  expect(read.map(({ goesOn }) => goesOn)).toEqual([true, undefined]);
});

test('treats CRLF as the line ending', async () => {
  expect(await lines(frame('dos\r\n'))).toEqual([{ at, stream: 'stdout', text: 'dos', ending: '\r\n' }]);
});

test('uses 0 for an invalid timestamp', async () => {
  expect(await lines(frame('x\n', 'stdout', 'yesterday'))).toEqual([{ at: 0, stream: 'stdout', text: 'x' }]);
});

const message = (stamp: number, isEnd = true): Message => ({
  stream: 'stdout',
  at: 0,
  stamp,
  body: new Uint8Array(),
  isEnd,
});

test.each<[string, boolean[], number, boolean, number | undefined]>([
  ['short lines', [true, true, true], 2, false, 1],
  ['a long line', [true, false, false, true], 1, false, 1],
  ['a line whose start is missing', [false, true], 1, false, undefined],
  ['the first line of the log', [false, true], 1, true, 0],
  ['fewer lines than requested', [true, true], 5, true, 0],
  ['an unfinished line', [true, true, false], 1, false, 2],
  ['an empty log', [], 3, true, 0],
])('finds the start of the tail: %s', (_, ends, lines, isWhole, start) => {
  const messages = ends.map((isEnd, at) => message(at + 1, isEnd));
  expect(startOfLast(messages, lines, isWhole)).toBe(start);
});
