/** Two definitions side by side: what differs, in two columns of the same width. */

import type { Difference } from '../../../api/status/plan-shapes.ts';
import { fieldText } from '../../../wording/updates/definition-diff.ts';
import { fit, widthOf } from '../screen/text.ts';
import type { TextLine } from '../text-line.ts';

/** Column widths. Each side starts with a status icon and a space. */
export interface Sides {
  readonly names: number;
  readonly side: number;
}

const namesMin = 8;
const namesMax = 24;
/** Width of an instance's status icon and the space after it. */
export const signColumns = 2;

/** @param names the labels in the first column */
export function sidesOf(columns: number, names: readonly string[]): Sides {
  const widest = Math.max(namesMin, ...names.map((name) => widthOf(name) + 1));
  const room = Math.min(namesMax, widest, Math.floor(columns / 3));
  return { names: room, side: Math.max(signColumns + 1, Math.floor((columns - 2 - room) / 2)) };
}

export const sideLine = (name: string, left: string, right: string, { names, side }: Sides): string =>
  `${fit(name, names)}${fit(left, side - 1)} ${right}`.trimEnd();

const indented = (text: string): string => ' '.repeat(signColumns) + text;

export const titleLine = (left: string, right: string, sides: Sides): TextLine => ({
  text: sideLine('', indented(left), indented(right), sides),
  role: 'header',
  table: true,
});

export function differenceLines(differences: readonly Difference[], sides: Sides): readonly TextLine[] {
  return differences.map(({ field, before = '', after = '' }) => {
    const [left, right] = cutAlike(before, after, sides.side - signColumns - 1);
    return { text: sideLine(fieldText(field), indented(left), indented(right), sides), table: true };
  });
}

/** Characters of the common prefix to keep before the first difference. */
const contextChars = 10;

/** Trims the common prefix of texts that do not fit, since versions differ at the end. */
export function cutAlike(before: string, after: string, columns: number): readonly [string, string] {
  const longest = Math.max(before.length, after.length);
  if (longest <= columns || before === '' || after === '') return [before, after];
  let same = 0;
  while (same < before.length && before[same] === after[same]) same += 1;
  const from = Math.min(same - contextChars, longest - columns + 1);
  return from <= 0 ? [before, after] : [`…${before.slice(from)}`, `…${after.slice(from)}`];
}
