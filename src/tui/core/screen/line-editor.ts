/**
 * A single-line text input with a cursor and history. blessed's text fields are not used, because they duplicate some
 * characters and corrupt others.
 */
import type { Canvas } from './frame.ts';
import type { Key } from './key.ts';
import { glyphsOf, widthOf } from './text.ts';
import type { Theme } from './theme.ts';

/** Input that would exceed this length is ignored. No name, filter or command is this long. */
const lineMaxLength = 2_000;

export interface LineEditor {
  readonly text: string;
  /** Number of graphemes before the cursor. */
  readonly cursor: number;
  /** Earlier lines, the oldest first. */
  readonly history: readonly string[];
  /** Index of the line that is shown. `history.length` is the new line. */
  readonly at: number;
  /** The new line, kept while earlier lines are shown. */
  readonly draft: string;
}

export function lineEditor(text = '', history: readonly string[] = []): LineEditor {
  return { text, cursor: graphemes(text).length, history, at: history.length, draft: '' };
}

const segmenter = new Intl.Segmenter('en', { granularity: 'grapheme' });
export const graphemes = (text: string): string[] =>
  Array.from(segmenter.segment(text), ({ segment }) => segment);

/** Applies a key. Returns undefined for unhandled keys, such as `enter`, `escape` or `tab`. */
export function typeKey(editor: LineEditor, key: Key): LineEditor | undefined {
  const all = graphemes(editor.text);
  const { cursor } = editor;
  const cut = (from: number, to: number): LineEditor => ({
    ...editor,
    text: [...all.slice(0, from), ...all.slice(to)].join(''),
    cursor: from,
  });
  switch (key.name) {
    case 'left':
    case 'ctrl-b':
      return { ...editor, cursor: Math.max(0, cursor - 1) };
    case 'right':
    case 'ctrl-f':
      return { ...editor, cursor: Math.min(all.length, cursor + 1) };
    case 'home':
    case 'ctrl-a':
      return { ...editor, cursor: 0 };
    case 'end':
    case 'ctrl-e':
      return { ...editor, cursor: all.length };
    case 'alt-b':
      return { ...editor, cursor: wordStart(all, cursor) };
    case 'alt-f':
      return { ...editor, cursor: wordEnd(all, cursor) };
    case 'backspace':
    case 'ctrl-h':
      return cut(Math.max(0, cursor - 1), cursor);
    case 'delete':
    case 'ctrl-d':
      return cut(cursor, cursor + 1);
    case 'ctrl-u':
      return cut(0, cursor);
    case 'ctrl-k':
      return cut(cursor, all.length);
    case 'ctrl-w':
    case 'alt-backspace':
      return cut(wordStart(all, cursor), cursor);
    case 'alt-d':
      return cut(cursor, wordEnd(all, cursor));
    case 'up':
      return fromHistory(editor, editor.at - 1);
    case 'down':
      return fromHistory(editor, editor.at + 1);
    default:
      return key.text === '' ? undefined : typeText(editor, key.text);
  }
}

/** Inserts text, such as a paste. Line ends and control characters become spaces. */
export function typeText(editor: LineEditor, text: string): LineEditor {
  const clean = graphemes(text.replace(/[\p{Cc}\u2028\u2029]+/gu, ' '));
  const all = graphemes(editor.text);
  const next = [...all.slice(0, editor.cursor), ...clean, ...all.slice(editor.cursor)].join('');
  if (next.length > lineMaxLength) return editor;
  return { ...editor, text: next, cursor: editor.cursor + clean.length };
}

function wordStart(all: readonly string[], cursor: number): number {
  let at = cursor;
  while (at > 0 && all[at - 1] === ' ') at -= 1;
  while (at > 0 && all[at - 1] !== ' ') at -= 1;
  return at;
}

function wordEnd(all: readonly string[], cursor: number): number {
  let at = cursor;
  while (at < all.length && all[at] === ' ') at += 1;
  while (at < all.length && all[at] !== ' ') at += 1;
  return at;
}

/** Recalls a history entry. Moving past the newest restores the draft. */
function fromHistory(editor: LineEditor, at: number): LineEditor {
  if (at < 0 || at > editor.history.length) return editor;
  const draft = editor.at === editor.history.length ? editor.text : editor.draft;
  const text = editor.history[at] ?? draft;
  return { ...editor, text, cursor: graphemes(text).length, at, draft };
}

/**
 * Draws the line and positions the terminal cursor, scrolling long lines to keep it visible.
 * @param ghost dimmed text shown after the input
 * @param role the text style: `cursorRow` if the next keystroke replaces the whole text
 */
export function drawLine(
  editor: LineEditor,
  canvas: Canvas,
  x: number,
  y: number,
  theme: Theme,
  ghost = '',
  role: 'input' | 'cursorRow' = 'input',
): void {
  const room = canvas.columns - x;
  if (room < 2) return;
  const before = graphemes(editor.text).slice(0, editor.cursor).join('');
  let skip = 0;
  const glyphs = glyphsOf(before);
  let used = widthOf(before);
  while (used > room - 1) {
    used -= glyphs[skip]?.width ?? 1;
    skip += 1;
  }
  const shown = glyphsOf(editor.text)
    .slice(skip)
    .map(({ character }) => character)
    .join('');
  canvas.fill({ x, y, columns: room, rows: 1 }, ' ', theme.attr('input'));
  const end = canvas.text(x, y, shown, theme.attr(role));
  if (ghost !== '') canvas.text(end, y, ghost, theme.attr('dim'));
  canvas.cursor(x + used, y);
}
