/** Tests terminal detection from environment variables. */
import { describe, expect, test } from 'vitest';
import { profileOf, refusal } from './profile.ts';

describe('refusal', () => {
  const tty = { input: { isTTY: true }, output: { isTTY: true } };
  test.each([
    [{ TERM: 'dumb' }, tty, /does not support cursor positioning.*skep ps/],
    [{ TERM: '' }, tty, /TERM is not set.*skep ps/],
    [{ TERM: 'xterm' }, { ...tty, output: {} }, /output is not a terminal/],
    [{ TERM: 'xterm' }, { ...tty, input: {} }, /input is not a terminal/],
    [{ TERM: 'dumb\x1b[2J' }, tty, /TERM=dumb\?\[2J/],
  ])('%j', (env, streams, reason) => {
    expect(refusal(env, streams)).toMatch(reason);
  });

  test('is undefined for supported terminals', () => {
    for (const TERM of ['xterm', 'linux', 'vt100', 'tmux-256color', 'xterm-kitty'])
      expect(refusal({ TERM }, tty)).toBeUndefined();
  });
});

test.each([
  [{ TERM: 'xterm-256color' }, 256],
  [{ TERM: 'xterm' }, 16],
  [{ TERM: 'xterm', COLORTERM: 'truecolor' }, 256],
  [{ TERM: 'xterm-kitty' }, 256],
  [{ TERM: 'screen' }, 8],
  [{ TERM: 'linux' }, 8],
  [{ TERM: 'linux-16color' }, 16],
  [{ TERM: 'vt220' }, 0],
  [{ TERM: 'xterm-256color', NO_COLOR: '1' }, 0],
  [{ TERM: 'xterm-256color', NO_COLOR: '' }, 256],
])('%j has %d colours', (env, colours) => {
  expect(profileOf(env).colours).toBe(colours);
});

test.each([
  [{ LANG: 'de_DE.UTF-8' }, true],
  [{ LANG: 'C.utf8' }, true],
  [{ LANG: 'C' }, false],
  [{}, false],
  [{ LANG: 'C.UTF-8', LC_ALL: 'C' }, false],
  [{ LANG: 'C', LC_CTYPE: 'en_US.UTF-8' }, true],
])('%j: UTF-8 is %s', (env, unicode) => {
  expect(profileOf(env).unicode).toBe(unicode);
});
