/** Renders tables and fits text to terminal columns. */
import { escapeText } from './escape.ts';

export interface Column<T> {
  readonly title: string;
  /** Right-aligns the column, as for numbers. */
  readonly align?: 'right' | undefined;
  /** Shown with `-o wide` only. */
  readonly wideOnly?: boolean | undefined;
  /** The value changes constantly, so the column is hidden when only changed rows are printed. */
  readonly isLive?: boolean | undefined;
  cell(row: T): string;
}

export interface TableOptions {
  readonly headers: boolean;
  readonly wide: boolean;
  /** Terminal width. If set, lines are truncated to fit. */
  readonly maxWidth?: number | undefined;
}

/**
 * Returns one string per line. Each column is as wide as its widest cell, with two spaces between columns. Cells are
 * escaped, so callers can pass raw text from the cluster.
 */
export function renderTable<T>(
  columns: readonly Column<T>[],
  rows: readonly T[],
  options: TableOptions,
): string[] {
  const shown = columns.filter((column) => options.wide || column.wideOnly !== true);
  const cells = rows.map((row) => shown.map((column) => escapeText(column.cell(row)) || '-'));
  const lines = options.headers ? [shown.map((column) => column.title), ...cells] : cells;
  const widths = shown.map((_, i) =>
    lines.reduce((width, line) => Math.max(width, displayWidth(line[i] ?? '')), 0),
  );
  return lines.map((line) => joinLine(line, shown, widths, options.maxWidth));
}

function joinLine<T>(
  line: readonly string[],
  columns: readonly Column<T>[],
  widths: readonly number[],
  maxWidth: number | undefined,
): string {
  let text = '';
  for (const [i, cell] of line.entries()) {
    const isLast = i === line.length - 1;
    const width = widths[i] ?? 0;
    const padded = columns[i]?.align === 'right' ? padStart(cell, width) : padEnd(cell, width);
    text += isLast && columns[i]?.align !== 'right' ? cell : padded;
    if (!isLast) text += '  ';
  }
  return maxWidth === undefined ? text.trimEnd() : clip(text.trimEnd(), maxWidth);
}

// The helpers below measure text in terminal columns.

/** Code point ranges of double-width characters: East Asian wide, full-width and emoji. */
const wide: readonly (readonly [number, number])[] = [
  [0x1100, 0x115f],
  [0x231a, 0x231b],
  [0x23e9, 0x23ec],
  [0x25fd, 0x25fe],
  [0x2614, 0x2615],
  [0x2648, 0x2653],
  [0x26aa, 0x26ab],
  [0x26bd, 0x26be],
  [0x2705, 0x2705],
  [0x270a, 0x270b],
  [0x2728, 0x2728],
  [0x274c, 0x274c],
  [0x2795, 0x2797],
  [0x2b1b, 0x2b1c],
  [0x2e80, 0x303e],
  [0x3041, 0x33ff],
  [0x3400, 0x4dbf],
  [0x4e00, 0xa4cf],
  [0xa960, 0xa97f],
  [0xac00, 0xd7a3],
  [0xf900, 0xfaff],
  [0xfe30, 0xfe6f],
  [0xff00, 0xff60],
  [0xffe0, 0xffe6],
  [0x1f300, 0x1f64f],
  [0x1f680, 0x1f6ff],
  [0x1f7e0, 0x1f7eb],
  [0x1f900, 0x1f9ff],
  [0x1fa70, 0x1faff],
  [0x20000, 0x3fffd],
];

const zeroWidth = /^(?:\p{Mn}|\p{Me}|\p{Cf}|\p{Variation_Selector})$/u;
const plain = /^[\x20-\x7e]*$/;

/** The width of a line without control characters. */
export function displayWidth(text: string): number {
  if (plain.test(text)) return text.length;
  let width = 0;
  for (const char of text) width += charWidth(char);
  return width;
}

function charWidth(char: string): number {
  if (zeroWidth.test(char)) return 0;
  const code = char.codePointAt(0) ?? 0;
  return wide.some(([from, to]) => code >= from && code <= to) ? 2 : 1;
}

/** Pads the text with trailing spaces to `width` columns. Never truncates. */
export function padEnd(text: string, width: number): string {
  return text + ' '.repeat(Math.max(0, width - displayWidth(text)));
}

/** Adds spaces before the text, up to `width` columns. */
export function padStart(text: string, width: number): string {
  return ' '.repeat(Math.max(0, width - displayWidth(text))) + text;
}

/** Truncates the text to `width` columns, ending with `…` if it was too long. */
export function clip(text: string, width: number): string {
  if (displayWidth(text) <= width) return text;
  let used = 0;
  let kept = '';
  for (const char of text) {
    used += charWidth(char);
    if (used > width - 1) break;
    kept += char;
  }
  return `${kept}…`;
}
