/** Drain progress: what is left on the cell, and where each replacement runs. */

import type { DrainRow, DrainView } from '../../api/cells/cell-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { Drain } from '../../model/cell-spec.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { ActualRef, ClusterState } from '../../store/core/state.ts';
import { lrpsMounting } from '../../store/core/volumes.ts';
import { offlineHosts } from '../away-cells.ts';
import { currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { updatesBeforeDrain } from '../updates/at-risk.ts';
import { isKnown } from './cells.ts';
import { moveProgress } from './core/drain-moves.ts';

const rowsMax = 1_000;

const getDrain: Handler<'getDrain'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const cellId = params.id;
  const spec = state.cellSpecs.get(cellId)?.value;
  const present = state.cells.has(cellId);
  const claims = [...(state.claimsByCell.get(cellId)?.values() ?? [])];
  const away = present ? undefined : offlineHosts(context, state).find((one) => one.cellId === cellId);
  if (!isKnown(state, cellId)) throw noSuchCell(state, cellId);
  const left = { ordinary: 0, evacuating: 0, suspect: 0, tasks: state.tasksByCell.get(cellId)?.size ?? 0 };
  // Instances of global services are not replaced when their cell is lost.
  for (const { slot, guid } of claims) left[state.everyCellLrps.has(guid) ? 'ordinary' : slot] += 1;
  claims.sort((a, b) => (a.guid === b.guid ? a.index - b.index : a.guid < b.guid ? -1 : 1));
  const rows = claims.slice(0, rowsMax).flatMap((ref) => rowOf(state, cellId, ref));
  const switching = switchoverRows(state, cellId);
  rows.push(
    ...switching.filter(({ guid, index }) => !rows.some((row) => row.guid === guid && row.index === index)),
  );
  const now = context.clock.now();
  const updates = updatesBeforeDrain(state, cellId);
  const moves = spec?.pendingDrain?.moves.map((move) => ({
    volumes: move.volumes,
    to: move.to,
    text: moveProgress(state, cellId, move).text,
  }));
  const isEmpty = rows.length === 0 && claims.length === 0 && left.tasks === 0;
  return {
    cellId,
    present,
    ...(away && { away }),
    ...(spec === undefined ? {} : { spec }),
    left,
    rows,
    ...(spec?.drain === undefined ? {} : paceOf(spec.drain, claims.length, rows, now)),
    ...(updates.length > 0 && { updates }),
    ...(moves && { moves }),
    done: spec?.drain !== undefined && moves === undefined && isEmpty,
  };
};

function rowOf(state: ClusterState, cellId: CellId, { guid, index, slot }: ActualRef): DrainRow[] {
  const slots = state.actual.get(guid)?.get(index);
  const mine = slots?.[slot]?.value;
  if (mine === undefined) return [];
  const replacement = slots?.ordinary?.value;
  const other = replacement?.cellId === cellId ? undefined : replacement;
  const limit = state.cellSpecs.get(cellId)?.value.drain?.maxParallel;
  const hasBegun = slot !== 'ordinary' || mine.retire !== undefined || mine.state !== 'RUNNING';
  const last = state.everyCellLrps.has(guid) ? { isLast: true } : {};
  const isQueued = (limit !== undefined || last.isLast === true) && !hasBegun;
  return [{ guid, index, ...(isQueued ? { state: 'queued' } : progressOf(mine, other)), ...last }];
}

/** A mirrored database stops before its mirror takes over, so the drain follows it until the switchover ends. */
function switchoverRows(state: ClusterState, cellId: CellId): DrainRow[] {
  return [...state.volumes.all.values()].flatMap(({ value: volume }) => {
    const { job, mirror } = volume;
    if (mirror === undefined || job?.kind !== 'move' || job.from !== cellId) return [];

    return lrpsMounting(state, [volume]).flatMap(({ guid, instances }) =>
      Array.from({ length: instances }, (_, index): DrainRow => {
        const hasCrashed = state.actual.get(guid)?.get(index)?.ordinary?.value.state === 'CRASHED';
        return job.switched && !hasCrashed
          ? { guid, index, state: 'starting', to: job.to }
          : { guid, index, state: 'stopping', why: `its volume is moving to ${job.to}` };
      }),
    );
  });
}

/** Estimates the remaining time at the current rate. Gives no estimate if everything left is stuck. */
function paceOf(
  drain: Drain,
  left: number,
  rows: readonly DrainRow[],
  now: Millis,
): Pick<DrainView, 'instances' | 'remainingMs'> {
  const { instances, at } = drain;
  if (instances === undefined) return {};
  const gone = instances - left;
  const isStuck = rows.every(
    ({ state, why }) => state === 'crashed' || (state === 'waiting' && why !== undefined),
  );
  if (gone <= 0 || left === 0 || isStuck) return { instances };
  return { instances, remainingMs: Math.round(((now - at) / gone) * left) };
}

function progressOf(mine: ActualLrp, other: ActualLrp | undefined): Pick<DrainRow, 'state' | 'to' | 'why'> {
  const to = other?.cellId === undefined ? {} : { to: other.cellId };
  if (mine.retire !== undefined) {
    const isServed = other?.state === 'RUNNING' && other.routable;
    return { state: 'stopping', why: mine.retire.reason, ...(isServed ? to : {}) };
  }
  switch (other?.state) {
    case undefined:
      return { state: 'waiting' };
    case 'UNCLAIMED': {
      const message = preparationText(mine) ?? other.placementError?.message;
      return { state: 'waiting', ...(message === undefined ? {} : { why: message }) };
    }
    case 'CLAIMED':
      return { state: 'starting', ...to };
    case 'CRASHED':
      return { state: 'crashed', why: other?.crashReason ?? 'unknown reason' };
    case 'COMPLETED':
      return { state: 'healthy' };
    case 'RUNNING':
      if (other?.routable === true) return { state: 'healthy', ...to };
      return {
        state: 'not ready',
        ...to,
        why: other?.checkOutput ?? 'its readiness check has not passed yet',
      };
  }
}

function preparationText({ preparation }: ActualLrp): string | undefined {
  if (preparation?.failure !== undefined)
    return `${preparation.cellId} cannot start it: ${preparation.failure}`;
  return preparation && `${preparation.cellId} is fetching its images first`;
}

export const drainHandlers = { getDrain };
