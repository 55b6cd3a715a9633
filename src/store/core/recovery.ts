/** What waits for what, while a cluster comes back on new hosts. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { isTurn } from '../../model/instance-problem.ts';
import { isHeldBack } from '../../model/refusal-cause.ts';
import type { ClusterState } from './state.ts';

/** Until its hosts and images are there, nothing is placed. */
export const awaitsHosts = ({ recovery }: ClusterState): boolean =>
  recovery !== undefined && recovery.value.startedAt === undefined;

/** A backup that began now would become the newest one, without the data and the images that are on their way. */
export const isRecovering = (state: ClusterState): boolean =>
  awaitsHosts(state) ||
  (state.recovery !== undefined &&
    [...state.volumes.all.values()].some(
      ({ value }) => value.isNew === true && value.job?.kind === 'restore',
    ));

const instancesOf = ({ actual }: ClusterState, guid: ProcessGuid): ActualLrp[] =>
  [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => ordinary?.value ?? []);

/** Whether it has had no place since the recovery. */
const isFirstStart = ({ recovery }: ClusterState, { state, since }: ActualLrp): boolean =>
  state === 'UNCLAIMED' && recovery !== undefined && since <= (recovery.value.startedAt ?? Infinity);

const servicesBeside = ({ applications, desired }: ClusterState, guid: ProcessGuid) =>
  applications.get(desired.get(guid)?.value.domain ?? '')?.value.services ?? [];

/** One that keeps crashing, or that no cell fits, holds up nobody. */
export function isOnItsWay({ state, crashCount, placementError }: ActualLrp): boolean {
  if (crashCount > defaults.crashImmediateRestarts) return false;
  if (state !== 'UNCLAIMED') return state === 'CLAIMED';
  return placementError === undefined || isTurn(placementError) || isHeldBack(placementError.cause);
}

/** The service that must run before the first start of this instance, as `depends_on` says. */
export function awaitedService(state: ClusterState, instance: ActualLrp): ProcessGuid | undefined {
  if (!isFirstStart(state, instance)) return undefined;
  const all = servicesBeside(state, instance.guid);
  // A migration between two services has completed already, so the needs of the needs count too.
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
