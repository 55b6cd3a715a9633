/** Why a host is in its state, for the CLI and the UI. Imports no schemas, so that lists do not load zod. */

import type { CellPresence } from '../../model/cell.ts';
import type { HostRecords } from '../../model/display-state.ts';
import { noNewContainers } from '../../model/new-containers.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { rootlessText } from '../../model/rootless.ts';
import { unsupportedText } from '../release-text.ts';

export const refusedReason = (version: string): string => unsupportedText('it', version);

/** Who asked for a cordon or drain, and why. */
export const requestedBy = ({ by, reason }: { readonly by: string; readonly reason: string }): string =>
  reason === '' ? `by ${by}` : `by ${by}: ${reason}`;

/** Explains why placement on a connected host is blocked or restricted. */
export function hostReason({ presence, spec }: HostRecords & { readonly presence: CellPresence }): string {
  if (!presence.engine.ok) return presence.engine.reason ?? 'the container engine is not responding';
  const request = spec?.drain ?? spec?.cordon ?? (isPreparingDrain(spec) ? spec?.pendingDrain : undefined);
  if (request !== undefined) return requestedBy(request);
  return noNewContainers(presence.troubles) ?? (presence.rootless ? rootlessText(presence.rootless) : '');
}
