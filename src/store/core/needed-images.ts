/** Which images the cluster still needs. Cells check this before removing any. */

import type { Defined } from '../../model/definition.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId } from '../../model/ids.ts';
import { fullImageName, imagesToRun } from '../../model/image-name.ts';
import { upgradeImages } from '../../model/postgres-upgrade.ts';
import type { VolumeId } from '../../model/volume-use.ts';
import { lrpOf } from './definitions.ts';
import { nextStartsOn } from './next-starts.ts';
import type { ClusterState } from './state.ts';
import { lrpsMounting, volumesOn } from './volumes.ts';

/** Lets an LRP roll back while its registry is unreachable. */
const definitionsWithImage = 2;

/**
 * Returns the images in `asked` that an LRP or task needs, and those that only older definitions use. Yields after each
 * LRP, because there may be many.
 */
export function* neededImages(
  state: ClusterState,
  asked: readonly string[],
): Generator<void, { needed: string[]; older: string[] }> {
  const names = Map.groupBy(asked, fullImageName);
  const [needed, kept] = [new Set<string>(), new Set<string>()];
  const need = (image: string, into = needed): void => {
    for (const name of names.get(fullImageName(image)) ?? []) into.add(name);
  };
  for (const { value: desired } of state.desired.values()) {
    if (desired.removedAt !== undefined) continue;
    for (const image of definitionsInUse(state, desired).flatMap(imagesToRun)) need(image);
    for (const { value } of state.definitions.get(desired.guid)?.values() ?? []) {
      if (value.epoch === desired.epoch) for (const image of imagesToRun(value)) need(image, kept);
    }
    yield;
  }

  for (const { value: task } of state.tasks.values()) {
    if (task.state === 'PENDING' || task.state === 'RUNNING')
      for (const image of [task.image, ...imagesToRun(task)]) need(image);
    yield;
  }

  for (const { value } of state.schedules.values())
    if (value.job.kind === 'image') need(value.job.task.image);
  return { needed: [...needed], older: [...kept].filter((name) => !needed.has(name)) };
}

/** The images of the LRPs that mount these volumes. */
export function imagesForMove(state: ClusterState, volumes: readonly VolumeId[]): string[] {
  return [...new Set(lrpsMounting(state, volumes).flatMap(imagesToRun))];
}

/** Returns the images used by a cell's instances and tasks, and by instances that it will start. */
export function imagesOfCell(state: ClusterState, cellId: CellId): string[] {
  const lrps = [...(state.claimsByCell.get(cellId)?.values() ?? [])].map(({ record }) =>
    lrpOf(state, record.value),
  );
  const tasks = [...(state.tasksByCell.get(cellId) ?? [])].map((guid) => state.tasks.get(guid)?.value);
  const coming = volumesOn(state, cellId).filter(
    ({ job, sets, mirror }) =>
      mirror?.followers.some((follower) => follower.cellId === cellId) === true ||
      (job?.kind === 'move' && job.to === cellId) ||
      sets.some((set) => set.kind === 'standby' && set.cellId === cellId),
  );
  const spares = [...state.applications.values()]
    .flatMap(({ value }) => value.spareHosts ?? [])
    .flatMap(({ guid, host }) => (host === cellId ? [state.desired.get(guid)?.value] : []));
  const named = [...lrps, ...tasks, ...spares, ...nextStartsOn(state, cellId)]
    .filter((work) => work !== undefined)
    .flatMap(imagesToRun);
  return [...new Set([...named, ...imagesForMove(state, coming), ...imagesForUpgrades(state, cellId)])];
}

/** A PostgreSQL upgrade runs both versions before any instance has the new one. */
function imagesForUpgrades(state: ClusterState, cellId: CellId): string[] {
  const real = volumesOn(state, cellId).flatMap(({ job }) => (job?.kind === 'upgrade' ? job.postgres : []));
  const rehearsed = [...state.rehearsals.values()]
    .flatMap(({ value }) => (value.phase === 'copying' ? value.volumes : []))
    .flatMap(({ from, upgrade }) => (upgrade && from?.cellId === cellId ? upgrade : []));
  return [...real, ...rehearsed].flatMap(upgradeImages);
}

/** Returns the latest two definitions, the desired one and all running ones. */
function definitionsInUse(state: ClusterState, desired: DesiredLrp): readonly Defined[] {
  const { guid, epoch } = desired;
  const known = state.definitions.get(guid);
  if (known === undefined) return [desired];

  const running = new Set<number>();
  for (const { ordinary, suspect, evacuating } of state.actual.get(guid)?.values() ?? []) {
    for (const record of [ordinary, suspect, evacuating])
      if (record) running.add(record.value.definition ?? 1);
  }

  const kept = [...known.values()]
    .map(({ value }) => value)
    .filter((definition) => definition.epoch === epoch)
    .toSorted((a, b) => b.number - a.number)
    .filter(({ number }, place) => place < definitionsWithImage || running.has(number));
  return [desired, ...kept];
}
