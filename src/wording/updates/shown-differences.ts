/** Differences between two definitions, redacted for anyone who can read events. */

import type { Difference } from '../../api/status/plan-shapes.ts';
import type { Defined } from '../../model/definition.ts';
import { hidden } from '../../model/shown-command.ts';
import { hiddenDifference, withoutValues } from '../../rules/hidden-values.ts';
import { differencesOf } from './definition-diff.ts';

/** The number that fits in an event and on a page. */
export const shownDifferencesMax = 12;

/** Lists every changed field, but takes values only from the redacted definitions. */
export function shownDifferences(before: Defined, after: Defined): Difference[] {
  const shown = differencesOf(withoutValues(before) as Defined, withoutValues(after) as Defined);
  return differencesOf(before, after).map(({ field, before: old, after: fresh }) =>
    hiddenDifference(
      shown.find((one) => one.field === field) ?? { field, before: old && hidden, after: fresh && hidden },
    ),
  );
}
