/** What a cell will start once a running instance has stopped, so that it can prepare in advance. */
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { openPreparations } from '../../model/rollout.ts';
import type { Volume } from '../../model/volume.ts';
import { lrpAt, lrpToStart } from './definitions.ts';
import type { ClusterState } from './state.ts';
import type { Versioned } from './versioned.ts';
import { mountersOf } from './volumes.ts';

export interface NextStart {
  readonly cellId: CellId;
  readonly lrp: DesiredLrp;
}

/** The LRPs that the job of a volume stops, and then starts on another cell or with another definition. */
export function startsAfterJob(state: ClusterState, volume: Volume): NextStart[] {
  const { job } = volume;
  const to = homeAfterJob(volume);
  if (to === undefined) return [];
  return mountersOf(state, volume).flatMap(({ guid, cellId, instance }) => {
    const desired = instance && state.desired.get(guid as ProcessGuid)?.value;
    if (desired === undefined || !state.cells.has(cellId)) return [];
    const lrp = job?.kind === 'undo' && job.lrp === guid ? lrpAt(state, desired, job.to) : desired;
    return lrp === undefined || (lrp === desired && cellId === to) ? [] : { cellId: to, lrp };
  });
}

/** Returns undefined if there is no job that stops the volume's instances. */
function homeAfterJob({ job, home }: Volume): CellId | undefined {
  if (job?.kind === 'move' || job?.kind === 'restore' || job?.kind === 'import') return job.to;
  if (job?.kind === 'switch') return job.set.cellId;
  return job?.kind === 'undo' ? home : undefined;
}

interface StartAfterDrain extends NextStart {
  /** The old instance that is waiting to be replaced. */
  readonly old: Versioned<ActualLrp>;
}

/** Returns the replacements that are still being prepared for instances on draining cells. */
export function startsAfterDrains(state: ClusterState): StartAfterDrain[] {
  const drained = [...state.cellSpecs.values()].filter(({ value }) => value.drain !== undefined);
  const claims = drained.flatMap(({ value }) => [...(state.claimsByCell.get(value.cellId)?.values() ?? [])]);
  return claims.flatMap(({ record: old }) => {
    const { guid, index, preparation } = old.value;
    const desired = state.desired.get(guid)?.value;
    if (desired === undefined || preparation === undefined || preparation.isDone) return [];
    const next = state.actual.get(guid)?.get(index)?.ordinary?.value;
    return { old, cellId: preparation.cellId, lrp: lrpToStart(state, desired, index, next) };
  });
}

/** The LRPs for which a cell may get images although it has no instance of that definition yet. */
export function nextStartsOn(state: ClusterState, cellId: CellId): DesiredLrp[] {
  const updated = [...state.rollouts.values()]
    .filter(({ value }) => openPreparations(value).includes(cellId))
    .flatMap(({ value }) => state.desired.get(value.guid)?.value ?? []);
  const moved = [...state.volumes.all.values()]
    .filter(({ value }) => homeAfterJob(value) === cellId)
    .flatMap(({ value }) => startsAfterJob(state, value));
  const drained = startsAfterDrains(state).filter((start) => start.cellId === cellId);
  return [...updated, ...[...moved, ...drained].map(({ lrp }) => lrp)];
}
