/** `depends_on.restart`: restarts a service after a deployment has replaced the instances of its dependency. */

import { type ApplicationService } from '../../model/application.ts';
import type { Revision } from '../../model/application-record.ts';
import { type DesiredLrp, wantedInstances } from '../../model/desired-lrp.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext, Call } from '../context.ts';
import { type Applying, guidOf } from '../records/applications.ts';
import { restartHandlers } from '../updates/restarts.ts';
import type { ServiceChange } from './compare-services.ts';
import { hasCompleted } from './completed.ts';
import type { Kept } from './kept.ts';
import { timeoutOf } from './service-change.ts';

/** A one-shot service never runs again just because of a dependency. */
const triggersOf = (state: ClusterState, { dependsOn }: ApplicationService, lrp: DesiredLrp): string[] =>
  wantedInstances(lrp) === 0 || lrp.completes === 'must' || hasCompleted(state, lrp.guid)
    ? []
    : dependsOn.flatMap(({ service, restart }) => (restart ? service : []));

/** Adds the restarts to a plan. */
export function withRestartNotes(
  state: ClusterState,
  target: Revision,
  kept: Kept,
  changes: readonly ServiceChange[],
): ServiceChange[] {
  const replaced = new Set(changes.flatMap(({ name, update }) => (update ? name : [])));
  return changes.map((change) => {
    const { name, guid, before, next } = change;
    const service = target.services.find((one) => one.name === name);
    if (!service || !before?.instances || !next || replaced.has(name) || kept.lrps.has(guid)) return change;

    const cause = triggersOf(state, service, next).find((one) => replaced.has(one));
    if (cause === undefined) return change;
    replaced.add(name);
    return {
      ...change,
      differences: [...change.differences, { field: 'restart', after: `after ${cause} (depends_on)` }],
    };
  });
}

/** Safe to repeat, because it does nothing once this deployment has replaced the service's instances. */
export async function restartIfDue(
  context: ApiContext,
  { state, application }: Applying,
  service: ApplicationService,
  lrp: DesiredLrp,
  call: Call,
): Promise<void> {
  const wasReplaced = (name: string): boolean => {
    const guid = guidOf(application, name);
    return guid !== undefined && (state.rollouts.get(guid)?.value.at ?? 0) >= application.apply.at;
  };
  if (wasReplaced(service.name) || !triggersOf(state, service, lrp).some(wasReplaced)) return;

  const body = {
    lrps: [{ guid: lrp.guid }],
    atOnce: service.update.atOnce ?? 1,
    timeoutMs: timeoutOf(service),
  };
  await restartHandlers.restart(context, { body }, call);
}
