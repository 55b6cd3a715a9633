/** The volumes sent to a cell: those it stores data for, and driver volumes that its workloads mount. */

import type { AssignmentItem } from '../../api/cells/assignment-item.ts';
import type { AssignedVolume, AssignedVolumes } from '../../api/volumes/volume-protocol.ts';
import type { CellId } from '../../model/ids.ts';
import { isAsRestored, unfinishedCopies, type Volume } from '../../model/volume.ts';
import { allowsMirror } from '../../model/volume-failover.ts';
import { newMirror } from '../../model/volume-mirror.ts';
import { volumesOf } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { volumeOf, volumesOn } from '../../store/core/volumes.ts';
import { isComposeOwned } from './ownership.ts';

export function volumesFor(
  state: ClusterState,
  cellId: CellId,
  work: Iterable<AssignmentItem>,
): AssignedVolumes {
  const volumes = new Set(volumesOn(state, cellId));
  for (const item of state.volumes.all.size === 0 ? [] : work) {
    const uses = 'lrp' in item ? volumesOf(item.lrp.desired, item.lrp.actual) : volumesOf(item.task);
    for (const use of uses) {
      const volume = volumeOf(state, use);
      if (volume?.driver !== undefined) volumes.add(volume);
    }
  }
  const discards = [...(state.volumes.discards.get(cellId)?.values() ?? [])];
  const originals = [...state.migrations.values()].flatMap(({ value: { host, project, containers } }) =>
    host === cellId ? { project, services: [...new Set(containers.map(({ service }) => service))] } : [],
  );
  return {
    ...(originals.length > 0 && { originals }),
    records: [...volumes].map((volume) => toldOf(state, volume, cellId)),
    discards: discards.map(({ value: { v: _v, cellId: _cell, at: _at, ...fields } }) => fields),
  };
}

function toldOf(state: ClusterState, volume: Volume, cellId: CellId): AssignedVolume {
  const { domain, name, id: volumeId, driver, home, epoch, data, isNew, bytes, failover, mirror } = volume;
  const here = <S extends { cellId: CellId }>(sets: readonly S[]) =>
    sets.filter((set) => set.cellId === cellId);
  const sets: AssignedVolume['sets'] = [
    ...(home === cellId ? [{ id: data, bytes }] : []),
    ...here(volume.sets),
  ];
  const pair = failover?.pair;
  const isPaired = pair?.home.cellId === cellId || pair?.standby.cellId === cellId;

  return {
    domain,
    name,
    volumeId,
    driver,
    home,
    epoch,
    data,
    isNew,
    startsEmpty: volume.startsEmpty,
    ...(isAsRestored(volume) && { isAsRestored: true }),
    hold: volume.hold?.text,
    sets: sets.map((set) => ({
      id: set.id,
      bytes: set.bytes,
      kind: set.kind,
      fingerprint: set.fingerprint,
      damage: set.damage,
    })),
    spares: [
      ...here(unfinishedCopies(volume)).map(({ id }) => id),
      ...here(mirror?.followers ?? []).flatMap(({ seed }) => seed ?? []),
    ],
    ...(volume.adopted && { adoptedSet: volume.adopted.set }),
    ...(isComposeOwned(state, volume) && { isComposeOwned: true }),
    hasJob: volume.job !== undefined,
    ...(failover && {
      failover: {
        pairId: isPaired ? pair?.id : undefined,
        allowsMirror: allowsMirror(failover) && !volume.fallback,
      },
    }),
    ...(mirror && { mirror: { ...mirror, bytes } }),
    ...(volume.fallback?.retired && { mirror: { ...newMirror, retired: volume.fallback.retired } }),
  };
}
