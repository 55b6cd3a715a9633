/** Converts SGR colour codes in log lines to terminal cell attributes. */

import { withoutModes } from '../../../base/core/log-text.ts';
import { type ColourDepth, ownColour, paletteColour, trueColour } from '../consoles/panes-terminal.ts';
import { type Attr, attrOf, plainAttr } from '../screen/frame.ts';
import type { Theme } from '../screen/theme.ts';

const escape = '\u001b';
const sgr = new RegExp(`${escape}\\[([0-9;:]{0,64})m`, 'g');

export interface ColouredText {
  readonly text: string;
  readonly attr: Attr;
}

/**
 * @param base the attribute for text that has no colour of its own
 * @param theme replaces faint, red and yellow text with styles that are readable on its background
 */
export function coloured(
  line: string,
  base: Attr,
  depth: ColourDepth,
  theme?: Theme,
): readonly ColouredText[] {
  const text = withoutModes(line);
  if (!text.includes(escape)) return [{ text, attr: base }];
  const parts: ColouredText[] = [];
  let pen = resetPen;
  let from = 0;
  for (const match of text.matchAll(sgr)) {
    if (match.index > from)
      parts.push({ text: text.slice(from, match.index), attr: attrFor(pen, base, theme) });
    pen = afterSgr(pen, match[1] ?? '', depth);
    from = match.index + match[0].length;
  }
  if (from < text.length) parts.push({ text: text.slice(from), attr: attrFor(pen, base, theme) });
  return parts;
}

interface Pen {
  readonly fg: number;
  readonly bg: number;
  readonly bold: boolean;
  readonly faint?: boolean;
  readonly underline: boolean;
  readonly inverse: boolean;
}

const resetPen: Pen = { fg: ownColour, bg: ownColour, bold: false, underline: false, inverse: false };

function attrFor(pen: Pen, base: Attr, theme: Theme | undefined): Attr {
  const { fg, bg, faint, ...styles } = pen;
  const role = fg === 1 ? 'bad' : fg === 3 ? 'warn' : faint && fg === ownColour && 'dim';
  if (theme && role && bg === ownColour && !pen.inverse && !pen.underline) return theme.attr(role);

  const attr = attrOf({
    ...styles,
    ...(fg === ownColour ? {} : { fg }),
    ...(bg === ownColour ? {} : { bg }),
  });
  return attr === plainAttr ? base : attr;
}

function afterSgr(pen: Pen, codes: string, depth: ColourDepth): Pen {
  const numbers = codes.split(/[;:]/).map(Number);
  let next = pen;
  for (let at = 0; at < numbers.length; at += 1) {
    const code = numbers[at] ?? 0;
    if (code === 38 || code === 48) {
      const isTrue = numbers[at + 1] === 2;
      const colour = isTrue
        ? trueAt(numbers, at + 2, depth)
        : paletteColour((numbers[at + 2] ?? 0) & 0xff, depth);
      next = { ...next, ...(code === 38 ? { fg: colour } : { bg: colour }) };
      at += isTrue ? 4 : 2;
    } else next = afterCode(next, code, depth);
  }
  return next;
}

const trueAt = (numbers: readonly number[], at: number, depth: ColourDepth): number =>
  trueColour(
    (((numbers[at] ?? 0) & 0xff) << 16) |
      (((numbers[at + 1] ?? 0) & 0xff) << 8) |
      ((numbers[at + 2] ?? 0) & 0xff),
    depth,
  );

function afterCode(pen: Pen, code: number, depth: ColourDepth): Pen {
  if (code === 0) return resetPen;
  if (code === 1) return { ...pen, bold: true };
  if (code === 2) return { ...pen, faint: true };
  if (code === 22) return { ...pen, bold: false, faint: false };
  if (code === 4 || code === 24) return { ...pen, underline: code === 4 };
  if (code === 7 || code === 27) return { ...pen, inverse: code === 7 };
  if (code === 39) return { ...pen, fg: ownColour };
  if (code === 49) return { ...pen, bg: ownColour };
  if (code >= 30 && code <= 37) return { ...pen, fg: paletteColour(code - 30, depth) };
  if (code >= 40 && code <= 47) return { ...pen, bg: paletteColour(code - 40, depth) };
  if (code >= 90 && code <= 97) return { ...pen, fg: paletteColour(code - 82, depth) };
  if (code >= 100 && code <= 107) return { ...pen, bg: paletteColour(code - 92, depth) };
  return pen;
}
