/** Chooses which of an application's volumes move, and to which host. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId } from '../../model/ids.ts';
import { standbyHostOf, type Volume } from '../../model/volume.ts';
import { volumeMounts, volumeText } from '../../model/volume-use.ts';
import { withoutJob } from '../../rules/volume-jobs.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { lrpsMounting, usersOf, volumesKept } from '../../store/core/volumes.ts';
import type { ApiContext } from '../context.ts';
import { requireHomeWithData } from './copy-handlers.ts';
import { refuseLaterState } from './later-state.ts';
import { refuseTarget } from './move.ts';
import { refuseOutsideWriters } from './outside-writers.ts';
import { refuseComposeOwned } from './ownership.ts';
import { everyCellUser, togetherWith } from './targets.ts';

/** Why a move of the application leaves the volume where it is. */
export function whyStays(state: ClusterState, volume: Volume): string | undefined {
  if (volume.driver !== undefined) return 'it uses a driver, so any host can mount it';
  if (volume.home === undefined || volume.isNew === true) return 'it has no data yet';

  for (const member of togetherWith(state, volume)) {
    const global = everyCellUser(state, member);
    if (global !== undefined) return `${global} runs on every host`;
    if (isSpread(state, member)) return 'per-instance volumes stay spread across hosts';
  }
  return undefined;
}

function isSpread(state: ClusterState, volume: Volume): boolean {
  return lrpsMounting(state, [volume]).some((lrp) => {
    const mount = volumeMounts(lrp).find((mount) => mount.each && volume.name.startsWith(`${mount.volume}.`));
    if (mount === undefined) return false;

    return volumesKept(state, lrp.guid)
      .filter(({ name, home }) => name.startsWith(`${mount.volume}.`) && home !== undefined)
      .some((sibling) => sibling.home !== volume.home && usersOf(state, sibling).length > 0);
  });
}

/** Throws if a volume cannot leave its host now. */
export function refuseSources(state: ClusterState, volumes: readonly Volume[]): void {
  for (const volume of volumes.flatMap((volume) => togetherWith(state, volume))) {
    refuseLaterState(state, volume);
    refuseComposeOwned(state, volume);
    refuseOutsideWriters(state, volume);
    requireHomeWithData(state, volume);
    withoutJob(volume);
  }
}

/** The hosts that `hostOf` names, starting with the one that has the most data. */
export function hostsByData(
  volumes: readonly Volume[],
  hostOf: (volume: Volume) => CellId | undefined,
): CellId[] {
  const sizeOf = (group: Volume[]) => group.reduce((sum, { bytes }) => sum + (bytes || 1), 0);
  return [...Map.groupBy(volumes, hostOf)]
    .sort(([a = '', first], [b = '', second]) => sizeOf(second) - sizeOf(first) || a.localeCompare(b))
    .flatMap(([host]) => host ?? []);
}

/** The standby hosts or, if the volumes are spread, a host that already has some of them. */
export function defaultDestinations(volumes: readonly Volume[]): CellId[] {
  const homes = hostsByData(volumes, ({ home }) => home);
  const standbys = hostsByData(volumes, standbyHostOf);
  return homes.length > 1 ? [...standbys, ...homes] : standbys.filter((host) => host !== homes[0]);
}

/**
 * Returns the first candidate that can run the volumes' services, or throws the first one's refusal.
 * @param arriving other volumes that will move to a host first
 */
export function chooseDestination(
  context: ApiContext,
  volumes: readonly Volume[],
  candidates: readonly CellId[],
  arriving: ReadonlyMap<CellId, readonly Volume[]> = new Map(),
): CellId {
  let refusal: SkepError | undefined;
  for (const host of new Set(candidates)) {
    const moving = volumes.filter(({ home }) => home !== host);
    try {
      if (moving.length > 0) refuseTarget(context, [...(arriving.get(host) ?? []), ...moving], host);
      return host;
    } catch (error) {
      if (!(error instanceof SkepError)) throw error;
      refusal ??= error;
    }
  }

  const names = volumes.map(volumeText).join(', ');
  throw (
    refusal ??
    new SkepError('InsufficientResources', `no other host can store ${names}`, {
      hint: 'to list hosts: skep hosts',
    })
  );
}
