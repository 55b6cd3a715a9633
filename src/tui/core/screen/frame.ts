/**
 * A screen as a grid of cells, and the canvas that pages draw on. Drawing never leaves its rectangle, and only safe
 * characters get through.
 */
import { glyphsOf, isPlain } from './text.ts';

/** Colours are palette numbers from 0 to 255. Absent: the terminal's own colour. */
export interface Style {
  readonly fg?: number | undefined;
  readonly bg?: number | undefined;
  readonly bold?: boolean | undefined;
  readonly underline?: boolean | undefined;
  readonly inverse?: boolean | undefined;
}

/** A style in one number, as blessed packs it: flags << 18 | fg << 9 | bg. 0x1ff is the terminal's own colour. */
export type Attr = number;

const defaultColour = 0x1ff;
const flags = { bold: 1, underline: 2, blink: 4, inverse: 8, invisible: 16 } as const;

export function attrOf(style: Style): Attr {
  let bits = 0;
  if (style.bold) bits |= flags.bold;
  if (style.underline) bits |= flags.underline;
  if (style.inverse) bits |= flags.inverse;
  return (bits << 18) | ((style.fg ?? defaultColour) << 9) | (style.bg ?? defaultColour);
}

export const plainAttr: Attr = attrOf({});

export const inverted = (attr: Attr): Attr => attr ^ (flags.inverse << 18);

export interface Rect {
  readonly x: number;
  readonly y: number;
  readonly columns: number;
  readonly rows: number;
}

/** What a click does: press a key, run a `:` command, or tell the page which of its controls was hit. */
export type Click = { readonly key: string } | { readonly command: string } | { readonly control: string };

interface Link {
  readonly from: number;
  readonly to: number;
  readonly y: number;
  readonly click: Click;
}

export interface Frame {
  readonly columns: number;
  readonly rows: number;
  /** One entry for each cell, row by row. The second cell of a wide character has ''. */
  readonly characters: string[];
  readonly attrs: Int32Array;
  /** The clickable spans. Later ones cover earlier ones. */
  readonly links: Link[];
  /** Where to show the terminal's cursor. Absent: it is hidden. */
  cursor?: { readonly x: number; readonly y: number };
}

/** Cached blank cells. Copying the array is a hundred times faster than building it. */
let lastBlanks: readonly string[] = [];

function blanks(count: number): string[] {
  if (lastBlanks.length !== count) lastBlanks = Array.from({ length: count }, () => ' ');
  return lastBlanks.slice();
}

export function createFrame(columns: number, rows: number): Frame {
  return {
    columns,
    rows,
    characters: blanks(columns * rows),
    attrs: new Int32Array(columns * rows).fill(plainAttr),
    links: [],
  };
}

/** A rectangle of a frame to draw on. Its own top left corner is 0,0. */
export interface Canvas {
  readonly columns: number;
  readonly rows: number;
  /** Writes text up to the right edge. Returns the column after the last written cell. */
  text(x: number, y: number, text: string, attr: Attr): number;
  fill(rect: Rect, character: string, attr: Attr): void;
  /** Writes one cell without any check, for emulators. A character of width 2 also takes the next cell. */
  cell(x: number, y: number, character: string, width: 1 | 2, attr: Attr): void;
  /** Changes the style of cells, but keeps their characters. */
  restyle(rect: Rect, change: (attr: Attr) => Attr): void;
  /** Returns a sub-canvas, clipped to this one. */
  within(rect: Rect): Canvas;
  /** Makes the cells from `from` up to, but not including, `to` clickable. */
  link(from: number, to: number, y: number, click: Click): void;
  /** Puts the terminal's cursor there. */
  cursor(x: number, y: number): void;
}

export function canvasOf(frame: Frame): Canvas {
  return clippedCanvas(frame, { x: 0, y: 0, columns: frame.columns, rows: frame.rows });
}

function clippedCanvas(frame: Frame, area: Rect): Canvas {
  const { columns, rows } = area;
  const inside = (x: number, y: number): boolean => x >= 0 && x < columns && y >= 0 && y < rows;
  const put = (x: number, y: number, character: string, width: 1 | 2, attr: Attr): void => {
    if (!inside(x, y)) {
      // Only one half of this wide character is inside. It is drawn as a blank.
      if (width === 2 && inside(x + 1, y)) put(x + 1, y, ' ', 1, attr);
      return;
    }
    const at = (area.y + y) * frame.columns + area.x + x;
    const whole = width === 1 || x + 1 < columns;
    severWide(frame, at, area.x + x);
    frame.characters[at] = whole ? character : ' ';
    frame.attrs[at] = attr;
    if (width === 1 || !whole) return;
    severWide(frame, at + 1, area.x + x + 1);
    frame.characters[at + 1] = '';
    frame.attrs[at + 1] = attr;
  };
  return {
    columns,
    rows,
    text(x, y, text, attr) {
      let column = x;
      if (isPlain(text)) {
        for (let i = 0; i < text.length && column < columns; i += 1, column += 1)
          put(column, y, text.charAt(i), 1, attr);
        return column;
      }
      for (const glyph of glyphsOf(text)) {
        if (column >= columns) break;
        put(column, y, glyph.character, glyph.width, attr);
        column += glyph.width;
      }
      return Math.min(column, columns);
    },
    fill(rect, character, attr) {
      for (let y = Math.max(0, rect.y); y < Math.min(rows, rect.y + rect.rows); y += 1)
        for (let x = Math.max(0, rect.x); x < Math.min(columns, rect.x + rect.columns); x += 1)
          put(x, y, character, 1, attr);
    },
    cell: put,
    restyle(rect, change) {
      for (let y = Math.max(0, rect.y); y < Math.min(rows, rect.y + rect.rows); y += 1)
        for (let x = Math.max(0, rect.x); x < Math.min(columns, rect.x + rect.columns); x += 1) {
          const at = (area.y + y) * frame.columns + area.x + x;
          frame.attrs[at] = change(frame.attrs[at] ?? plainAttr);
        }
    },
    within(rect) {
      const x = Math.min(Math.max(0, rect.x), columns);
      const y = Math.min(Math.max(0, rect.y), rows);
      return clippedCanvas(frame, {
        x: area.x + x,
        y: area.y + y,
        columns: Math.max(0, Math.min(rect.columns, columns - x)),
        rows: Math.max(0, Math.min(rect.rows, rows - y)),
      });
    },
    link(from, to, y, click) {
      if (inside(from, y))
        frame.links.push({ from: area.x + from, to: area.x + Math.min(to, columns), y: area.y + y, click });
    },
    cursor(x, y) {
      if (inside(x, y)) frame.cursor = { x: area.x + x, y: area.y + y };
    },
  };
}

/** Clears the other half of a wide character that is partly overwritten. */
function severWide(frame: Frame, at: number, x: number): void {
  if (frame.characters[at] === '' && x > 0) frame.characters[at - 1] = ' ';
  else if (x + 1 < frame.columns && frame.characters[at + 1] === '') frame.characters[at + 1] = ' ';
}

/** The characters of each row, without blanks at the end. For tests. */
export function frameText(frame: Frame): string {
  const lines: string[] = [];
  for (let y = 0; y < frame.rows; y += 1)
    lines.push(
      frame.characters
        .slice(y * frame.columns, (y + 1) * frame.columns)
        .join('')
        .trimEnd(),
    );
  return lines.join('\n');
}
