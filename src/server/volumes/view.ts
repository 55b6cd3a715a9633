/** Builds the user-facing view of a volume. */

import type { VolumeView } from '../../api/volumes/volume-routes.ts';
import { instanceName, type Millis } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { failoverTarget } from '../../store/core/failover.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { mountersOf, usersOf } from '../../store/core/volumes.ts';
import { foundSets } from '../mounts/found.ts';
import { directoryOutside } from '../mounts/image-data.ts';
import { isComposeOwned, isInDockerVolume } from './ownership.ts';
import { foundProblem, volumeProblems } from './problems.ts';

function homeState({ cells, cellSpecs }: ClusterState, { home }: Volume): Pick<VolumeView, 'homeState'> {
  if (home === undefined) return {};
  if (!cells.has(home)) return { homeState: 'away' };
  return { homeState: cellSpecs.get(home)?.value.drain === undefined ? 'present' : 'draining' };
}

export function volumeView(state: ClusterState, volume: Volume, now: Millis): VolumeView {
  const disk = volume.home && state.cells.get(volume.home)?.value.volumeDisk;
  const mounters = mountersOf(state, volume).map(({ guid, instance }) =>
    instance === undefined ? guid : instanceName(guid, instance.index),
  );
  const former = (volume.mirror ?? volume.fallback)?.retired;
  const retired = former && { ...former, database: undefined };
  const isInDocker = isInDockerVolume(volume);
  const isOutsidePool = isInDocker && disk?.pool?.state === 'mounted';

  return {
    ...volume,
    // Omit the database details, since the superuser's name may come from a secret.
    ...(volume.mirror && { mirror: { ...volume.mirror, database: undefined, retired } }),
    ...(volume.fallback && { fallback: { ...volume.fallback, retired } }),
    // A fingerprint would let viewers guess file names.
    sets: volume.sets.map(({ fingerprint: _hidden, ...set }) => set),
    text: volumeText(volume),
    ...homeState(state, volume),
    ...(disk && !isInDocker && { folder: `${disk.folder}/${volume.data}/data` }),
    ...(isComposeOwned(state, volume) && { isHandedBack: true, owner: 'compose' as const }),
    ...(disk?.freeMb !== undefined && !isOutsidePool && { freeBytes: disk.freeMb * 2 ** 20 }),
    users: usersOf(state, volume),
    failsOverTo: failoverTarget(state, volume),
    mountedBy: [...new Set(mounters)],
    ...(directoryOutside(state, volume) && { isPartial: true }),
    problems: [...volumeProblems(state, volume, now), ...foundSets(state, volume).map(foundProblem)],
  };
}
