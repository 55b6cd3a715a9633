/**
 * The bytes that keys send in xterm, tmux, screen, rxvt, PuTTY and the Linux console, and our names for these keys.
 */
import type { Key } from './key.ts';

/** The keys of `CSI … letter` and `SS3 letter`. */
const letters: Readonly<Record<string, string>> = {
  A: 'up',
  B: 'down',
  C: 'right',
  D: 'left',
  E: 'clear',
  F: 'end',
  H: 'home',
  P: 'f1',
  Q: 'f2',
  R: 'f3',
  S: 'f4',
};

/** The numeric keypad in application mode, as SS3 letters. Each key types the character on it. */
const keypad: Readonly<Record<string, string>> = {
  ' ': 'space',
  I: 'tab',
  M: 'enter',
  j: '*',
  k: '+',
  l: ',',
  m: '-',
  n: '.',
  o: '/',
  p: '0',
  q: '1',
  r: '2',
  s: '3',
  t: '4',
  u: '5',
  v: '6',
  w: '7',
  x: '8',
  y: '9',
  X: '=',
};

/** The keys of `CSI number ~`. */
const numbers: Readonly<Record<string, string>> = {
  1: 'home',
  2: 'insert',
  3: 'delete',
  4: 'end',
  5: 'pageup',
  6: 'pagedown',
  7: 'home',
  8: 'end',
  11: 'f1',
  12: 'f2',
  13: 'f3',
  14: 'f4',
  15: 'f5',
  17: 'f6',
  18: 'f7',
  19: 'f8',
  20: 'f9',
  21: 'f10',
  23: 'f11',
  24: 'f12',
};

const controls: Readonly<Record<string, string>> = {
  '\0': 'ctrl-space',
  '\b': 'backspace',
  '\t': 'tab',
  // Enter arrives as a newline if it was typed before the UI started.
  '\n': 'enter',
  '\r': 'enter',
  '\x1b': 'escape',
  '\x1c': 'ctrl-\\',
  '\x1d': 'ctrl-]',
  '\x1e': 'ctrl-^',
  '\x1f': 'ctrl-_',
  '\x7f': 'backspace',
};

/**
 * The key of one character. Undefined for a character that no key sends: C1 controls, and broken UTF-8. Backspace and
 * Ctrl-H are the same key here, because terminals disagree about which of them a Backspace key sends.
 */
export function keyOfCharacter(character: string): Key | undefined {
  const code = character.codePointAt(0) ?? 0;
  const control = controls[character];
  if (control !== undefined) return { name: control, text: '', bytes: character };
  if (code < 0x20) return { name: `ctrl-${String.fromCharCode(code + 0x60)}`, text: '', bytes: character };
  if ((code >= 0x80 && code < 0xa0) || code === 0xfffd) return undefined;
  return { name: character === ' ' ? 'space' : character, text: character, bytes: character };
}

/** Adds Alt to a key. This is indistinguishable from pressing the key right after Escape. */
export function withAlt(key: Key): Key {
  const name = addModifiers(key.name, { alt: true });
  return { name, text: '', bytes: `\x1b${key.bytes}`, afterEscape: key };
}

/** The key of `ESC O letter`. Older terminals put a modifier before the letter, as in `ESC O 5 A`. */
export function keyOfSs3(parameters: string, letter: string, bytes: string): Key | undefined {
  const printed = parameters === '' ? keypad[letter] : undefined;
  if (printed === 'space') return { name: printed, text: ' ', bytes };
  if (printed !== undefined) return { name: printed, text: printed.length === 1 ? printed : '', bytes };
  const name =
    parameters === ''
      ? (letters[letter] ?? rxvtName(letter, { ctrl: true }))
      : modified(letters[letter], parameters.split(';').at(-1));
  return name === undefined ? undefined : { name, text: '', bytes };
}

/** The function keys of the Linux console: `ESC [ [ A` to `E`. */
export function keyOfLinuxFunction(letter: string, bytes: string): Key | undefined {
  const number = 'ABCDE'.indexOf(letter) + 1;
  return number === 0 || letter === '' ? undefined : { name: `f${number}`, text: '', bytes };
}

/** The key of a complete `CSI parameters final`; undefined for replies, reports and unknown sequences. */
export function keyOfCsi(parameters: string, final: string, bytes: string): Key | undefined {
  const name = csiName(parameters, final);
  return name === undefined ? undefined : { name, text: '', bytes };
}

function csiName(parameters: string, final: string): string | undefined {
  if (final === 'Z') return parameters === '' || parameters === '1;2' ? 'shift-tab' : undefined;
  if (!/^\d*(;\d+)?$/.test(parameters)) return undefined;
  const [number = '', modifier] = parameters.split(';');
  if (final === '~') return modified(numbers[number], modifier);
  // In rxvt, the final character encodes the modifier.
  if (final === '$') return modified(numbers[number], '2');
  if (final === '^') return modified(numbers[number], '5');
  if (final === '@') return modified(numbers[number], '6');
  if (parameters === '' && 'abcd'.includes(final)) return rxvtName(final, { shift: true });
  // `CSI 1;5R` is Ctrl-F3, but terminals report the position of their cursor in the same form. With any other row than
  // 1, it is such a report.
  if (number !== '' && number !== '1') return undefined;
  return modified(letters[final], modifier);
}

interface Modifiers {
  readonly shift?: boolean;
  readonly alt?: boolean;
  readonly ctrl?: boolean;
}

/** xterm encodes modifiers as 1 plus a bitmask: 1 for Shift, 2 for Alt, 4 for Ctrl, 8 for Meta. */
function modified(name: string | undefined, modifier = '1'): string | undefined {
  const bits = Number(modifier) - 1;
  if (name === undefined || bits < 0 || bits > 15) return undefined;
  return addModifiers(name, { shift: (bits & 1) > 0, alt: (bits & 10) > 0, ctrl: (bits & 4) > 0 });
}

function rxvtName(letter: string, modifiers: Modifiers): string | undefined {
  const name = letters[letter.toUpperCase()];
  return name === undefined || !'abcd'.includes(letter) ? undefined : addModifiers(name, modifiers);
}

/** The order is always ctrl-, alt-, shift-, so that each key has only one name. */
function addModifiers(name: string, { shift, alt, ctrl }: Modifiers): string {
  const has = (prefix: string): boolean => name.startsWith(prefix) && name.length > prefix.length;
  const isCtrl = ctrl === true || has('ctrl-');
  const bare = has('ctrl-') ? name.slice('ctrl-'.length) : name;
  return `${isCtrl ? 'ctrl-' : ''}${alt === true ? 'alt-' : ''}${shift === true ? 'shift-' : ''}${bare}`;
}
