import { expect, test } from 'vitest';
import { LogMerge, type MergedLine } from './log-merge.ts';

const line = (stream: string, at: number, text = `${stream}${at}`): MergedLine => ({
  stream,
  at,
  text,
  channel: 'stdout',
});

function merge(...streams: string[]): LogMerge {
  const made = new LogMerge();
  for (const stream of streams) made.add(stream, 0);
  return made;
}

const texts = (released: { lines: readonly MergedLine[] }) => released.lines.map((each) => each.text);

test('holds a line until no other stream can produce an older one', () => {
  const lines = merge('a', 'b');
  lines.push(line('a', 10), 0);
  lines.push(line('a', 20), 0);
  lines.opened('b', 0);
  expect(texts(lines.take(0))).toEqual([]);
  lines.push(line('b', 15), 1);
  expect(texts(lines.take(1))).toEqual(['a10', 'b15']);
  lines.push(line('b', 30), 2);
  expect(texts(lines.take(2))).toEqual(['a20']);
});

test('a quiet stream delays the others only briefly, and take returns the retry time', () => {
  const lines = merge('a', 'b');
  lines.opened('b', 100);
  lines.push(line('a', 10), 100);
  const { lines: none, againAt } = lines.take(100);
  expect([none, againAt]).toEqual([[], 350]);
  expect(texts(lines.take(350))).toEqual(['a10']);
});

test('waits ten seconds for a stream to open, then reports it once as stalled', () => {
  const lines = merge('a', 'b');
  lines.push(line('a', 10), 0);
  expect(lines.take(5_000)).toEqual({ lines: [], stalled: [], againAt: 10_000 });
  const late = lines.take(10_000);
  expect([texts(late), late.stalled]).toEqual([['a10'], ['b']]);
  expect(lines.take(10_001).stalled).toEqual([]);
});

test("emits an ended stream's remaining lines in order", () => {
  const lines = merge('a', 'b');
  lines.push(line('b', 5), 0);
  lines.push(line('a', 10), 0);
  lines.end('b');
  lines.end('a');
  expect(texts(lines.take(0))).toEqual(['b5', 'a10']);
  lines.push(line('a', 11), 0);
  expect(texts(lines.take(0))).toEqual([]);
});

test('keeps arrival order for lines with the same timestamp', () => {
  const lines = merge('a');
  lines.push(line('a', 1, 'first'), 0);
  lines.push(line('a', 1, 'second'), 0);
  expect(texts(lines.take(0))).toEqual(['first', 'second']);
});

test('a stream with 1,000 queued lines is full until they are taken', () => {
  const lines = merge('a', 'b');
  for (let at = 0; at < 1_000; at++) lines.push(line('a', at), 0);
  expect(lines.isFull('a')).toBe(true);
  lines.end('b');
  lines.take(0);
  expect(lines.isFull('a')).toBe(false);
});
