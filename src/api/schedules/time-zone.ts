/** Checks the names of time zones that people type. */
import { SkepError } from '../../base/core/errors.ts';

const hint = 'for example UTC or Europe/Berlin';

/** These have one usual meaning. Of the others, BST is Bangladesh and AST is Alaska. */
const clearAbbreviations = /^(UTC|UCT|GMT|[WCME]ET|[EMPHJ]ST|PRC|RO[CK])$/i;

/** The full name of a zone. Throws `InvalidRequest`. */
export function resolveZone(timeZone: string, field = 'timeZone'): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw new SkepError('InvalidRequest', `invalid time zone ${JSON.stringify(timeZone)}`, { field, hint });
  }
}

export const isUnclearZone = (timeZone: string): boolean =>
  /^[a-z]{3}$/i.test(timeZone) && !clearAbbreviations.test(timeZone);

/** The stored zone stays allowed, so that its owner can change other settings. */
export function refuseUnclearZone(timeZone: string, stored: string | undefined, field = 'timeZone'): void {
  const name = resolveZone(timeZone, field);
  if (timeZone === stored || !isUnclearZone(timeZone)) return;
  throw new SkepError(
    'InvalidRequest',
    `time zone "${timeZone}" is ambiguous: it would be interpreted as ${name}`,
    {
      field,
      hint: `specify a city, such as Europe/London or ${name}`,
    },
  );
}
