/** The refusal of a data guard that got no answer. */
import { SkepError } from '../../base/core/errors.ts';
import { someOf } from '../../base/core/text.ts';

export const uncheckedDataText = (service: string, hosts: readonly string[]): string =>
  `could not check whether ${service} stores data in anonymous volumes, because ${someOf(hosts, 5)} did not respond`;

export const uncheckedDataHint = 'try again when every host responds. To continue anyway, add --delete-data';

/** Throws for the first service whose data could not be checked. The error is retryable. */
export function refuseUncheckedData(
  services: readonly { readonly name: string; readonly uncheckedHosts?: readonly string[] | undefined }[],
  hint = uncheckedDataHint,
): void {
  for (const { name, uncheckedHosts = [] } of services)
    if (uncheckedHosts.length > 0)
      throw new SkepError('Unavailable', uncheckedDataText(name, uncheckedHosts), { hint });
}
