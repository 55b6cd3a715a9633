/** A multi-line text input. The current line is handled by a line editor. */
import type { Key } from '../screen/key.ts';
import { graphemes, type LineEditor, lineEditor, typeKey, typeText } from '../screen/line-editor.ts';

export interface TextArea {
  /** All lines. The current line is stale here; `line` has its latest text. */
  readonly lines: readonly string[];
  readonly row: number;
  readonly line: LineEditor;
}

export function textArea(text: string): TextArea {
  return at({ lines: text.split('\n'), row: 0, line: lineEditor() }, 0, 0);
}

export const textOf = ({ lines, row, line }: TextArea): string => lines.with(row, line.text).join('\n');

/** Moves the cursor to the given position, clamped to the text. */
function at(area: TextArea, row: number, cursor: number): TextArea {
  const lines = area.lines.length === 0 ? [''] : area.lines;
  const to = Math.max(0, Math.min(row, lines.length - 1));
  const line = lineEditor(lines[to] ?? '');
  return { lines, row: to, line: { ...line, cursor: Math.min(cursor, line.cursor) } };
}

/** Writes the current line's edits back to `lines`. */
const kept = (area: TextArea): TextArea => ({ ...area, lines: area.lines.with(area.row, area.line.text) });

/** @param rows how many lines the screen shows */
export function typedInArea(before: TextArea, key: Key, rows: number): TextArea {
  const area = kept(before);
  const { row, line, lines } = area;
  const end = lineEditor(line.text).cursor;
  switch (key.name) {
    case 'up':
      return at(area, row - 1, line.cursor);
    case 'down':
      return at(area, row + 1, line.cursor);
    case 'pageup':
      return at(area, row - rows + 1, line.cursor);
    case 'pagedown':
      return at(area, row + rows - 1, line.cursor);
    case 'enter':
      return pastedInArea(area, '\n');
    case 'tab':
      return pastedInArea(area, '  ');
    case 'left':
      return line.cursor === 0 && row > 0 ? at(area, row - 1, Infinity) : onLine(area, key);
    case 'right':
      return line.cursor === end && row < lines.length - 1 ? at(area, row + 1, 0) : onLine(area, key);
    case 'backspace':
    case 'ctrl-h':
      return line.cursor === 0 && row > 0 ? joined(area, row - 1) : onLine(area, key);
    case 'delete':
    case 'ctrl-d':
      return line.cursor === end && row < lines.length - 1 ? joined(area, row) : onLine(area, key);
    default:
      return onLine(area, key);
  }
}

const onLine = (area: TextArea, key: Key): TextArea => ({
  ...area,
  line: typeKey(area.line, key) ?? area.line,
});

/** Joins this line with the next and puts the cursor at the join. */
function joined(area: TextArea, row: number): TextArea {
  const [first = '', second = ''] = area.lines.slice(row, row + 2);
  const lines = area.lines.toSpliced(row, 2, first + second);
  return at({ ...area, lines }, row, lineEditor(first).cursor);
}

export function pastedInArea(before: TextArea, text: string): TextArea {
  const area = kept(before);
  const [first = '', ...more] = text.split(/\r\n|\r|\n/);
  const last = more.pop();
  if (last === undefined) return { ...area, line: typeText(area.line, first) };
  const all = graphemes(area.line.text);
  const head = all.slice(0, area.line.cursor).join('');
  const tail = all.slice(area.line.cursor).join('');
  const fresh = [head + first, ...more, last + tail];
  const lines = area.lines.toSpliced(area.row, 1, ...fresh);
  return at({ ...area, lines }, area.row + fresh.length - 1, lineEditor(last).cursor);
}
