/**
 * Explains why an unplaced instance or task does not fit each cell, and what would fix it. Uses the auction's filters,
 * but covers every cell and reflects the current state.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellId, ProcessGuid, TaskGuid } from '../../../model/ids.ts';
import { instanceName } from '../../../model/instance-name.ts';
import { lostCellsOf } from '../../../model/roster.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpToStart } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type CellLack, lackOn, ownCellOf } from '../auction/explain.ts';
import { auctionCellsSteps } from '../auction/usage.ts';
import { besideOld, lrpToPlace, taskToPlace } from '../volumes/storage.ts';

/** Maximum cells to list. The rest are similar, and are only counted. */
const listedMax = 12;

export interface CellShortfall {
  readonly cellId: CellId;
  /** Memory available to a new container, if known. */
  readonly freeMemoryMb?: number;
  /** The memory shortfall. */
  readonly missingMemoryMb?: number;
  /** Other obstacles, or '' if there are none. */
  readonly also: string;
  /** When the cell was lost. Unset if it is online. */
  readonly lostAt?: number;
}

export interface Shortfall {
  /** `search/0`, or the name of a task. */
  readonly name: string;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** The cells closest to fitting come first, and lost cells last. */
  readonly cells: CellShortfall[];
  /** Number of cells not listed. */
  readonly more: number;
  /** Possible fixes. Any one is sufficient. */
  readonly helps: Help[];
}

export interface Help {
  /**
   * `back`: reconnect the lost `cellId`. `command`: run `text`. `ask`: request only `memoryMb`. `change`: make the
   * change in `text`. `join`: add a cell with `memoryMb` free.
   */
  readonly code: 'back' | 'command' | 'ask' | 'change' | 'join';
  readonly cellId?: CellId;
  readonly memoryMb?: number;
  readonly text?: string;
}

interface Waiting {
  readonly name: string;
  readonly work: Work;
  /** The cell that the workload last ran on, if that cell is lost. */
  readonly ranOn?: CellId | undefined;
}

/** Yields periodically. Returns undefined if no workload with that name has a placement error. */
export function* shortfallSteps(
  state: ClusterState,
  guid: string,
  index: number | undefined,
): Generator<void, Shortfall | undefined> {
  const waiting = refusedOf(state, guid, index);
  if (waiting === undefined) return undefined;
  const { name, work } = waiting;

  // More capacity would not help here, and the placement error already explains the fix.
  const { wait, home } = work.storage ?? {};
  if (wait !== undefined || (home !== undefined && !isOpen(state, home.cellId))) return undefined;
  const own = ownCellOf(work);
  const mayTake = ({ cellId }: { readonly cellId: CellId }): boolean => own === undefined || own === cellId;
  const ranOn = own === undefined || state.cells.has(own) ? waiting.ranOn : own;
  const { memoryMb, diskMb } = work.resources;
  const present = (yield* auctionCellsSteps(state)).filter(mayTake);
  const all = present.map((cell) => ({ cell, lack: lackOn(cell, work) }));
  all.sort(byNearness);

  const away = lostCellsOf(state.roster?.value).filter(({ cellId }) => !state.cells.has(cellId));
  const lost = away.filter(mayTake);
  const cells = [
    ...all.slice(0, listedMax).map(({ cell, lack }) => shortfallOn(cell, lack, memoryMb)),
    ...lost.slice(0, listedMax).map(({ cellId, lostAt }) => ({
      cellId,
      also: cellId === ranOn ? `${name} ran here` : '',
      lostAt,
    })),
  ];
  const helps = helpsOf(all, work, ranOn).filter(({ code }) => own === undefined || code !== 'join');
  return { name, memoryMb, diskMb, cells, more: all.length + lost.length - cells.length, helps };
}

/** Returns the first matching instance or task with a placement error. */
function refusedOf(state: ClusterState, guid: string, index: number | undefined): Waiting | undefined {
  const desired = state.desired.get(guid as ProcessGuid)?.value;
  const slots = state.actual.get(guid as ProcessGuid);
  const indexes = index === undefined ? [...(slots?.keys() ?? [])].sort((a, b) => a - b) : [index];
  for (const at of desired === undefined ? [] : indexes) {
    const { ordinary, suspect } = slots?.get(at) ?? {};
    const next = desired && lrpToStart(state, desired, at, ordinary?.value);
    if (next === undefined || !isRefused(ordinary?.value)) continue;
    const work = besideOld(state, lrpToPlace(state, next, at, ordinary?.value.home));
    return { name: instanceName(guid, at), work, ranOn: suspect?.value.cellId };
  }

  const task = state.tasks.get(guid as TaskGuid)?.value;
  if (index !== undefined || task?.state !== 'PENDING' || task.placementError === undefined) return undefined;
  return { name: guid, work: taskToPlace(state, task) };
}

const isRefused = (lrp: ActualLrp | undefined): boolean =>
  lrp?.state === 'UNCLAIMED' && lrp.placementError !== undefined;

interface Judged {
  readonly cell: AuctionCell;
  readonly lack: CellLack;
}

/** Unschedulable cells sort last. */
function byNearness(a: Judged, b: Judged): number {
  const unusable = Number(a.cell.unusable !== undefined) - Number(b.cell.unusable !== undefined);
  if (unusable !== 0) return unusable;
  if (a.lack.effort !== b.lack.effort) return a.lack.effort - b.lack.effort;
  if (a.lack.lack !== b.lack.lack) return a.lack.lack - b.lack.lack;
  return a.cell.cellId < b.cell.cellId ? -1 : 1;
}

function shortfallOn({ cellId, unusable }: AuctionCell, lack: CellLack, memoryMb: number): CellShortfall {
  const freeMemoryMb = Math.max(0, lack.free.memoryMb);
  const missingMemoryMb = Math.max(0, memoryMb - freeMemoryMb);
  const also = [...(unusable === undefined ? [] : [unusable]), ...lack.others.map((what) => `lacks ${what}`)];
  return { cellId, freeMemoryMb, missingMemoryMb, also: also.join('; ') };
}

/** Returns the possible fixes, smallest first. */
function helpsOf(all: readonly Judged[], work: Work, ranOn: CellId | undefined): Help[] {
  const { memoryMb } = work.resources;
  const helps: Help[] = ranOn === undefined ? [] : [{ code: 'back', cellId: ranOn }];
  const undone = all.find(({ cell, lack }) => cell.undo !== undefined && lack.effort === 0);
  if (undone !== undefined)
    helps.push({ code: 'command', cellId: undone.cell.cellId, text: undone.cell.undo ?? '' });
  const usable = all.filter(({ cell }) => cell.unusable === undefined);
  const small = usable.find(({ lack }) => lack.others.length === 0 && lack.free.memoryMb < memoryMb);
  if (small !== undefined && small.lack.free.memoryMb > 0)
    helps.push({ code: 'ask', cellId: small.cell.cellId, memoryMb: small.lack.free.memoryMb });
  const [nearest] = usable;
  const change = small === undefined ? nearest?.lack.changes.join('; and ') : undefined;
  if (nearest !== undefined && change)
    helps.push({ code: 'change', cellId: nearest.cell.cellId, text: change });
  if (nearest?.cell.rootless !== undefined && nearest.lack.free.memoryMb >= memoryMb) return helps;
  // Memory alone would not be enough on a new cell.
  return (work.needs ?? work.storage) === undefined ? [...helps, { code: 'join', memoryMb }] : helps;
}
