/** Redraws lines in place on a terminal. */

import { someLines } from '../../base/core/text.ts';
import { type Line, shownText } from '../core/escape.ts';
import type { OutStream } from './io.ts';

/** Returns a function that overwrites its previous output. Lines that do not fit on screen are replaced by a count. */
export function redrawer(stream: OutStream): (lines: readonly Line[]) => void {
  let drawn = 0;
  return (given) => {
    const all = given.map(shownText);
    const room = Math.max(2, (stream.rows ?? 24) - 1);
    const lines = all.length <= room ? all : someLines(all, room - 1);
    // Return to column 0 first, since the terminal may have echoed ^C.
    const up = drawn === 0 ? '' : `\r\u001b[${drawn}A\u001b[J`;
    stream.write(up + lines.map((line) => `${line}\n`).join(''));
    drawn = lines.length;
  };
}
