/**
 * Detects lost cells, and generates events for cells that join, leave or change. A new leader reads the event log to
 * see what was reported, so no event is duplicated or missed.
 */
import { plural } from '../../base/core/text.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { ClusterEvent } from '../../model/event.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import { presenceKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { event } from './brain-events.ts';

/** Whether the cell's presence has expired. A cell with an unreadable presence is not considered lost. */
export function isLost(state: ClusterState, cellId: CellId | undefined): boolean {
  if (cellId === undefined) return true;
  return !state.cells.has(cellId) && !state.corrupt.has(presenceKey(cellId));
}

/** Cells that hold instances or tasks, but are lost. */
export function missingCells(state: ClusterState): CellId[] {
  const holding = new Set([...state.claimsByCell.keys(), ...state.tasksByCell.keys()]);
  return [...holding].filter((cellId) => isLost(state, cellId));
}

/** The cells reported as joined in the event log, each with its last seen presence if known. */
export type KnownCells = Map<CellId, CellPresence | undefined>;

export function knownFromEvents(state: ClusterState): KnownCells {
  const known: KnownCells = new Map();
  let oldest: Millis | undefined;
  for (const { type, subject, at } of state.events.values()) {
    oldest ??= at;
    if (type === 'cell.joined') known.set(subject as CellId, undefined);
    if (type === 'cell.lost') known.delete(subject as CellId);
  }

  for (const [cellId, { value }] of state.cells) {
    const forgotten = oldest !== undefined && value.registeredAt < oldest;
    if (known.has(cellId) || forgotten) known.set(cellId, value);
  }
  return known;
}

/** Returns events for the changes since `known`, and updates `known`. */
export function cellEvents(known: KnownCells, state: ClusterState, now: Millis): ClusterEvent[] {
  const events: ClusterEvent[] = [];
  for (const cellId of known.keys()) {
    if (!isLost(state, cellId)) continue;
    known.delete(cellId);
    const instances = state.claimsByCell.get(cellId)?.size ?? 0;
    const tasks = state.tasksByCell.get(cellId)?.size ?? 0;
    const isUnheard = state.roster?.value.cells[cellId]?.awaitedSince !== undefined;
    const isDrained = state.cellSpecs.get(cellId)?.value.drain !== undefined && instances + tasks === 0;
    const what = isDrained
      ? 'the host went offline after being drained'
      : isUnheard
        ? 'the host has not connected since the cluster was restored or recovered'
        : 'it stopped responding';
    const message = `${what}; it was running ${plural(instances, 'instance')} and ${plural(tasks, 'task')}`;
    events.push(event('cell.lost', now, cellId, message, cellId));
  }
  for (const [cellId, { value }] of state.cells) {
    const before = known.get(cellId);
    const message = known.has(cellId) ? changeText(before, value) : undefined;
    if (!known.has(cellId)) events.push(event('cell.joined', now, cellId, joinedText(value), cellId));
    else if (message !== undefined) events.push(event('cell.changed', now, cellId, message, cellId));
    known.set(cellId, value);
  }
  return events;
}

function joinedText({ zone, capacity, address }: CellPresence): string {
  const { memoryMb, diskMb, containers } = capacity;
  return `at ${address} in zone ${zone} with ${memoryMb} MiB memory, ${diskMb} MiB disk, ${containers} containers`;
}

function changeText(before: CellPresence | undefined, after: CellPresence): string | undefined {
  if (before === undefined) return undefined;
  const changes: string[] = [];
  if (before.bootId !== after.bootId) changes.push('its agent restarted');
  if (before.engine.ok && !after.engine.ok) {
    changes.push(`${after.engine.name} is not responding: ${after.engine.reason ?? 'reason unknown'}`);
  }
  if (!before.engine.ok && after.engine.ok) changes.push(`${after.engine.name} is responding again`);
  return changes.length === 0 ? undefined : changes.join('; ');
}
