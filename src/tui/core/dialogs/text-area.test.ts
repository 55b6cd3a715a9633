/** Tests key handling in the built-in editor. */
import { expect, test } from 'vitest';
import { keyOf } from '../../../../test/kit/tui/page-driver.ts';
import { pastedInArea, textArea, textOf, typedInArea } from './text-area.ts';

const typed = (text: string, ...keys: readonly string[]): string =>
  textOf(keys.reduce((area, key) => typedInArea(area, keyOf(key), 10), textArea(text)));

test.each([
  ['ab\ncd', ['down', 'x'], 'ab\nxcd'],
  ['ab\ncd', ['end', 'enter', 'x'], 'ab\nx\ncd'],
  ['ab\ncd', ['right', 'enter'], 'a\nb\ncd'],
  ['ab\ncd', ['down', 'backspace', 'x'], 'abxcd'],
  ['ab\ncd', ['end', 'delete'], 'abcd'],
  ['ab\ncd', ['end', 'right', 'x'], 'ab\nxcd'],
  ['ab\ncd', ['down', 'left', 'x'], 'abx\ncd'],
  ['ab', ['x', 'down', 'up', 'y'], 'xyab'],
  ['ab', ['tab'], '  ab'],
  ['メ\u0301x\nb', ['end', 'down', 'backspace'], 'メ\u0301x\n'],
  ['a\nb\nc', ['pagedown', 'x', 'pageup', 'y'], 'ay\nb\nxc'],
  ['', ['backspace', 'delete', 'left', 'up'], ''],
])('editing %j with keys %j gives %j', (text, keys, after) => expect(typed(text, ...keys)).toBe(after));

test('preserves line breaks in pasted text', () => {
  const area = typedInArea(textArea('ab\ncd'), keyOf('right'), 10);
  const pasted = pastedInArea(area, '1\r\n2\n3');
  expect(textOf(pasted)).toBe('a1\n2\n3b\ncd');
  expect(textOf(typedInArea(pasted, keyOf('x'), 10))).toBe('a1\n2\n3xb\ncd');
});
