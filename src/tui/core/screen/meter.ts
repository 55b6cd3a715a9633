/** A percentage as a coloured bar with its number. */

import { diskBadPercent, diskWarnPercent } from '../../../api/cells/host-inspection.ts';
import type { Canvas } from './frame.ts';
import type { Role, Theme } from './theme.ts';

/** Width of the number, including its leading space. */
const numberColumns = 5;

export const levelRole = (percent: number): 'ok' | 'warn' | 'bad' =>
  percent >= diskBadPercent ? 'bad' : percent >= diskWarnPercent ? 'warn' : 'ok';

interface Meter {
  readonly x: number;
  readonly columns: number;
  readonly percent: number;
  /** Defaults to green, yellow or red, depending on the percentage. */
  readonly role?: Role | undefined;
}

/** Draws on the first row, in steps of half a cell. */
export function drawMeter(
  canvas: Canvas,
  { x, columns, percent, role = levelRole(percent) }: Meter,
  { glyphs, attr }: Pick<Theme, 'glyphs' | 'attr'>,
): void {
  const [full, half, empty] = glyphs.meter;
  const cells = Math.max(0, columns - numberColumns);
  const halves = percent >= 0.5 ? Math.max(1, Math.round((percent * cells) / 50)) : 0;

  for (let at = 0; at < cells; at += 1) {
    const left = halves - 2 * at;
    canvas.cell(x + at, 0, left > 1 ? full : left > 0 ? half : empty, 1, attr(left > 0 ? role : 'border'));
  }
  const number = `${Math.round(percent)}%`.padStart(numberColumns);
  canvas.text(x + cells, 0, number, attr(role === 'warn' || role === 'bad' ? role : 'text'));
}
