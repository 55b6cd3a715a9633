/** Tracks whether Skep or Docker Compose has the current data of a migrated volume. */

import { SkepError } from '../../base/core/errors.ts';
import { isHandedBack } from '../../model/migration.ts';
import { movedToPool, type Volume } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isUpgraded } from '../../store/core/version-gate.ts';
import { mountersOf, volumesIn } from '../../store/core/volumes.ts';

/** Whether the active copy is the adopted Docker volume itself, which both sides can use in turn. */
export const isInDockerVolume = ({ adopted, data }: Volume): boolean => adopted?.set === data;

/** Without `owner`, the migration record tells: it has not deployed yet, or 0.5.0 has handed the application back. */
export function isComposeOwned(state: ClusterState, volume: Volume): boolean {
  if (volume.owner === 'compose') return true;

  const migration = state.migrations.get(volume.domain)?.value;
  const isMigrated = migration?.containers.some(({ mounts }) =>
    mounts.some((one) => one.volume === volume.name),
  );
  if (migration === undefined || !isMigrated || volume.isNew) return false;
  if (!isHandedBack(migration)) return migration.deployed === undefined;

  // A storage pool of 0.5.0 could take the data from Compose again.
  const wasInPlace = migration.handBack?.volumes.some(
    ({ name, isCopied }) => name === volume.name && !isCopied,
  );
  return !(wasInPlace && volume.adopted?.set === movedToPool);
}

export const composeOwnedText = (volume: Volume): string =>
  `Docker Compose has the current data of volume ${volumeText(volume)}`;

export function refuseComposeOwned(state: ClusterState, volume: Volume): void {
  if (!isComposeOwned(state, volume)) return;
  throw new SkepError('InvalidStateTransition', composeOwnedText(volume), {
    hint: `to migrate it: skep up --take-over. To remove it from Skep: skep volume rm ${volumeText(volume)}`,
  });
}

const isDeployed = ({ applications }: ClusterState, name: string): boolean =>
  (applications.get(name)?.value.apply.kind ?? 'down') !== 'down';

interface Detaching {
  /** Whether its services have just been stopped or replaced on purpose. */
  readonly isPlannedStop: boolean;
  /** The names of the unmanaged containers that mount it, including stopped ones, and their Compose projects. */
  readonly mountedBy: readonly { readonly name: string; readonly project?: string | undefined }[];
}

/** Whether the host may rename the data out of its Docker volume now. */
export function mayDetach(state: ClusterState, volume: Volume, { isPlannedStop, mountedBy }: Detaching) {
  const { domain, adopted } = volume;
  if (isComposeOwned(state, volume) || !(isDeployed(state, domain) || mountersOf(state, volume).length > 0))
    return false;
  if (adopted?.isExclusive) return true;

  // Swarm tasks and one-off containers have no project, but are named after it.
  const isOriginal = ({ name, project }: Detaching['mountedBy'][number]): boolean =>
    project === undefined ? ['_', '-'].some((joint) => name.startsWith(domain + joint)) : project === domain;
  return isPlannedStop && mountedBy.every(isOriginal) && isUpgraded(state);
}

/** The copies that a running original makes outdated. While the application runs, that is a problem to report instead. */
export function outdatedBy(state: ClusterState, cellId: string, project: string, service: string): Volume[] {
  const migration = state.migrations.get(project)?.value;
  if (migration?.host !== cellId || isDeployed(state, project) || !isUpgraded(state)) return [];

  const mounts = migration.containers.flatMap((one) => (one.service === service ? one.mounts : []));
  return volumesIn(state, project).filter(
    (volume) =>
      mounts.some((mount) => mount.volume === volume.name) &&
      !volume.isNew &&
      !isInDockerVolume(volume) &&
      !isComposeOwned(state, volume),
  );
}
