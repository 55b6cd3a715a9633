/**
 * Turns one line of a log into rows of the screen, with its colours and the matches of a search. Only visible lines
 * are laid out.
 */

import { plainText } from '../../../base/core/log-text.ts';
import type { ColourDepth } from '../consoles/panes-terminal.ts';
import type { Attr, Canvas } from '../screen/frame.ts';
import { type Glyph, glyphsOf, isPlain } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import { coloured } from './log-colours.ts';
import type { LogPattern } from './log-selection.ts';
import { briefLine } from './structured.ts';

/** Longer lines are truncated on screen, but not in a saved log. */
const lineMaxLength = 16_384;
const tab = '        ';

export interface LineLayout {
  /** Width of a row. */
  readonly columns: number;
  readonly wraps: boolean;
  /** Lines in JSON or logfmt are reformatted for reading. */
  readonly isBrief?: boolean;
}

/** The part of a line's text that is shown. */
export function shownText(text: string): string {
  const untabbed = text.replaceAll('\t', tab);
  if (untabbed.length <= lineMaxLength) return untabbed;
  return `${untabbed.slice(0, lineMaxLength - 60)} … ${text.length} characters: press Ctrl-S to save the full text`;
}

/** How many rows a line takes. */
export function heightOf(text: string, { columns, wraps, isBrief }: LineLayout): number {
  if (!wraps) return 1;
  const shown = plainText(shownText(isBrief ? briefLine(text) : text));
  if (shown.length <= columns && isPlain(shown)) return 1;
  return rowsOf(glyphsOf(shown), columns).length;
}

/**
 * Returns the range of each wrapped row, at least one. Rows break at a space, which is dropped, or mid-word if more
 * than half the row would be left empty.
 */
function rowsOf(glyphs: readonly Glyph[], columns: number): readonly (readonly [from: number, to: number])[] {
  const rows: (readonly [number, number])[] = [];
  let from = 0;
  let used = 0;
  let afterSpace = 0;
  let usedAfterSpace = 0;
  for (const [at, { character, width }] of glyphs.entries()) {
    if (used + width > columns && at > from) {
      const isSpace = character === ' ';
      const isEarly = 2 * usedAfterSpace <= columns;
      const next = isSpace ? at + 1 : isEarly ? at : afterSpace;
      rows.push([from, isSpace || isEarly ? at : afterSpace - 1]);
      used = isSpace || isEarly ? 0 : used - usedAfterSpace;
      from = next;
      usedAfterSpace = 0;
      if (isSpace) continue;
    }
    used += width;
    if (character === ' ') [afterSpace, usedAfterSpace] = [at + 1, used];
  }
  if (from < glyphs.length || rows.length === 0) rows.push([from, glyphs.length]);
  return rows;
}

export interface LineStyle {
  readonly base: Attr;
  readonly theme: Theme;
  readonly depth: ColourDepth;
  readonly pattern: LogPattern | undefined;
}

/** Draws a line's rows from row `from` until the canvas is full. `skip` is the horizontal scroll offset. */
export function drawLogLine(
  canvas: Canvas,
  written: string,
  { columns, wraps, isBrief }: LineLayout,
  from: number,
  skip: number,
  style: LineStyle,
): void {
  const text = isBrief ? briefLine(written) : written;
  if (from + skip === 0 && text.length <= columns && style.pattern === undefined && isPlain(text)) {
    canvas.text(0, 0, text, style.base);
    return;
  }
  const cells = [...cellsOf(shownText(text), style)];
  const rows = wraps ? rowsOf(cells, columns) : [[0, cells.length] as const];
  for (const [y, [begin, end]] of rows.slice(from, from + canvas.rows).entries()) {
    let x = wraps ? 0 : -skip;
    for (let at = begin; at < end && x < columns; at += 1) {
      const { character, width, attr } = cells[at] as Cell;
      if (x >= 0) canvas.cell(x, y, character, width, attr);
      x += width;
    }
  }
}

type Cell = Glyph & { readonly attr: Attr };

function* cellsOf(text: string, style: LineStyle): Generator<Cell> {
  const ranges = style.pattern?.ranges(plainText(text)) ?? [];
  let range = 0;
  let at = 0;
  for (const part of coloured(text, style.base, style.depth, style.theme)) {
    for (const piece of piecesOf(part.text, at, ranges, range)) {
      const attr = piece.found ? style.theme.attr('match') : part.attr;
      if (isPlain(piece.text)) for (const character of piece.text) yield { character, width: 1, attr };
      else for (const glyph of glyphsOf(piece.text)) yield { ...glyph, attr };
    }
    at += part.text.length;
    while ((ranges[range]?.[1] ?? Number.POSITIVE_INFINITY) <= at) range += 1;
  }
}

/** Splits the text at match boundaries. `at` is the text's offset within its line. */
function* piecesOf(
  text: string,
  at: number,
  ranges: readonly (readonly [number, number])[],
  first: number,
): Generator<{ text: string; found: boolean }> {
  let from = 0;
  for (let range = first; range < ranges.length; range += 1) {
    const [start, end] = ranges[range] ?? [0, 0];
    if (start - at >= text.length) break;
    const begin = Math.max(from, start - at);
    const stop = Math.min(text.length, end - at);
    if (stop <= from) continue;
    if (begin > from) yield { text: text.slice(from, begin), found: false };
    yield { text: text.slice(begin, stop), found: true };
    from = stop;
  }
  if (from < text.length) yield { text: text.slice(from), found: false };
}
