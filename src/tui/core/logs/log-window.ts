/** The part of a log that is on the screen. Scrolling lays out only the lines that it passes. */
import { firstLine, type LogBuffer, lineAt } from '../log-buffer.ts';
import { heightOf, type LineLayout } from './log-layout.ts';
import type { LogSelection } from './log-selection.ts';

/** A position in the log: a line, and the zero-based row within it when wrapped. */
export interface LogPlace {
  readonly line: number;
  readonly row: number;
}

export interface LogWindow {
  readonly buffer: LogBuffer;
  readonly selection: LogSelection;
  readonly layout: LineLayout;
  readonly rows: number;
}

const heightAt = ({ buffer, layout }: LogWindow, line: number): number =>
  heightOf(lineAt(buffer, line)?.text ?? '', layout);

/** The first visible row when the end of the log is at the bottom; undefined when no line is visible. */
export function placeOfEnd(window: LogWindow): LogPlace | undefined {
  const { buffer, selection, rows } = window;
  const last = selection.from(buffer, buffer.next - 1, -1);
  if (last === undefined) return undefined;
  return movedUp(window, { line: last, row: heightAt(window, last) - 1 }, rows - 1);
}

export function placeOfStart({ buffer, selection }: LogWindow): LogPlace | undefined {
  const line = selection.from(buffer, firstLine(buffer), 1);
  return line === undefined ? undefined : { line, row: 0 };
}

export function movedUp(window: LogWindow, from: LogPlace, rows: number): LogPlace {
  const { buffer, selection } = window;
  let place = from;
  let left = rows;
  while (left > place.row) {
    const before = selection.from(buffer, place.line - 1, -1);
    if (before === undefined) return { line: place.line, row: 0 };
    left -= place.row + 1;
    place = { line: before, row: heightAt(window, before) - 1 };
  }
  return { line: place.line, row: place.row - left };
}

/** Scrolls down. Returns undefined at the end of the log, where the page resumes following. */
export function movedDown(window: LogWindow, from: LogPlace, rows: number): LogPlace | undefined {
  const { buffer, selection } = window;
  let place = from;
  let left = rows;
  for (;;) {
    const below = heightAt(window, place.line) - 1 - place.row;
    if (left <= below) {
      place = { line: place.line, row: place.row + left };
      break;
    }
    const next = selection.from(buffer, place.line + 1, 1);
    if (next === undefined) return undefined;
    left -= below + 1;
    place = { line: next, row: 0 };
  }
  const end = placeOfEnd(window);
  return end === undefined || !isBefore(place, end) ? undefined : place;
}

const isBefore = (a: LogPlace, b: LogPlace): boolean =>
  a.line < b.line || (a.line === b.line && a.row < b.row);

/** Keeps the position if its line is still visible, and otherwise moves to the next visible line. */
export function keptPlace({ buffer, selection, layout }: LogWindow, place: LogPlace): LogPlace | undefined {
  const line = selection.from(buffer, Math.max(place.line, firstLine(buffer)), 1);
  if (line === undefined) return undefined;
  if (line !== place.line) return { line, row: 0 };
  const height = heightOf(lineAt(buffer, line)?.text ?? '', layout);
  return { line, row: Math.min(place.row, height - 1) };
}
