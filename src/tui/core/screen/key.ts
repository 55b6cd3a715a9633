/**
 * A key as pages see it: its name, the text that it types, and its bytes. People write the same names in keys.yaml:
 * `a`, `A`, `/`, `space`, `enter`, `escape`, `tab`, `shift-tab`, `backspace`, `delete`, `insert`, `up`, `down`, `left`,
 * `right`, `home`, `end`, `pageup`, `pagedown`, `ctrl-d`, `ctrl-]`, `ctrl-space`, `alt-x`, `shift-left`, `f1` … `f12`.
 * Modifiers always have the order `ctrl-alt-shift-`. Ctrl-H is `backspace`, Ctrl-I `tab` and Ctrl-M `enter`, because
 * terminals send the same bytes for them.
 */
export interface Key {
  readonly name: string;
  /** The character (code point) that the key types; '' when it types none. A combining mark is a key of its own. */
  readonly text: string;
  /** The bytes that the terminal sent. A console gets these. */
  readonly bytes: string;
  /**
   * Set when the key came right after an Escape. Terminals send the same bytes for Alt with this key, and `name` says
   * Alt. If Alt with this key does nothing, it counts as Escape and then this key.
   */
  readonly afterEscape?: Key;
}

export interface Size {
  readonly columns: number;
  readonly rows: number;
}

// Display names for keys in hints, help and docs, such as `^D` for ctrl-d and `Enter`.

const names: Readonly<Record<string, string>> = {
  enter: 'Enter',
  escape: 'Esc',
  space: 'Space',
  tab: 'Tab',
  backspace: 'Backspace',
  delete: 'Del',
  insert: 'Ins',
  up: 'Up',
  down: 'Down',
  left: 'Left',
  right: 'Right',
  home: 'Home',
  end: 'End',
  pageup: 'PgUp',
  pagedown: 'PgDn',
};

/** Returns a key's short name, for hints. */
export function keyName(key: string): string {
  const [, modifier, rest] = /^(ctrl|shift|alt)-(.+)$/.exec(key) ?? [];
  if (modifier === undefined || rest === undefined) return names[key] ?? key.replace(/^f(?=\d)/, 'F');
  const shown = names[rest] ?? (rest.length === 1 ? rest.toUpperCase() : rest);
  if (modifier === 'ctrl') return rest.length === 1 ? `^${shown}` : `Ctrl-${shown}`;
  return modifier === 'shift' ? `Shift-${shown}` : `Alt-${shown}`;
}

/** The byte that a key with Ctrl sends; undefined for a key without a byte of its own. */
export function controlByteOf(key: string): number | undefined {
  // Ctrl-H, Ctrl-I, Ctrl-J and Ctrl-M are Backspace, Tab and Enter. Ctrl-[ is Escape.
  const letter = /^ctrl-([a-gkln-z\\\]^_])$/.exec(key)?.[1];
  return letter === undefined ? undefined : letter.toUpperCase().charCodeAt(0) & 0x1f;
}

/** The form for text and documentation: `Ctrl-D`. */
export const keyTitle = (key: string): string => keyName(key).replace(/^\^(.)$/, 'Ctrl-$1');

/** The reverse of `keyName`. For a pair such as `Left/Right`, returns the first key. */
export function keyFromLabel(label: string): string {
  if (label.length === 1) return label;
  const [, modifier = '', rest = ''] = /^(\^|\w+-)?(.[^/ ]*)/.exec(label) ?? [];
  const key = Object.keys(names).find((name) => names[name] === rest) ?? rest;
  return `${modifier === '^' ? 'ctrl-' : modifier}${key}`.toLowerCase();
}
