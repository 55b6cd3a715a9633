/** The warnings shown before a takeover, in the CLI and the terminal UI. */

import { atText } from '../../api/moments.ts';
import type { Takeover } from '../../api/volumes/volume-copy-routes.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Millis } from '../../model/ids.ts';
import { isMuchSmaller } from '../../rules/standby.ts';
import { sizeText } from './volume-text.ts';

/** @param timeOf formats a time in the reader's time zone */
export function takeoverLines(takeover: Takeover, now: Millis, timeOf: (at: Millis) => string): string[] {
  const { from, to, lostAt, copies, warnings } = takeover;
  const oldest = Math.min(...copies.map(({ at }) => at));
  const asides = copies.map(({ volume, epoch }) => `${volume}@${epoch}`).join(', ');
  const cause = takeover.isEngineDown
    ? `Docker is down on ${from}, so Skep fences the containers there first.`
    : `The data is no longer on ${from}'s disk.`;
  const loss =
    lostAt === undefined
      ? [`Writes since ${timeOf(oldest)} will be missing. ${cause}`]
      : [
          `Writes from ${timeOf(oldest)} until ${from} was lost at ${timeOf(lostAt)} (${spanOf(lostAt - oldest)}) will be missing.`,
          `${from} may still be running and writing to the volume. Those writes will also be missing after the failover. Power off that host if you can.`,
        ];

  return [
    ...copies.flatMap((copy) => [
      `The standby copy of ${copy.volume} on ${to} is ${spanOf(now - copy.at)} old.`,
      ...sizeLines(copy, from),
    ]),
    ...loss,
    `If the data on ${from} becomes available again, Skep retains it separately as ${asides}. It is not merged into the active volume.`,
    ...warnings,
  ];
}

function sizeLines({ bytes, homeBytes, damage }: Takeover['copies'][number], home: string): string[] {
  if (bytes === undefined || homeBytes === undefined || damage !== undefined) return [];
  const sizes = `The standby copy contains ${sizeText(bytes)}; ${home} last reported ${sizeText(homeBytes)}.`;
  return [
    isMuchSmaller(bytes, homeBytes)
      ? `${sizes} WARNING: most of the data may be missing from the standby copy.`
      : sizes,
  ];
}

export const lostPeriodText = ({ from, until }: { readonly from: Millis; readonly until: Millis }): string =>
  `between the last sync ${atText(from)} and the failover ${atText(until)}`;

/** The request that confirms a preview. */
export const takeoverRequest = ({ copies }: Takeover) => ({
  copies: copies.map(({ id }) => id),
  ...(copies.some(({ damage }) => damage !== undefined) && { acceptDamage: true }),
});
