/** Cells that are away: which they are, why, and how far their records can be trusted. */

import type { AwayCell } from '../api/cells/cell-shapes.ts';
import { type FoundProblem, problemLines, withFewLines } from '../api/status/problem.ts';
import type { Status } from '../api/status/status-shapes.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { CellId, Millis, ProcessGuid } from '../model/ids.ts';
import { hasTimeToReturn, isAwaited, lostCellsOf } from '../model/roster.ts';
import { holdsWork } from '../store/core/claims.ts';
import { straysOf } from '../store/core/restore-plan.ts';
import type { ClusterState } from '../store/core/state.ts';
import { mirrorNotes } from './failover/problems.ts';
import { notesOf } from './status/core/notes.ts';
import { memberOf, zoneOf } from './views/instances.ts';
import { imageDataNotes } from './volumes/image-data.ts';
import { oldCopyNotes } from './volumes/problems.ts';

// The part of `skep status` that asks nobody to act: cells that are off on purpose, and what a restore left behind.

const straysMax = 1_000;

export function statusNotes(
  state: ClusterState,
  away: readonly AwayCell[],
  now: Millis,
  notices: readonly FoundProblem[],
  first: readonly string[],
): Pick<Status, 'notes' | 'strays'> {
  const strays = straysOf(state, now).map((stray) =>
    state.cells.has(stray.cellId) ? stray : { ...stray, isAway: true },
  );
  const notes = notesOf({
    drainedOff: away.flatMap(({ cellId, drained }) =>
      drained === undefined ? [] : [{ cellId, ...drained }],
    ),
    restoredAt: state.restored?.value.at,
    // Nobody knows whether those on absent cells run.
    strays: strays
      .filter(({ cellId }) => state.cells.has(cellId))
      .map(({ guid, index }) => ({ guid, index, isWanted: state.desired.has(guid as ProcessGuid) })),
  });
  notes.unshift(...first);
  notes.push(...mirrorNotes(state), ...oldCopyNotes(state), ...imageDataNotes(state));
  const lists = Map.groupBy(notices, ({ code }) =>
    code.startsWith('certificate.') ? 'cert ls' : 'image watched',
  );
  for (const [list, some] of lists)
    notes.push(...problemLines(withFewLines(some, 5, (count) => `${count} more: skep ${list}`)));
  return { notes, ...(strays.length === 0 ? {} : { strays: strays.slice(0, straysMax) }) };
}

/** Sorted by name: lost cells, and cells that were drained and are off. */
export function awayCells(state: ClusterState): AwayCell[] {
  const away = new Map<CellId, AwayCell>();
  for (const cell of lostCellsOf(state.roster?.value)) {
    if (!state.cells.has(cell.cellId)) away.set(cell.cellId, cell);
  }
  for (const { value } of state.cellSpecs.values()) {
    const { cellId, drain } = value;
    if (drain === undefined || state.cells.has(cellId) || holdsWork(state, cellId)) continue;
    const { by, reason, doneAt = drain.at } = drain;
    away.set(cellId, { cellId, zone: zoneOf(state, cellId), lostAt: doneAt, drained: { by, reason } });
  }
  return [...away.values()].sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
}

/** Whether the brain still waits for a cell that has not connected since the restore. */
export function isAwaitedCell(state: ClusterState, cellId: CellId): boolean {
  const member = state.cells.has(cellId) ? undefined : memberOf(state, cellId);
  return member !== undefined && isAwaited(member);
}

/** Whether all those cells still have time to find the restored store. */
export const haveTimeToReturn = (state: ClusterState, cellIds: readonly CellId[], now: Millis): boolean =>
  cellIds.every((cellId) => {
    const member = memberOf(state, cellId);
    return member !== undefined && hasTimeToReturn(member, now);
  });

/**
 * An instance as an answer should show it. After a restore, a record says what ran before. Until its cell connects, or
 * the brain has looked, nobody knows whether it still runs, so it is shown as suspect.
 */
export function asKnown(state: ClusterState, lrp: ActualLrp): ActualLrp {
  const { cellId, presence } = lrp;
  if (state.restored === undefined || cellId === undefined || presence !== 'ORDINARY') return lrp;
  return isAwaitedCell(state, cellId) ? { ...lrp, presence: 'SUSPECT' } : lrp;
}

/** How many instances the records call running, although `asKnown` shows them as suspect. */
export function unheardRunning(state: ClusterState): number {
  if (state.restored === undefined) return 0;
  let count = 0;
  for (const [cellId, claims] of state.claimsByCell) {
    if (!isAwaitedCell(state, cellId)) continue;
    for (const { slot, record } of claims.values()) {
      if (slot === 'ordinary' && record.value.state === 'RUNNING') count += 1;
    }
  }
  return count;
}
