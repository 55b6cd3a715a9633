/** Determines how a service's LRP must change. Shared by the plan and the deployment, so that they agree. */

import { updateRequestSchema } from '../../api/updates/update-shapes.ts';
import type { ApplicationService } from '../../model/application.ts';
import { withinRange } from '../../model/autoscale.ts';
import { defaults } from '../../model/defaults.ts';
import { definedBy, definedFields } from '../../model/definition.ts';
import type { DesiredLrp, UpdatedFields } from '../../model/desired-lrp.ts';
import { checksPatienceMs } from '../../model/healthcheck-pace.ts';
import { phaseOf } from '../../model/rollout.ts';
import { changedFields } from '../../model/same-meaning.ts';
import { lrpAt, runsOnce } from '../../store/core/definitions.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type PinnedRequest, requestedUpdate } from '../updates/update-request.ts';

interface Target {
  readonly service: ApplicationService;
  readonly imageDigest: string | undefined;
  /** The application's routes. The deployment updates them itself, so the LRP may drop their ports. */
  readonly ownRoutes: readonly string[];
  readonly noSnapshot: boolean | undefined;
}

/** The timeout for an instance to become healthy. It allows as long as Docker's health check would. */
export function timeoutOf({ update, lrp }: ApplicationService): number {
  return update.timeoutMs ?? defaults.updateTimeoutMs + checksPatienceMs(lrp);
}

/** Whether the service was manually scaled to 0. Autoscaling leaves it stopped. */
export const isStopped = ({ instances, autoscaled }: Pick<DesiredLrp, 'instances' | 'autoscaled'>): boolean =>
  instances === 0 && autoscaled === undefined;

/** The update that makes the LRP match the service. It also reverts manual changes. */
export function updateFor(
  state: ClusterState,
  desired: DesiredLrp,
  { service, imageDigest, ownRoutes, noSnapshot }: Target,
  now: number,
): PinnedRequest {
  const { lrp } = service;
  const fields = definedFields.filter((field) => field !== 'imageDigest');
  const defined = definedBy(lrp);
  const change = Object.fromEntries(fields.map((field) => [field, defined[field] ?? null])) as UpdatedFields;
  const isChosen = lrp.everyCell === true || (lrp.autoscale !== undefined && !isStopped(desired));
  const instances = lrp.autoscale === undefined ? lrp.instances : withinRange(lrp.autoscale, 1);
  const request: PinnedRequest = {
    ...updateRequestSchema.parse(service.update),
    timeoutMs: timeoutOf(service),
    change,
    imageDigest,
    ownRoutes,
    noSnapshot,
    takeOver: true,
    // Skep may have scaled the service down so far that the canary would cover every instance.
    canary: isChosen && (service.update.canary ?? 0) >= desired.instances ? undefined : service.update.canary,
    everyCell: lrp.everyCell === true,
    instances: isChosen ? undefined : instances,
    autoscale: lrp.autoscale ?? null,
    watchImage: lrp.watchImage ?? null,
    sharedMounts: lrp.sharedMounts ?? null,
    isDeployment: true,
    service: lrp.service ?? null,
  };
  // If this reverts a stuck update, the instances that it has not replaced yet can stay.
  const from = activeRollout(state, desired.guid)?.change?.from;
  const before = from === undefined ? undefined : lrpAt(state, desired, from);
  if (
    before === undefined ||
    changedFields(before, requestedUpdate(state, desired, undefined, request, now).next).length > 0
  )
    return request;
  return { ...request, change: undefined, to: from, canary: undefined };
}

/** Whether an update of the LRP waits for an operator after a problem. */
export function isPaused(state: ClusterState, { guid }: DesiredLrp): boolean {
  const rollout = activeRollout(state, guid);
  return rollout !== undefined && phaseOf(rollout) === 'paused';
}

/**
 * Instances that will not restart automatically, or only after a long backoff.
 * @param until excludes instances whose state changed after this time
 */
export function stuckIndexes(state: ClusterState, { guid }: DesiredLrp, until = Infinity): number[] {
  return [...(state.actual.get(guid) ?? [])].flatMap(([index, { ordinary, suspect }]) => {
    if (((ordinary ?? suspect)?.value.since ?? 0) > until) return [];
    const isLost = ordinary === undefined && suspect !== undefined && runsOnce(state, suspect.value);
    return isLost || ordinary?.value.state === 'CRASHED' ? [index] : [];
  });
}
