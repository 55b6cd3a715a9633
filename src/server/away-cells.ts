/** Which cells are down, why, and how far their records can be trusted. */

import type { AwayCell } from '../api/cells/cell-shapes.ts';
import { SkepError } from '../base/core/errors.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { CellId, Millis } from '../model/ids.ts';
import { hasTimeToReturn, isAwaited, lostCellsOf } from '../model/roster.ts';
import { holdsWork } from '../store/core/claims.ts';
import { memberOf, zoneOf } from '../store/core/lookups.ts';
import type { ClusterState } from '../store/core/state.ts';
import type { ApiContext } from './context.ts';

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

/** Like `awayCells`, but marks the hosts that are only missing because their release is too old. */
export function offlineHosts({ dispatcher }: ApiContext, state: ClusterState): AwayCell[] {
  const refused = dispatcher.refusedHosts();
  return awayCells(state).map((cell) =>
    refused.has(cell.cellId) ? { ...cell, refusedVersion: refused.get(cell.cellId) } : cell,
  );
}

/** Whether the brain still waits for a cell that has not connected since the restore. */
export function isAwaitedCell(state: ClusterState, cellId: CellId): boolean {
  const member = state.cells.has(cellId) ? undefined : memberOf(state, cellId);
  return member !== undefined && isAwaited(member);
}

/** Whether all of these cells are still within their grace period to reconnect after a restore. */
export const haveTimeToReturn = (state: ClusterState, cellIds: readonly CellId[], now: Millis): boolean =>
  cellIds.every((cellId) => {
    const member = memberOf(state, cellId);
    return member !== undefined && hasTimeToReturn(member, now);
  });

/**
 * An instance as the API should show it. After a restore, its record may be stale, so it is shown as suspect until its
 * cell connects or the brain has checked it.
 */
export function asKnown(state: ClusterState, lrp: ActualLrp): ActualLrp {
  const { cellId, presence } = lrp;
  if (state.restored === undefined || cellId === undefined || presence !== 'ORDINARY') return lrp;
  return isAwaitedCell(state, cellId) ? { ...lrp, presence: 'SUSPECT' } : lrp;
}

/** How many instances are recorded as running but shown as suspect by `asKnown`. */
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

/** Stops waiting for a host as soon as it is marked as down. */
export async function whileHostIsUp<T>(
  { replica }: ApiContext,
  host: CellId,
  signal: AbortSignal,
  work: (signal: AbortSignal) => Promise<T>,
): Promise<T> {
  const down = new AbortController();
  const check = (): void => {
    if (!replica.state.cells.has(host)) down.abort(new SkepError('Unavailable', `host ${host} is down`));
  };

  const unsubscribe = replica.subscribe(check);
  check();
  return await work(AbortSignal.any([signal, down.signal])).finally(unsubscribe);
}
