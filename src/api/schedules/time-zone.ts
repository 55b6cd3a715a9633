/** Validates user-entered time zone names. */
import { SkepError } from '../../base/core/errors.ts';

const hint = 'for example UTC or Europe/Berlin';

/** Abbreviations with one common meaning. Others mislead: BST resolves to Bangladesh and AST to Alaska. */
const clearAbbreviations = /^(UTC|UCT|GMT|[WCME]ET|[EMPHJ]ST|PRC|RO[CK])$/i;

/** Returns the canonical name of a time zone. Throws `InvalidRequest` if it is unknown. */
export function resolveZone(timeZone: string, field = 'timeZone'): string {
  try {
    return new Intl.DateTimeFormat('en', { timeZone }).resolvedOptions().timeZone;
  } catch {
    throw new SkepError('InvalidRequest', `invalid time zone ${JSON.stringify(timeZone)}`, { field, hint });
  }
}

export const isUnclearZone = (timeZone: string): boolean =>
  /^[a-z]{3}$/i.test(timeZone) && !clearAbbreviations.test(timeZone);

/** Rejects ambiguous abbreviations. The stored zone remains valid, so that other settings can still be changed. */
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
