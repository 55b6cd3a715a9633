/** Compares an application's services with the running LRPs. */

import type { ServicePlan } from '../../api/applications/application-shapes.ts';
import type { Difference } from '../../api/status/plan-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { ApplicationService } from '../../model/application.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import { type DesiredLrp, desireLrp } from '../../model/desired-lrp.ts';
import { instanceName } from '../../model/ids.ts';
import { changedFields } from '../../model/same-meaning.ts';
import { serviceNames } from '../../model/service.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import { refuseAutoscale } from '../../store/core/autoscale.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { watchDifferences } from '../../wording/images/watch-text.ts';
import { serviceDifferences } from '../../wording/networking/service-diff.ts';
import { differencesOf, sharedMountDifferences } from '../../wording/updates/definition-diff.ts';
import { autoscaleDifferences } from '../../wording/workloads/autoscale-text.ts';
import type { Replacing } from '../context.ts';
import { refuseWatch } from '../images/watch-findings.ts';
import { admitMounts } from '../mounts/admit.ts';
import { refuseReached } from '../networking/service-refusals.ts';
import { ownLrp } from '../records/applications.ts';
import { pinSecrets } from '../secrets/pin.ts';
import { requestedUpdate } from '../updates/update-request.ts';
import type { Kept } from './kept.ts';
import { isPaused, isStopped, stuckIndexes, updateFor } from './service-change.ts';

export interface ServiceChange
  extends Pick<ServicePlan, 'name' | 'guid' | 'action' | 'isFirst' | 'differences' | 'dialled'> {
  readonly before?: DesiredLrp | undefined;
  /** Absent if the service is being removed. */
  readonly next?: DesiredLrp;
  /** Set if the service's instances will be replaced. */
  readonly update?: Replacing;
}

/** Whether the change starts new instances: it creates the service, or replaces those that run. */
export const startsAnew = ({ action, update }: ServiceChange): boolean =>
  action === 'create' || update !== undefined;

export interface Comparing {
  /** The current state. */
  readonly state: ClusterState;
  /**
   * The state with the deployment's secrets and routes applied. `desired` holds only other owners' LRPs that could
   * conflict.
   */
  readonly after: ClusterState;
  readonly application: Application | undefined;
  /** The revision that should run now. */
  readonly current: Revision | undefined;
  readonly target: Revision;
  readonly kept: Kept;
  /** Skips the pre-update snapshots. */
  readonly noSnapshot: boolean | undefined;
  /** See `PlanRequest`. */
  readonly pendingImages?: readonly string[] | undefined;
  readonly dataRollbacks?: readonly string[] | undefined;
  readonly now: number;
}

/**
 * Returns the changes in dependency order, with removals last. Throws the same errors as `skep run` and `skep update`.
 */
export function compareServices(comparing: Comparing): ServiceChange[] {
  const { state, application, target, kept } = comparing;
  const desired = new Map(comparing.after.desired);
  const after = withParts(comparing.after, { desired });
  for (const lrp of kept.lrps.values()) desired.set(lrp.guid, { key: '', revision: 0, value: lrp });
  const changes = target.services.map((service): ServiceChange => {
    const { name, dialled } = service;
    const same = kept.lrps.get(service.lrp.guid);
    if (same)
      return { name, guid: same.guid, dialled, action: 'keep', differences: [], before: same, next: same };
    const change = ofService(service.name, () => compareService({ ...comparing, after }, service));
    // The next services must not clash with this one.
    desired.set(change.guid, { key: '', revision: 0, value: change.next });
    return change;
  });
  const gone = (application?.services ?? []).flatMap(({ name, guid }): ServiceChange[] => {
    const before = desired.has(guid) ? undefined : ownLrp(state, target.name, guid);
    if (before === undefined) return [];
    const isFirst = changes.some((change) => takesFrom(change, before));
    return [
      { name, guid, action: 'remove', ...(isFirst && { isFirst }), differences: [], dialled: [], before },
    ];
  });
  return [...changes, ...gone.reverse()];
}

/** Prefixes an error with the service name. */
export function refusalOf(service: string, error: unknown): unknown {
  if (!(error instanceof SkepError)) return error;
  return new SkepError(error.code, `service ${service}: ${error.message}`, {
    hint: error.hint,
    cause: error,
  });
}

function ofService<T>(service: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw refusalOf(service, error);
  }
}

function compareService(
  comparing: Comparing,
  service: ApplicationService,
): ServiceChange & { next: DesiredLrp } {
  const { state, after, application, target, noSnapshot, now } = comparing;
  const { name, lrp, dialled } = service;
  const known = { name, guid: lrp.guid, dialled };
  const imageDigest = target.digests[lrp.guid];
  const before = ownLrp(state, target.name, lrp.guid);
  refuseReached(after, lrp);
  if (before === undefined) {
    const next = {
      ...desireLrp(admitMounts(after, pinSecrets(after, lrp)), now, 'planned'),
      ...(imageDigest && { imageDigest }),
    };
    refuseAutoscale(next);
    refuseWatch(state, next);
    const differences = [
      { field: 'image', after: lrp.image },
      ...(lrp.sidecars ?? []).map((one) => ({ field: `sidecar ${one.name}`, after: one.image })),
      { field: 'instances', after: instancesText(next) },
      ...watchDifferences({}, next).map(({ field, after }) => ({ field, after })),
    ];
    return { ...known, action: 'create', differences, next };
  }
  const request = updateFor(
    after,
    before,
    { service, imageDigest, ownRoutes: application?.routes ?? [], noSnapshot },
    now,
  );
  const { next, isDone, atOnce } = requestedUpdate(
    after,
    before,
    activeRollout(state, lrp.guid),
    request,
    now,
  );
  const differences = lrpDifferences(before, next, service);
  if (isPaused(state, before) && !isDone)
    differences.push({ field: 'update', before: 'paused', after: 'continues' });
  const isChanged = differences.length > 0;
  const isReplaced = isChanged && !isDone;
  const repeats = isReplaced ? [] : repeatsOf(state, before);
  differences.push(...policyDifferences(comparing.current, service), ...repeats);
  const action = isChanged ? 'update' : repeats.length > 0 ? 'repeat' : 'keep';
  const { stopFirst, noOverlap, canary } = request;
  const update = isReplaced ? { update: { atOnce, stopFirst, noOverlap, canary } } : {};
  return { ...known, action, differences, before, next, ...update };
}

const instancesText = ({ everyCell, autoscale, autoscaled, instances }: DesiredLrp): string =>
  everyCell === true
    ? 'one per host'
    : autoscale && !isStopped({ instances, autoscaled })
      ? `${autoscale.min} to ${autoscale.max}`
      : `${instances}`;

const differing = (field: string, before: string, after: string): Difference[] =>
  before === after ? [] : [{ field, before, after }];

function lrpDifferences(before: DesiredLrp, next: DesiredLrp, { lrp }: ApplicationService): Difference[] {
  const told = differencesOf(before, next).map((one) =>
    // A version number means nothing to a user who has changed a value.
    /^(secret|file) /.test(one.field) && withoutVersion(one.before) === withoutVersion(one.after)
      ? { field: one.field, before: 'as stored', after: 'changed' }
      : one,
  );
  const untold =
    told.length > 0
      ? []
      : changedFields(before, next).map((field) => ({ field, before: 'as it runs', after: 'changed' }));
  const isScaled = before.autoscale === undefined || next.autoscale === undefined || isStopped(before);
  return [
    ...told,
    ...untold,
    ...(isScaled ? differing('instances', instancesText(before), instancesText(next)) : []),
    ...autoscaleDifferences(before, next),
    ...watchDifferences(before, next),
    ...sharedMountDifferences(before, next),
    ...serviceDifferences(before.service, next.service),
    ...(hasOtherNotes(before, lrp) ? [{ field: 'annotation', before: 'as it runs', after: 'changed' }] : []),
  ];
}

const withoutVersion = (text: string | undefined): string | undefined => text?.replaceAll(/version \d+/g, '');

type Notes = Pick<DesiredLrp, 'annotation' | 'routes'>;

/** Whether the annotation or routes differ. A rolling update does not apply these two fields. */
export const hasOtherNotes = (a: Notes, b: Notes): boolean =>
  a.annotation !== b.annotation || JSON.stringify(a.routes) !== JSON.stringify(b.routes);

function repeatsOf(state: ClusterState, lrp: DesiredLrp): Difference[] {
  return stuckIndexes(state, lrp).map((index) => {
    const { suspect, ordinary } = state.actual.get(lrp.guid)?.get(index) ?? {};
    const before =
      ordinary === undefined
        ? `lost with ${suspect?.value.cellId}`
        : ordinary.value.isFinal
          ? 'failed'
          : 'crashed';
    return { field: instanceName(lrp.guid, index), before, after: 'runs again' };
  });
}

/** Differences that do not require replacing instances. */
function policyDifferences(current: Revision | undefined, service: ApplicationService): Difference[] {
  const old = current?.services.find(({ name }) => name === service.name);
  if (old === undefined) return [];
  const needs = ({ dependsOn }: ApplicationService): string =>
    dependsOn
      .map(
        (one) =>
          `${one.service} (${one.condition}${one.optional ? ', optional' : ''}${one.restart ? ', restart' : ''})`,
      )
      .sort()
      .join(', ') || 'nothing';
  const policy = ({ update }: ApplicationService): string =>
    Object.entries(update)
      .flatMap(([name, value]) => (value === undefined ? [] : `${name}=${JSON.stringify(value)}`))
      .sort()
      .join(', ') || 'default';
  return [
    ...differing('depends on', needs(old), needs(service)),
    ...differing('update policy', policy(old), policy(service)),
  ];
}

/** Whether a service takes over a port, name or volume from a removed service, as after a rename. */
function takesFrom({ before, next }: ServiceChange, gone: DesiredLrp): boolean {
  const had = new Set(before === undefined ? [] : claimsOf(before));
  const freed = new Set(claimsOf(gone));
  return next !== undefined && claimsOf(next).some((claim) => freed.has(claim) && !had.has(claim));
}

const claimsOf = (lrp: DesiredLrp): string[] => [
  ...[...(lrp.service?.publish ?? []), ...lrp.fixedPorts].map(({ hostPort }) => `port ${hostPort}`),
  ...serviceNames(lrp).map((name) => `name ${name}`),
  ...volumeMounts(lrp).flatMap(({ volume, readOnly }) => (readOnly ? [] : `volume ${volume}`)),
];
