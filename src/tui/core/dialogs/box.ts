/** Draws the frame and buttons of a small dialog, and formats the targets of a change. */

import { someOf } from '../../../base/core/text.ts';
import type { ProcessGuid } from '../../../model/ids.ts';
import { type Subject, subjectName, type Target } from '../actions/subject.ts';
import type { Canvas, Rect } from '../screen/frame.ts';
import { clip, widthOf } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import type { Line } from './plan-lines.ts';

/** Maximum number of targets to list by name. The rest are shown as a count. */
const namedMax = 12;

export const namesOf = (targets: readonly Target[]): readonly string[] =>
  targets.map(({ subject }) => subjectName(subject));

/** `web`, or `5 services`. */
export function titleOf(targets: readonly Target[], many: string): string {
  const [first] = namesOf(targets);
  return targets.length === 1 && first !== undefined ? first : `${targets.length} ${many}`;
}

/** The text to type to confirm: the target's name, or the count if there are several. */
export const typedFor = (targets: readonly Target[]): string =>
  namesOf(targets).length === 1 ? (namesOf(targets)[0] ?? '') : String(targets.length);

/** The names of all subjects, if there are several. */
export function targetLines(targets: readonly Target[]): readonly Line[] {
  if (targets.length === 1) return [];
  return [{ text: someOf(namesOf(targets), namedMax), role: 'strong' }];
}

/** Returns a number from the target's row at the time it was selected. Undefined if the target came from a command. */
export function countOf({ values }: Target, column: string): number | undefined {
  const value = values[column];
  return typeof value === 'number' ? value : undefined;
}

export const guidOf = (subject: Subject): ProcessGuid =>
  ('guid' in subject ? subject.guid : subject.id) as ProcessGuid;

/** The default properties of a dialog. */
export const dialogBase = (title: string) =>
  ({ kind: 'dialog', crumb: title, title, filter: '', typing: true, wants: [], actions: () => [] }) as const;

const maxColumns = 84;

/** Draws the frame, then clears and returns the inner area, with one column of padding on each side. */
export function drawBox(
  canvas: Canvas,
  theme: Theme,
  { title, rows, danger }: { readonly title: string; readonly rows: number; readonly danger: boolean },
): Canvas {
  const columns = Math.min(maxColumns, canvas.columns - 2);
  const height = Math.min(rows + 2, canvas.rows);
  const x = Math.floor((canvas.columns - columns) / 2);
  const y = Math.max(0, Math.floor((canvas.rows - height) / 2));
  const area = { x, y, columns, rows: height };
  // Also clear one column outside the frame, so partial words do not touch it.
  canvas.fill({ ...area, x: x - 1, columns: columns + 2 }, ' ', theme.attr('text'));
  drawFrame(canvas, area, theme, danger);
  canvas.text(
    x + 2,
    y,
    ` ${clip(title, columns - 6, theme.glyphs.more)} `,
    theme.attr(danger ? 'danger' : 'title'),
  );
  return canvas.within({ x: x + 2, y: y + 1, columns: columns - 4, rows: height - 2 });
}

function drawFrame(
  canvas: Canvas,
  { x, y, columns, rows }: Rect,
  { attr, glyphs }: Theme,
  danger: boolean,
): void {
  const border = attr(danger ? 'danger' : 'borderFocused');
  const right = x + columns - 1;
  const bottom = y + rows - 1;
  canvas.fill({ x, y, columns, rows: 1 }, glyphs.horizontal, border);
  canvas.fill({ x, y: bottom, columns, rows: 1 }, glyphs.horizontal, border);
  canvas.fill({ x, y, columns: 1, rows }, glyphs.vertical, border);
  canvas.fill({ x: right, y, columns: 1, rows }, glyphs.vertical, border);
  canvas.cell(x, y, glyphs.topLeft, 1, border);
  canvas.cell(right, y, glyphs.topRight, 1, border);
  canvas.cell(x, bottom, glyphs.bottomLeft, 1, border);
  canvas.cell(right, bottom, glyphs.bottomRight, 1, border);
}

/** Draws buttons at the right edge. Returns the column where they begin. */
export function drawButtons(
  canvas: Canvas,
  y: number,
  labels: readonly string[],
  focused: number,
  theme: Theme,
): number {
  const from = Math.max(0, canvas.columns - labels.reduce((sum, label) => sum + widthOf(label) + 6, 0));
  drawButtonsAt(canvas, from, y, labels, focused, theme);
  return from;
}

/** Draws buttons starting at `from` and returns the column after them. The focused button is also bracketed. */
export function drawButtonsAt(
  canvas: Canvas,
  from: number,
  y: number,
  labels: readonly string[],
  focused: number,
  theme: Theme,
): number {
  let x = from;
  for (const [at, label] of labels.entries()) {
    const isFocused = at === focused;
    const text = isFocused ? `[ ${label} ]` : `  ${label}  `;
    canvas.link(x, x + widthOf(text), y, { control: `button ${at}` });
    x = canvas.text(x, y, text, theme.attr(isFocused ? 'buttonFocused' : 'button')) + 2;
  }
  return x;
}

/** Every dialog works the same way: Enter moves on to the confirm button, and then presses it. */
export const confirmKeys = (enter: string) =>
  [
    ['Enter', enter],
    ['Tab', 'choose'],
    ['Esc', 'cancel'],
  ] as const;
