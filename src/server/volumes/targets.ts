/** The requirements for a cell to store a volume. */

import { SkepError } from '../../base/core/errors.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { isPreparingDrain } from '../../model/pending-drain.ts';
import { isFuture } from '../../model/stored-time.ts';
import type { Volume } from '../../model/volume.ts';
import { standbyHostOf } from '../../model/volume.ts';
import { volumeText } from '../../model/volume-use.ts';
import { failoverGroupOf } from '../../store/core/recovery-groups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { usersOf, volumesOn } from '../../store/core/volumes.ts';

export { mountSetOf as togetherWith } from '../../store/core/recovery-groups.ts';

/** An agent registers before it has inspected its disk, and possibly before Docker responds. */
export const startupMs = 30_000;

/** Returns when the startup grace period ends, or 0 if the cell is down or its clock is ahead. */
export function startingUntil({ cells }: ClusterState, cellId: CellId, now: Millis): Millis {
  const startedAt = cells.get(cellId)?.value.registeredAt;
  return startedAt === undefined || isFuture(startedAt, now) ? 0 : startedAt + startupMs;
}

/** Returns why the cell cannot receive a copy, such as "is down", or undefined if it can. */
export function whyNoTarget({ cells, cellSpecs }: ClusterState, cellId: CellId): string | undefined {
  const presence = cells.get(cellId)?.value;
  if (presence === undefined) return 'is down';
  if (cellSpecs.get(cellId)?.value.drain !== undefined) return 'is drained';
  if (isPreparingDrain(cellSpecs.get(cellId)?.value)) return 'is about to be drained';
  if (presence.volumeDisk === undefined) return 'cannot store volumes';
  const { problem } = presence.volumeDisk;
  return problem === undefined ? undefined : `cannot use its disk: ${problem}`;
}

/**
 * Returns why the volume's files would have different owners in containers on that cell. Skipped if the home is
 * offline.
 */
export function whyOtherOwners(
  { cells }: ClusterState,
  { home }: Volume,
  cellId: CellId,
): string | undefined {
  const [from, to] = [home && cells.get(home)?.value, cells.get(cellId)?.value];
  if (from === undefined || to === undefined || from.remappedTo === to.remappedTo) return undefined;
  const rootOn = ({ cellId: id, remappedTo = '0:0' }: typeof to): string => `${remappedTo} on ${id}`;
  return `file ownership would be wrong: Docker's userns-remap maps container root to ${rootOn(from)}, but to ${rootOn(to)}`;
}

/** Whether the cell is online with a working disk and does not report the set as missing. */
export function hasSet({ cells }: ClusterState, { cellId, id }: { cellId: CellId; id: string }): boolean {
  const disk = cells.get(cellId)?.value.volumeDisk;
  return disk !== undefined && disk.problem === undefined && disk.missing?.includes(id) !== true;
}

/** Returns the `everyCell` LRP that ties the volume to its cell, if any. */
export const everyCellUser = (state: ClusterState, volume: Volume): string | undefined =>
  usersOf(state, volume).find(({ guid }) => (state.everyCellLrps as ReadonlySet<string>).has(guid))?.guid;

/** Throws for a volume that could never be used on another cell. */
export function refuseFixed(state: ClusterState, volume: Volume): void {
  const text = volumeText(volume);
  if (volume.driver !== undefined) {
    throw new SkepError('InvalidRequest', `volume ${text} uses a driver, so its data is stored externally`, {
      hint: "any host can mount this volume directly; to copy its data, use the storage server's own tools",
    });
  }

  const bound = everyCellUser(state, volume);
  if (bound === undefined) return;
  throw new SkepError(
    'InvalidRequest',
    `volume ${text} must stay on its host because ${bound} runs on every host`,
    {
      hint: `to back up its data elsewhere: skep volume backup ${text}`,
    },
  );
}

/**
 * Adds the volumes that would fail over to the host at the same time, and get its capacity first: automatic before
 * manual ones, then by their group's lowest ID.
 */
export function withEarlierStandbys(state: ClusterState, group: readonly Volume[], cellId: CellId): Volume[] {
  const rankOf = (volumes: readonly Volume[]) =>
    volumes.map(({ failover, id }) => `${failover ? 0 : 1} ${id}`).sort()[0] ?? '';
  const isEarlier = (other: Volume) =>
    group.every(({ home }) => home === other.home) && rankOf(failoverGroupOf(state, other)) < rankOf(group);
  const isReserved = (volume: Volume) =>
    volume.standby && !volume.standby.obstacle && standbyHostOf(volume) === cellId;
  return [...group, ...volumesOn(state, cellId).filter((volume) => isReserved(volume) && isEarlier(volume))];
}
