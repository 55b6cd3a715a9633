/**
 * The UI theme: a style per role, and glyphs for terminals with and without UTF-8. Pages refer to roles, never colours.
 * State is always conveyed by a word or symbol as well as by colour.
 */
import type { Severity } from '../../../api/views/view-columns.ts';
import { type Attr, attrOf, type Style } from './frame.ts';

const nameRoles = ['name1', 'name2', 'name3', 'name4', 'name5', 'name6', 'name7'] as const;

export const roles = [
  'text',
  'dim',
  'strong',
  'title',
  'border',
  'borderFocused',
  /** The column titles of a table. */
  'header',
  'cursorRow',
  'marked',
  'ok',
  'warn',
  'bad',
  'idle',
  /** A value that has just changed. */
  'changed',
  /** A key in a hint, and the text that says what the key does. */
  'key',
  'hint',
  'input',
  /** A search or filter match. */
  'match',
  'flashInfo',
  'flashWarn',
  'flashError',
  /** The frame and buttons of an irreversible change, and the frame of panes with synchronized input. */
  'danger',
  'button',
  'buttonFocused',
  'badge',
  'badgeDanger',
  'chart1',
  'chart2',
  'chart3',
  'chart4',
  /** The open tab, or the panel that has the focus. */
  'tab',
  ...nameRoles,
] as const;
export type Role = (typeof roles)[number];

/** Gives a name the same colour on every page and in every session. */
export function roleOfName(name: string): Role {
  let hash = 0;
  // The application prefix is skipped, so that `web` and `shop_web` match.
  for (let at = name.lastIndexOf('_') + 1; at < name.length; at += 1)
    hash = (hash * 40 + name.charCodeAt(at)) % 65_521;
  return nameRoles[hash % nameRoles.length] ?? 'text';
}

export type Palette = Readonly<Record<Role, Style>>;

/** Symbols that differ on terminals without UTF-8. */
export interface Glyphs {
  readonly unicode: boolean;
  /** Whether the terminal can show Braille characters. Line charts are made of them. */
  readonly dots: boolean;
  readonly horizontal: string;
  readonly vertical: string;
  readonly topLeft: string;
  readonly topRight: string;
  readonly bottomLeft: string;
  readonly bottomRight: string;
  readonly teeRight: string;
  readonly more: string;
  readonly ascending: string;
  readonly descending: string;
  /** From empty to full. Bars and sparklines use them. */
  readonly levels: readonly string[];
  readonly full: string;
  readonly empty: string;
  /** A full, a half-full and an empty cell of a meter. */
  readonly meter: readonly [string, string, string];
  readonly severity: Readonly<Record<Severity, string>>;
}

export interface Theme {
  readonly name: string;
  readonly glyphs: Glyphs;
  /** The style of a role, as one number (see `Attr`). */
  attr(role: Role): Attr;
}

export const unicodeGlyphs: Glyphs = {
  unicode: true,
  dots: true,
  horizontal: '─',
  vertical: '│',
  topLeft: '┌',
  topRight: '┐',
  bottomLeft: '└',
  bottomRight: '┘',
  teeRight: '┤',
  more: '…',
  ascending: '^',
  descending: 'v',
  levels: [' ', '▁', '▂', '▃', '▄', '▅', '▆', '▇', '█'],
  full: '█',
  empty: '░',
  meter: ['━', '╸', '─'],
  severity: { ok: '✓', warn: '!', bad: '✗', idle: '-' },
};

export const asciiGlyphs: Glyphs = {
  unicode: false,
  dots: false,
  horizontal: '-',
  vertical: '|',
  topLeft: '+',
  topRight: '+',
  bottomLeft: '+',
  bottomRight: '+',
  teeRight: '+',
  more: '~',
  ascending: '^',
  descending: 'v',
  levels: [' ', '.', ':', '-', '=', '+', '*', '#', '@'],
  full: '#',
  empty: '.',
  meter: ['|', ':', '.'],
  severity: { ok: '+', warn: '!', bad: 'x', idle: '-' },
};

/** The font of the Linux console has no check marks, no small blocks and no Braille. */
export const glyphsFor = ({
  unicode,
  isConsole,
}: {
  readonly unicode: boolean;
  readonly isConsole: boolean;
}): Glyphs => (unicode && !isConsole ? unicodeGlyphs : asciiGlyphs);

export function themeOf(name: string, palette: Palette, glyphs: Glyphs): Theme {
  const attrs = new Map<Role, Attr>(roles.map((role) => [role, attrOf(palette[role])]));
  const plain = attrOf({});
  return { name, glyphs, attr: (role) => attrs.get(role) ?? plain };
}
