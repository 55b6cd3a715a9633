/** Words for a failed placement. Imports no schemas, so that lists do not load zod. */

import type { Refusal } from './actual-lrp.ts';

/** A clause to append that names the host that came closest, or '' if there is none. */
export const closestMatch = ({ nearest }: Refusal): string =>
  nearest === undefined ? '' : `; the closest match is ${nearest.cellId}, which lacks ${nearest.lacks}`;

export const refusalText = (refusal: Refusal): string => refusal.message + closestMatch(refusal);
