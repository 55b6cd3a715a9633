/** Draws a picture again and again in the same place of a terminal. */

import { someLines } from '../base/core/text.ts';
import { type Line, shownText } from './core/escape.ts';
import type { OutStream } from './io.ts';

/** Returns a function that draws lines over the last ones. Lines that do not fit on the screen are only counted. */
export function redrawer(stream: OutStream): (lines: readonly Line[]) => void {
  let drawn = 0;
  return (given) => {
    const all = given.map(shownText);
    const room = Math.max(2, (stream.rows ?? 24) - 1);
    const lines = all.length <= room ? all : someLines(all, room - 1);
    // The terminal may have echoed ^C, so the cursor may stand anywhere in its line.
    const up = drawn === 0 ? '' : `\r\u001b[${drawn}A\u001b[J`;
    stream.write(up + lines.map((line) => `${line}\n`).join(''));
    drawn = lines.length;
  };
}
