/** What an operator must know before a takeover, for the command line and the terminal UI. */

import { spanOf } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { isMuchSmaller } from './standby.ts';
import type { Takeover } from './volume-copy-routes.ts';
import { sizeText } from './volume-text.ts';

/** @param timeOf writes a moment by the clock of the reader */
export function takeoverLines(takeover: Takeover, now: Millis, timeOf: (at: Millis) => string): string[] {
  const { from, to, lostAt, copies, warnings } = takeover;
  const oldest = Math.min(...copies.map(({ at }) => at));
  const asides = copies.map(({ volume, epoch }) => `${volume}@${epoch}`).join(', ');
  const loss =
    lostAt === undefined
      ? [`Writes since ${timeOf(oldest)} will be missing. ${from} no longer finds the data on its disk.`]
      : [
          `Writes from ${timeOf(oldest)} until ${from} was lost at ${timeOf(lostAt)} (${spanOf(lostAt - oldest)}) will be missing.`,
          `${from} may only be cut off, and may still be writing. Those writes will be missing too. Turn it off if you can.`,
        ];
  return [
    ...copies.flatMap((copy) => [
      `The copy of ${copy.volume} on ${to} is ${spanOf(now - copy.at)} old.`,
      ...sizeLines(copy, from),
    ]),
    ...loss,
    `If the data on ${from} returns, Skep keeps it as the old copy ${asides}. It merges nothing.`,
    ...warnings,
  ];
}

function sizeLines({ bytes, homeBytes }: Takeover['copies'][number], home: string): string[] {
  if (bytes === undefined || homeBytes === undefined) return [];
  const sizes = `It has ${sizeText(bytes)}, and ${home} last reported ${sizeText(homeBytes)}.`;
  return [isMuchSmaller(bytes, homeBytes) ? `${sizes} WARNING: the copy may lack most of the data.` : sizes];
}
