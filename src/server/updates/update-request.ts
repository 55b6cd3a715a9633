/** Computes and validates the result of an update. Shared by updates and their plans. */

import type { UpdateRequest } from '../../api/updates/update-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Defined, definedBy } from '../../model/definition.ts';
import {
  type DesiredLrp,
  redefineLrp,
  switchEveryCell,
  type UpdatedFields,
  updateLrp,
  wantedInstances,
  withSnapshotWaiver,
} from '../../model/desired-lrp.ts';
import type { Millis } from '../../model/ids.ts';
import { type Rollout, rolloutAtOnceMax, watchEndOf } from '../../model/rollout.ts';
import type { RouteSpec } from '../../model/route.ts';
import { changedFields } from '../../model/same-meaning.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { refuseAutoscale } from '../../store/core/autoscale.ts';
import { historyOf, newNumber } from '../../store/core/definitions.ts';
import { refuseScaling } from '../../store/core/every-cell.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import { rolloutCounts } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { watchDifferences } from '../../wording/images/watch-text.ts';
import { serviceDifferences } from '../../wording/networking/service-diff.ts';
import { sharedMountDifferences } from '../../wording/updates/definition-diff.ts';
import { autoscaleDifferences, isAsleep } from '../../wording/workloads/autoscale-text.ts';
import { refuseWatch } from '../images/watch-findings.ts';
import { admitMounts, refuseSwitch } from '../mounts/admit.ts';
import { refuseSecondWriter, withFormerWriters } from '../mounts/writers.ts';
import { refuseReached } from '../networking/service-refusals.ts';
import { refuseLostPort } from '../routes/ports.ts';
import { pinSecrets } from '../secrets/pin.ts';

export interface PinnedRequest extends UpdateRequest {
  /** The digest of the image in `change`, from `pinRequested`. */
  readonly imageDigest: string | undefined;
  /** Routes that may lose their port, because the caller moves them afterwards. */
  readonly ownRoutes?: readonly string[];
  /** The routes after the update. */
  readonly nextRoutes?: readonly RouteSpec[];
  /** Set for a deployment, whose plan checks the number of writers against the application's history. */
  readonly isDeployment?: boolean;
}

export interface RequestedUpdate {
  /** The LRP as it should run. The same object when nothing changes. */
  readonly next: DesiredLrp;
  /** The definition is in the history already. */
  readonly isKnown: boolean;
  /** The fields that differ from the current desired definition. */
  readonly fields: string[];
  /** Whether all instances already run this definition. */
  readonly isDone: boolean;
  /** The definition to roll back to on failure. */
  readonly from: number;
  readonly atOnce: number;
}

/** @param running the LRP's active rollout, if any */
export function requestedUpdate(
  state: ClusterState,
  desired: DesiredLrp,
  running: Rollout | undefined,
  request: PinnedRequest,
  now: Millis,
): RequestedUpdate {
  refuseOther(desired, request);
  const { defined: named, number, isKnown } = targetOf(state, desired, request);
  const scaled = scaledAs(desired, request, now);
  const { domain, everyCell } = scaled;
  const defined = definedBy(admitMounts(state, { ...pinSecrets(state, named), domain, everyCell }));
  const fields = changedFields(desired, defined);
  const isSame = number === desired.generation || (!isKnown && fields.length === 0);
  const updated = isSame ? scaled : redefineLrp(awake(scaled, now), defined, number, now);
  const next = withFormerWriters(state, desired, updated);
  refuseAutoscale(next);
  if (request.watchImage) refuseWatch(state, next);
  refuseSwitch(desired, next);
  if (!request.isDeployment) refuseSecondWriter(state, next, [desired]);
  if (next.service !== desired.service || fields.some((field) => portFields.has(field)))
    refuseReached(state, next);
  refuseLostPort(state, desired, next, request.ownRoutes);
  refuseCanary(next, request);
  const isDone = isSame && allRun(state, desired);
  // Once an update is in its monitoring period, its command has returned, so the operator may start another.
  const isWatched = watchEndOf(running) !== undefined;
  const known = running?.change?.from ?? desired.generation;
  if (running !== undefined && !isWatched && !request.takeOver && !isDone) throw goesOn(state, running);
  const tenth = Math.min(rolloutAtOnceMax, Math.max(1, Math.floor(wantedInstances(next) / 10)));
  const isWaived = request.noSnapshot === true && volumeMounts(next).length > 0;
  return {
    next: isDone ? next : withSnapshotWaiver(next, isWaived),
    isKnown: isSame || isKnown,
    fields,
    isDone,
    // Roll back to a known good definition, never to one that is half rolled out or being reverted.
    from: isWatched && !isSame && number !== known ? desired.generation : known,
    atOnce: request.atOnce ?? tenth,
  };
}

/** Wakes a sleeping LRP to test the definition. Otherwise the next client would hit the failure, with no rollback. */
const awake = (lrp: DesiredLrp, now: Millis): DesiredLrp =>
  isAsleep(lrp) ? updateLrp(lrp, { instances: 1 }, now) : lrp;

const portFields: ReadonlySet<string> = new Set(['expose', 'fixedPorts', 'ports', 'networkMode', 'networks']);

/** Applies the requested instance count and names. Returns the same object if nothing changes. */
function scaledAs(desired: DesiredLrp, request: UpdateRequest, now: Millis): DesiredLrp {
  const before = desired.everyCell === true;
  const { everyCell = before, instances, autoscale, watchImage, sharedMounts } = request;
  if (request.instances !== undefined) refuseScaling({ guid: desired.guid, everyCell });
  const service = serviceDifferences(desired.service, request.service ?? undefined);
  const isReached = request.service !== undefined && service.length > 0;
  const scaled = updateLrp(
    desired,
    { instances, autoscale, watchImage, sharedMounts, ...(isReached ? { service: request.service } : {}) },
    now,
  );
  const isScaled = scaled.instances !== desired.instances || autoscaleDifferences(desired, scaled).length > 0;
  const settings = [...watchDifferences(desired, scaled), ...sharedMountDifferences(desired, scaled)];
  if (everyCell === before && !isScaled && !isReached && settings.length === 0) return desired;
  return everyCell === before ? scaled : switchEveryCell(scaled, everyCell);
}

/** Rejects the update if the definition differs from the one the caller saw. */
function refuseOther({ guid, generation }: DesiredLrp, { ifDefinition }: UpdateRequest): void {
  if (ifDefinition === undefined || ifDefinition === generation) return;
  const message = `${guid} is now at version ${generation}, not ${ifDefinition}: nothing was changed`;
  const hint = `review the latest changes: skep history ${guid}`;
  throw new SkepError('ResourceConflict', message, { field: 'ifDefinition', hint });
}

/** Rejects a canary that would cover all instances. */
function refuseCanary(desired: DesiredLrp, { canary }: UpdateRequest): void {
  const wanted = wantedInstances(desired);
  if (canary === undefined || canary < wanted) return;
  const message = `${desired.guid} has ${wanted === 1 ? 'one instance' : `${wanted} instances`}, so a canary count of ${canary} would leave no instances on the old version`;
  const hint = wanted > 1 ? `use ${wanted - 1} or fewer` : 'update the service without a canary';
  throw new SkepError('InvalidRequest', message, { field: 'canary', hint });
}

/** The error for changing an LRP while a rollout is in progress. */
export function goesOn(state: ClusterState, running: Rollout): SkepError {
  const { guid, kind, by, change } = running;
  const { done, of } = rolloutCounts(state, running);
  const target = change === undefined ? '' : ` to version ${change.to}`;
  const what = `${kind === 'update' ? 'an' : 'a'} ${kind} of "${guid}"${target} by ${by}`;
  const hint =
    change === undefined
      ? `wait for the operation to finish, or cancel it: skep cancel ${guid}`
      : `to follow its progress: skep update --watch ${guid}. To replace it with your update, add --take-over`;
  return new SkepError('ResourceConflict', `${what} is in progress: ${done} of ${of} instances replaced`, {
    hint,
  });
}

interface Target {
  readonly defined: Defined;
  readonly number: number;
  readonly isKnown: boolean;
}

function targetOf(state: ClusterState, desired: DesiredLrp, request: PinnedRequest): Target {
  const { to, change, imageDigest } = request;
  if (to !== undefined && change !== undefined) {
    const message = 'specify either `change` for a new version or `to` for an existing one, not both';
    throw new SkepError('InvalidRequest', message, { field: 'to' });
  }
  if (to === undefined) {
    const defined = changed(desired, change ?? {}, imageDigest);
    return { defined, number: newNumber(state, desired), isKnown: false };
  }
  const history = historyOf(state, desired);
  const defined = history.find((one) => one.number === to);
  if (defined !== undefined) return { defined: definedBy(defined), number: to, isKnown: true };
  const numbers = history.map((one) => one.number).join(', ');
  throw new SkepError('ResourceNotFound', `service "${desired.guid}" has no version ${to}`, {
    field: 'to',
    hint: `available versions are ${numbers}: skep history ${desired.guid}`,
  });
}

/**
 * Returns the desired definition with `change` applied.
 * @param newDigest the digest of the image in `change`
 */
function changed(desired: DesiredLrp, change: UpdatedFields, newDigest: string | undefined): Defined {
  const { imageDigest: oldDigest, ...rest } = definedBy(desired);
  const given = Object.fromEntries(Object.entries(change).filter(([, value]) => value !== undefined));
  const imageDigest = change.image === undefined && change.pull === undefined ? oldDigest : newDigest;
  const next = { ...rest, ...(imageDigest === undefined ? {} : { imageDigest }), ...given };
  // Null removes a field.
  return Object.fromEntries(Object.entries(next).filter(([, value]) => value !== null)) as Defined;
}

/** Whether every instance has the desired definition. */
function allRun(state: ClusterState, { guid, generation }: DesiredLrp): boolean {
  for (const slots of state.actual.get(guid)?.values() ?? []) {
    if (recordsOf(slots).some(({ definition = 1 }) => definition !== generation)) return false;
  }
  return true;
}
