/**
 * Draws an emulator's screen on a canvas, highlights search matches, and keeps line numbers stable as output scrolls.
 */
import type { IBuffer, IBufferCell, IBufferLine, IMarker, Terminal } from '@xterm/headless';
import { type ColourDepth, ownColour, paletteColour, trueColour } from '../core/consoles/panes-terminal.ts';
import type { PaneDrawing } from '../core/consoles/workspace.ts';
import { type Attr, attrOf, type Canvas } from '../core/screen/frame.ts';
import { glyphsOf } from '../core/screen/text.ts';
import type { Theme } from '../core/screen/theme.ts';

/** Returns the next line containing `search`, starting at `from` in the direction of `step`, or undefined. */
export function findLine(buffer: IBuffer, search: string, from: number, step: 1 | -1): number | undefined {
  if (search === '') return undefined;
  for (let y = from; y >= 0 && y < buffer.length; y += step) {
    const line = buffer.getLine(y);
    if (line !== undefined && folded(line.translateToString(true), search).includes(search)) return y;
  }
  return undefined;
}

/** Yields the position and width of each match in the line. */
function* matchesIn(line: IBufferLine, search: string): Generator<{ x: number; columns: number }> {
  const text = folded(line.translateToString(true), search);
  let at = text.indexOf(search);
  if (at < 0) return;
  const columns = columnsOf(line);
  while (at >= 0) {
    const x = columns[at] ?? 0;
    const end = columns[at + search.length] ?? line.length;
    yield { x, columns: end - x };
    at = text.indexOf(search, at + search.length);
  }
}

const folded = (text: string, search: string): string =>
  search === search.toLowerCase() && text.toLowerCase().length === text.length ? text.toLowerCase() : text;

/** The column that each UTF-16 unit of the line's text is drawn in. */
function columnsOf(line: IBufferLine): number[] {
  const columns: number[] = [];
  for (let x = 0; x < line.length; x += 1) {
    const cell = line.getCell(x);
    if (cell === undefined || cell.getWidth() === 0) continue;
    for (let unit = 0; unit < Math.max(1, cell.getChars().length); unit += 1) columns.push(x);
  }
  return columns;
}

// Counts lines dropped from the scrollback, so line numbers and the scroll position stay stable during output. xterm
// does not expose this, so it is derived from a marker that moves with the text.

export class ScrollCounter {
  /** Number of lines dropped before the oldest remaining one. */
  before = 0;
  readonly #terminal: Terminal;
  #marker: IMarker | undefined;
  #line = 0;

  constructor(terminal: Terminal) {
    this.#terminal = terminal;
  }

  /** Call after each chunk of output. */
  update(): void {
    const marker = this.#marker;
    if (marker === undefined || marker.isDisposed) {
      // The marker itself was dropped, so at least this many lines are gone.
      if (marker !== undefined) this.before += this.#line + 1;
    } else {
      this.before += Math.max(0, this.#line - marker.line);
      this.#line = Math.min(this.#line, marker.line);
    }
    this.#renew();
  }

  /** Moves the marker to the cursor, where it survives longest. The alternate screen has no scrollback to track. */
  #renew(): void {
    const { buffer } = this.#terminal;
    if (buffer.active.type === 'alternate') return;
    const line = buffer.active.baseY + buffer.active.cursorY;
    if (this.#marker !== undefined && !this.#marker.isDisposed && this.#marker.line === line) return;
    this.#marker?.dispose();
    this.#marker = this.#terminal.registerMarker(0);
    this.#line = line;
  }
}

const flags = { bold: 1, underline: 2, blink: 4, inverse: 8, invisible: 16 } as const;
const plain = attrOf({});

interface ScreenPart {
  readonly buffer: IBuffer;
  /** The line of the buffer that is drawn first. */
  readonly first: number;
  readonly rows: number;
}

export function drawScreen(
  canvas: Canvas,
  { buffer, first, rows }: ScreenPart,
  { theme, search }: PaneDrawing,
  depth: ColourDepth,
): void {
  const scratch = buffer.getNullCell();
  const pen = penOf(theme, depth);
  for (let y = 0; y < Math.min(rows, canvas.rows); y += 1) {
    const line = buffer.getLine(first + y);
    if (line === undefined) continue;
    drawLine(canvas, y, line, scratch, pen);
    if (search === '') continue;
    for (const { x, columns } of matchesIn(line, search))
      canvas.restyle({ x, y, columns, rows: 1 }, () => theme.attr('match'));
  }
}

interface Pen {
  attr(cell: IBufferCell): Attr;
  glyph(characters: string, width: number): string;
}

function drawLine(canvas: Canvas, y: number, line: IBufferLine, scratch: IBufferCell, pen: Pen): void {
  const columns = Math.min(line.length, canvas.columns);
  for (let x = 0; x < columns; x += 1) {
    const cell = line.getCell(x, scratch);
    if (cell === undefined) return;
    const attr = cell.isAttributeDefault() ? plain : pen.attr(cell);
    const code = cell.getCode();
    if (code === 0 || (code >= 0x20 && code < 0x7f && cell.getChars().length === 1)) {
      canvas.cell(x, y, code === 0 ? ' ' : String.fromCharCode(code), 1, attr);
      continue;
    }
    const width = cell.getWidth();
    const character = pen.glyph(cell.getChars(), width);
    if (width === 2 && glyphWidth(character) === 2) {
      canvas.cell(x, y, character, 2, attr);
      x += 1;
    } else {
      canvas.cell(x, y, character, 1, attr);
    }
  }
}

const glyphWidth = (character: string): number => glyphsOf(character)[0]?.width ?? 1;

/**
 * ASCII fallbacks for box-drawing and block characters on terminals without UTF-8. Other non-ASCII characters become
 * `?`.
 */
const ascii: Readonly<Record<string, string>> = Object.fromEntries([
  ...Array.from('─━═╌╍┄┅╴╶', (glyph) => [glyph, '-']),
  ...Array.from('│┃║╎╏┆┇╵╷', (glyph) => [glyph, '|']),
  ...Array.from('┌┐└┘├┤┬┴┼╔╗╚╝╠╣╦╩╬╭╮╯╰', (glyph) => [glyph, '+']),
  ...Array.from('█▓▇▆▅', (glyph) => [glyph, '#']),
  ...Array.from('▒░▄▃▂▁', (glyph) => [glyph, ':']),
  ...Array.from('·•', (glyph) => [glyph, '.']),
]);

/** Results are cached, since a screen has few distinct characters. */
const knownMax = 4_096;
const knownMaxLength = 8;
const known = new Map<string, string>();

/** Returns a safe character to draw for a cell's contents. */
function drawable(characters: string, width: number): string {
  if (characters.length > knownMaxLength) return '·';
  const key = width + characters;
  let glyph = known.get(key);
  if (glyph === undefined) {
    const [first, ...rest] = glyphsOf(characters);
    glyph = first !== undefined && rest.length === 0 && first.width === width ? first.character : '·';
    if (known.size >= knownMax) known.clear();
    known.set(key, glyph);
  }
  return glyph;
}

function penOf(theme: Theme, depth: ColourDepth): Pen {
  const dim = (theme.attr('dim') >> 9) & 0x1ff;
  const { unicode } = theme.glyphs;
  return {
    glyph(characters, width) {
      const glyph = drawable(characters, width);
      return unicode || glyph.charCodeAt(0) < 0x7f ? glyph : (ascii[glyph] ?? '?');
    },
    attr(cell) {
      let bits = 0;
      if (cell.isBold()) bits |= flags.bold;
      if (cell.isUnderline()) bits |= flags.underline;
      if (cell.isBlink()) bits |= flags.blink;
      if (cell.isInverse()) bits |= flags.inverse;
      if (cell.isInvisible()) bits |= flags.invisible;
      let fg = colourOf(cell.isFgRGB(), cell.isFgPalette(), cell.getFgColor(), depth);
      const bg = colourOf(cell.isBgRGB(), cell.isBgPalette(), cell.getBgColor(), depth);
      if (cell.isDim() && fg === ownColour) fg = dim;
      return (bits << 18) | (fg << 9) | bg;
    },
  };
}

function colourOf(isTrue: boolean, isPalette: boolean, colour: number, depth: ColourDepth): number {
  if (isTrue) return trueColour(colour, depth);
  return isPalette ? paletteColour(colour, depth) : ownColour;
}

/** Returns a line's text without trailing whitespace. */
export const plainLine = (line: IBufferLine): string => line.translateToString(true);
