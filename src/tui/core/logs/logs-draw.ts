/** Draws a logs page: times, names and text. */

import type { ColourDepth } from '../consoles/panes-terminal.ts';
import type { LogLine } from '../log-buffer.ts';
import { lineAt } from '../log-buffer.ts';
import type { DrawContext, Settings } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip } from '../screen/text.ts';
import type { Theme } from '../screen/theme.ts';
import { roleOfName } from '../screen/theme.ts';
import { drawLogLine, heightOf } from './log-layout.ts';
import { keptPlace, type LogWindow, placeOfEnd } from './log-window.ts';
import { gutterOf, type LogsState, prefixText, prefixWidth, timeWidth, windowOf } from './logs-state.ts';

export function drawLogs(state: LogsState, canvas: Canvas, { theme, settings }: DrawContext): void {
  const window = windowOf(state, canvas);
  const top = (state.top === undefined ? undefined : keptPlace(window, state.top)) ?? placeOfEnd(window);
  if (top === undefined) canvas.text(1, 0, emptyText(state), theme.attr('dim'));
  let y = 0;
  let line = top?.line;
  let from = top?.row ?? 0;
  while (line !== undefined && y < window.rows) {
    const entry = lineAt(state.buffer, line);
    if (entry === undefined) break;
    const rows = Math.min(heightOf(entry.text, window.layout) - from, window.rows - y);
    drawEntry(
      state,
      canvas.within({ x: 0, y, columns: canvas.columns, rows }),
      entry,
      from,
      window,
      theme,
      settings,
    );
    y += rows;
    from = 0;
    line = state.selection.from(state.buffer, line + 1, 1);
  }
}

/** Limits log output to 16 colours, which look right on every terminal, or to none with a monochrome theme. */
export const colourDepthOf = (theme: Theme): ColourDepth =>
  theme.attr('ok') === theme.attr('text') ? 0 : 16;

function drawEntry(
  state: LogsState,
  canvas: Canvas,
  entry: LogLine,
  from: number,
  window: LogWindow,
  theme: Theme,
  settings: Settings,
): void {
  const isNote = entry.stream === 'note';
  const gutter = gutterOf(state, canvas.columns);
  if (from === 0) drawGutter(state, canvas, entry, theme, settings);
  const base = theme.attr(isNote ? 'strong' : 'text');
  drawLogLine(
    canvas.within({ x: gutter, y: 0, columns: canvas.columns - gutter, rows: canvas.rows }),
    entry.text,
    window.layout,
    from,
    isNote ? 0 : state.left,
    { base, theme, depth: isNote ? 0 : colourDepthOf(theme), pattern: state.pattern },
  );
}

function drawGutter(
  state: LogsState,
  canvas: Canvas,
  entry: LogLine,
  theme: Theme,
  settings: Settings,
): void {
  const width = prefixWidth(state, canvas.columns);
  if (gutterOf(state, canvas.columns) > width)
    canvas.text(0, 0, timeText(entry.at, settings), theme.attr('dim'));
  if (width === 0 || entry.source === '') return;
  const x = gutterOf(state, canvas.columns) - width;
  drawSource(canvas, x, clip(prefixText(entry.source, entry.cell), width - 3, theme.glyphs.more), theme);
  canvas.text(x + width - 2, 0, theme.glyphs.vertical, theme.attr('border'));
}

/** Draws `web/0 h1` with the service in its colour. A label without a service, such as `/0`, gets its own colour. */
export function drawSource(canvas: Canvas, x: number, label: string, theme: Theme): void {
  const name = label.split('/')[0] || label;
  const end = canvas.text(x, 0, name, theme.attr(roleOfName(name)));
  canvas.text(end, 0, label.slice(name.length), theme.attr('dim'));
}

/** Formats a time with milliseconds, in UTC or local time. */
export function timeText(at: number, { times }: Settings): string {
  const date = new Date(at);
  if (Number.isNaN(date.getTime())) return '?'.padEnd(timeWidth - 1);
  if (times === 'utc') return date.toISOString().slice(11, 23);
  const two = (value: number): string => String(value).padStart(2, '0');
  const seconds = `${two(date.getSeconds())}.${String(date.getMilliseconds()).padStart(3, '0')}`;
  return `${two(date.getHours())}:${two(date.getMinutes())}:${seconds}`;
}

/** The time to the second. */
export const secondText = (at: number, settings: Settings): string => timeText(at, settings).slice(0, 8);

/** Formats a date such as `2026-11-21`, in UTC or local time. */
export function dayText(at: number, { times }: Settings): string {
  const offsetMs = times === 'utc' ? 0 : new Date(at).getTimezoneOffset() * 60_000;
  return new Date(at - offsetMs).toJSON()?.slice(0, 10) ?? '?';
}

function emptyText({ stored, buffer, moment, problem }: LogsState): string {
  if (stored.asked !== undefined) return 'searching stored logs';
  if (buffer.chunks.length > 0) return 'no matching lines';
  return moment === undefined
    ? problem || 'waiting for output'
    : stored.problem || 'no stored logs before that time';
}
