/** A worker has no requests to protect, and two copies of it would do the same work twice. */

import { mayBeWorker } from '../../model/compose-service.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import type { ClusterState } from './state.ts';

/** Whether the service is a single worker, which must stop before its replacement starts. */
export function isSingleWorker(
  { applications }: Pick<ClusterState, 'applications'>,
  lrp: DesiredLrp,
): boolean {
  if (wantedInstances(lrp) !== 1 || !mayBeWorker(lrp)) return false;
  const services = applications.get(lrp.domain)?.value.services ?? [];
  return services.some(({ guid, runsAlone }) => guid === lrp.guid && runsAlone === true);
}
