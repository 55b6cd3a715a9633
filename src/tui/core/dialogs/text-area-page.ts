/** The full-page built-in editor, used when no external editor can be started. */

import type { DrawContext, Page, PageContext, PageEvent, Turn } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { drawLine } from '../screen/line-editor.ts';
import { clip } from '../screen/text.ts';
import { dialogBase } from './box.ts';
import { pastedInArea, type TextArea, textArea, textOf, typedInArea } from './text-area.ts';

interface TextAreaSpec {
  readonly title: string;
  readonly text: string;
  /** Called when the operator saves the text. */
  saved(text: string): Turn;
  /** Called when the operator exits without saving. */
  left(): Turn;
}

const ownKeys = [
  ['^S', 'save and continue'],
  ['Esc', 'leave'],
] as const;

export const textAreaPage = (spec: TextAreaSpec): Page => pageOf(spec, textArea(spec.text), false);

/** @param isLeaving Escape was pressed once with unsaved changes */
function pageOf(spec: TextAreaSpec, area: TextArea, isLeaving: boolean): Page {
  const { title } = spec;
  return {
    ...dialogBase(title),
    ownKeys,
    on: (event, context) => turnOf(spec, area, isLeaving, event, context),
    draw: (canvas, context) => drawArea(title, area, canvas, context),
    command: () => '',
    lines: () => textOf(area).split('\n'),
  };
}

function turnOf(
  spec: TextAreaSpec,
  area: TextArea,
  isLeaving: boolean,
  event: PageEvent,
  { size }: PageContext,
): Turn {
  const rows = size.rows - titleRows;
  if (event.kind === 'paste') return { page: pageOf(spec, pastedInArea(area, event.text), false) };
  const name = event.kind === 'key' ? event.key.name : event.kind === 'action' ? event.action : '';
  if (name === 'escape') {
    if (isLeaving || textOf(area) === spec.text) return spec.left();
    const text = 'you have unsaved changes';
    const hint = 'Esc again to discard, Ctrl-S to continue';
    return { page: pageOf(spec, area, true), effects: [{ do: 'flash', level: 'warn', text, hint }] };
  }
  if (name === 'ctrl-s') return spec.saved(textOf(area));
  if (event.kind !== 'key') return { page: pageOf(spec, area, isLeaving) };
  return { page: pageOf(spec, typedInArea(area, event.key, rows), false) };
}

const titleRows = 1;

function drawArea(title: string, area: TextArea, canvas: Canvas, { theme }: DrawContext): void {
  const { columns, rows } = canvas;
  const { lines, row, line } = area;
  canvas.fill({ x: 0, y: 0, columns, rows }, ' ', theme.attr('text'));
  canvas.text(1, 0, clip(title, columns - 2, theme.glyphs.more), theme.attr('title'));
  const seen = Math.max(1, rows - titleRows);
  // Centre the cursor line, without scrolling past either end of the text.
  const top = Math.max(0, Math.min(row - Math.floor(seen / 2), lines.length - seen));
  for (const [at, text] of lines.slice(top, top + seen).entries()) {
    const y = titleRows + at;
    if (top + at === row)
      drawLine(line, canvas.within({ x: 1, y, columns: columns - 1, rows: 1 }), 0, 0, theme);
    else canvas.text(1, y, clip(text, columns - 2, theme.glyphs.more), theme.attr('text'));
  }
}
