/** Startup ordering while a cluster is recovered onto new hosts. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { isTurn } from '../../model/instance-problem.ts';
import { isHeldBack } from '../../model/refusal-cause.ts';
import { instancesOf } from './lookups.ts';
import type { ClusterState } from './state.ts';

/** Nothing is scheduled until the new hosts and images are available. */
export const awaitsHosts = ({ recovery }: ClusterState): boolean =>
  recovery !== undefined && recovery.value.startedAt === undefined;

/** While this is true, a new backup would become the latest but miss the data and images still being restored. */
export const isRecovering = (state: ClusterState): boolean =>
  awaitsHosts(state) ||
  (state.recovery !== undefined &&
    [...state.volumes.all.values()].some(
      ({ value }) => value.isNew === true && value.job?.kind === 'restore',
    ));

/** Whether the instance has not been placed since the recovery. */
const isFirstStart = ({ recovery }: ClusterState, { state, since }: ActualLrp): boolean =>
  state === 'UNCLAIMED' && recovery !== undefined && since <= (recovery.value.startedAt ?? Infinity);

const servicesBeside = ({ applications, desired }: ClusterState, guid: ProcessGuid) =>
  applications.get(desired.get(guid)?.value.domain ?? '')?.value.services ?? [];

/** An instance that keeps crashing or cannot be placed does not block its dependents. */
export function isOnItsWay({ state, crashCount, placementError }: ActualLrp): boolean {
  if (crashCount > defaults.crashImmediateRestarts) return false;
  if (state !== 'UNCLAIMED') return state === 'CLAIMED';
  return placementError === undefined || isTurn(placementError) || isHeldBack(placementError.cause);
}

/** Returns the `depends_on` service that must be running before this instance's first start. */
export function awaitedService(state: ClusterState, instance: ActualLrp): ProcessGuid | undefined {
  if (!isFirstStart(state, instance)) return undefined;
  const all = servicesBeside(state, instance.guid);
  // Follow dependencies transitively, because a migration between two services has already completed.
  const needed = new Set(all.find(({ guid }) => guid === instance.guid)?.needs);
  for (const name of needed) {
    const service = all.find((service) => service.name === name);
    if (service === undefined || service.guid === instance.guid) continue;
    if (instancesOf(state, service.guid).some(isOnItsWay)) return service.guid;
    for (const next of service.needs) needed.add(next);
  }
  return undefined;
}

/** The instances that may wait for this service. */
export const firstStartsBeside = (state: ClusterState, guid: ProcessGuid): ActualLrp[] =>
  servicesBeside(state, guid)
    .filter(({ needs }) => needs.length > 0)
    .flatMap((service) => instancesOf(state, service.guid))
    .filter((instance) => isFirstStart(state, instance));
