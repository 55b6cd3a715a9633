/** Shows text in a pane, truncated to fit. */

import { plural } from '../../../base/core/text.ts';
import type { Facts } from '../facts.ts';
import type { DrawContext, Want } from '../page.ts';
import type { Canvas } from '../screen/frame.ts';
import { clip, fit } from '../screen/text.ts';
import { type TextLine, wrapLine } from '../text-line.ts';
import { waitingText } from '../waiting.ts';
import type { Part } from './part.ts';

/** Width of the column with the keys. */
const keyColumns = 14;

interface TextParts {
  readonly wants: readonly Want[];
  lines(facts: Facts, context: DrawContext): readonly TextLine[];
  /** Left indent, in columns. */
  readonly indent: number;
  /** The key that shows the whole text. */
  readonly more: string;
}

export function textPart(text: TextParts): Part {
  return {
    wants: text.wants,
    draw(canvas, facts, context) {
      const now = { ...context, now: context.now + context.skewMs, size: canvas };
      const room = canvas.columns - text.indent - 1;
      // The pane itself shows problems with the data, below all parts.
      const lines = text
        .lines({ ...facts, problems: {} }, now)
        .flatMap((line) => wrapLine(line, room, keyColumns));
      const isWaiting = lines.length === 0 && text.wants.length > 0;
      return drawText(
        canvas,
        isWaiting ? [{ text: waitingText(context, 'diagnostics'), role: 'dim' }] : lines,
        text,
        context,
      );
    },
  };
}

function drawText(
  canvas: Canvas,
  lines: readonly TextLine[],
  { indent, more }: TextParts,
  { theme }: DrawContext,
): number {
  const isCut = lines.length > canvas.rows;
  const shown = isCut ? lines.slice(0, canvas.rows - 1) : lines;
  for (const [y, { text, key, role }] of shown.entries()) {
    if (key !== undefined) canvas.text(indent, y, fit(key, keyColumns), theme.attr('dim'));
    const x = indent + (key === undefined ? 0 : keyColumns);
    canvas.text(x, y, clip(text, canvas.columns - x - 1, theme.glyphs.more), theme.attr(role ?? 'text'));
  }
  const left = lines.length - shown.length;
  if (isCut) canvas.text(indent, canvas.rows - 1, `${plural(left, 'more line')}: ${more}`, theme.attr('dim'));
  return Math.min(lines.length, canvas.rows);
}
