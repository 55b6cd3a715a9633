import { expect, test } from 'vitest';
import { consoleTries, onceSized } from './console-args.ts';
import { isTerminalReport, plainTitle, TerminalTail } from './terminal-text.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);

test.each([
  ['plain text', ''],
  ['\u001b[31mred', ''],
  ['text\u001b', '\u001b'],
  ['text\u001b[', '\u001b['],
  ['text\u001b[38;2;1', '\u001b[38;2;1'],
  ['\u001b]2;a title', '\u001b]2;a title'],
  ['\u001b]2;a title\u0007$ ', ''],
  ['\u001b]2;a title\u001b\\$ ', ''],
  ['\u001bP+q\u001b', '\u001b'],
  ['\u001b(', '\u001b('],
  ['\u001b(B', ''],
  ['\u001b[3\u001b[4', '\u001b[4'],
  ['\u001b[3\u0018 text', ''],
])('the unfinished tail of %j is %j, regardless of chunking', (text, tail) => {
  const whole = new TerminalTail();
  whole.push(bytes(text));
  const bytewise = new TerminalTail();
  for (const byte of bytes(text)) bytewise.push(Uint8Array.of(byte));
  for (const each of [whole, bytewise]) expect(new TextDecoder().decode(each.bytes)).toBe(tail);
});

test('keeps a partial UTF-8 character until it is complete', () => {
  const tail = new TerminalTail();
  const bee = bytes('🐝');
  tail.push(bee.slice(0, 3));
  expect(tail.bytes).toEqual(bee.slice(0, 3));
  tail.push(bee.slice(3));
  expect(tail.bytes).toHaveLength(0);
});

test('bounds the size of an unterminated string sequence', () => {
  const tail = new TerminalTail();
  tail.push(bytes('\u001b]2;'));
  for (let i = 0; i < 20; i++) tail.push(bytes('x'.repeat(10_000)));
  expect(tail.bytes.length).toBeLessThan(70_000);
});

test.each([
  ['\u001b[?1;2c', true],
  ['\u001b[24;80R', true],
  ['\u001b[0n\u001b[3;4R', true],
  ['\u001b]11;rgb:0000/0000/0000\u001b\\', true],
  ['\u001b[?2026;2$y', true],
  ['\u001bP>|xterm(390)\u001b\\', true],
  ['\u001b[I', true],
  ['\u001b[A', false],
  ['\u001b', false],
  ['ls\r', false],
  ['\u001b[24;80Rls', false],
  ['\u001b[<0;3;4M', false],
])('%j is a terminal report: %j', (input, expected) => {
  expect(isTerminalReport(bytes(input))).toBe(expected);
});

test('strips control characters from a title and truncates it', () => {
  expect(plainTitle('vi\u001b[31m \u202enotes\u009b1m\u0007')).toBe('vi[31m notes1m');
  expect(Array.from(plainTitle('🐝'.repeat(1_000)))).toHaveLength(200);
});

test('tries common shells for a login, and runs a given command as is', () => {
  expect(consoleTries(['top', '-b'])).toEqual([['top', '-b']]);
  expect(onceSized(['top', '-b']).slice(-2)).toEqual(['top', '-b']);
  expect(consoleTries([]).every(([first]) => ['sh', 'bash', 'ash', 'busybox'].includes(first ?? ''))).toBe(
    true,
  );
});
