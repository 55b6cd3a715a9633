/** Computes how cells would look after adding or removing workloads, for plans. The input cells are never modified. */

import type { ActualLrp, Refusal } from '../../../model/actual-lrp.ts';
import type { AuctionCell, LrpWork, Work } from '../../../model/auction.ts';
import type { CellPresence } from '../../../model/cell.ts';
import { defaultBrainSettings } from '../../../model/cell-spec.ts';
import { addDevices } from '../../../model/devices.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { noNewContainers } from '../../../model/new-containers.ts';
import { addResources, type Resources, subtractResources, withOverhead } from '../../../model/resources.ts';
import { isOpen } from '../../../store/core/claims.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import { type AuctionOptions, auction, auctionOptions } from '../auction/auction.ts';
import { claimsOn, Tally } from '../auction/tally.ts';
import { auctionCell } from '../auction/usage.ts';
import { lrpWork } from '../auction/work.ts';

export function cellsById(cells: readonly AuctionCell[]): Map<CellId, AuctionCell> {
  return new Map(cells.map((cell) => [cell.cellId, cell]));
}

/** The auction options without start limits, which only delay a start and do not affect a plan's end state. */
export function settledOptions(state: ClusterState): AuctionOptions {
  const settings = state.settings?.value ?? defaultBrainSettings;
  return auctionOptions({ ...settings, maxStarting: 0, maxStartingPerCell: 0 });
}

/**
 * Returns the cell with these workloads added.
 * @param starting how many of their containers are starting
 */
export function withWork(cell: AuctionCell, work: readonly Work[], starting: number): AuctionCell {
  const instancesByProcess = new Map(cell.instancesByProcess);
  const fixedPorts = new Set(cell.fixedPorts);
  const repels = new Set(cell.repels);
  let { used, usedDevices, taskCount } = cell;
  for (const item of work) {
    used = addResources(used, takenOn(cell, item));
    usedDevices = addDevices(usedDevices, item.needs?.devices);
    if (item.kind === 'task') {
      taskCount += 1;
      continue;
    }
    instancesByProcess.set(item.guid, (instancesByProcess.get(item.guid) ?? 0) + 1);
    for (const port of item.fixedPorts) fixedPorts.add(port);
    for (const guid of item.rules.notWith) repels.add(guid);
  }

  const startingCount = cell.startingCount + starting;
  const kin = work.flatMap(({ storage }) => storage?.kin ?? []);
  const homed = kin.length === 0 ? cell : { ...cell, newVolumes: [...(cell.newVolumes ?? []), ...kin] };
  return { ...homed, used, usedDevices, taskCount, startingCount, instancesByProcess, fixedPorts, repels };
}

const takenOn = ({ overheadMemoryMb = 0 }: AuctionCell, { resources }: Work): Resources =>
  withOverhead(resources, overheadMemoryMb);

/** Returns the cell with one instance marked as evacuating, so that it runs until its replacement is ready. */
export function withLeaving(cell: AuctionCell, { guid }: LrpWork): AuctionCell {
  const { instancesByProcess, leavingByProcess } = cell;
  return {
    ...cell,
    instancesByProcess: counted(instancesByProcess, guid, -1),
    leavingByProcess: counted(leavingByProcess, guid, 1),
  };
}

function counted(counts: Counts = new Map(), guid: ProcessGuid, change: number): Counts {
  const changed = new Map(counts);
  const count = (counts.get(guid) ?? 0) + change;
  if (count > 0) changed.set(guid, count);
  else changed.delete(guid);
  return changed;
}

type Counts = ReadonlyMap<ProcessGuid, number>;

/**
 * Returns the cell without one instance. Its `notWith` rules still apply, because other instances may share them.
 *
 * @param isLeaving whether the instance was evacuating
 */
export function withoutInstance(cell: AuctionCell, work: LrpWork, isLeaving = false): AuctionCell {
  const counts = isLeaving
    ? { leavingByProcess: counted(cell.leavingByProcess, work.guid, -1) }
    : { instancesByProcess: counted(cell.instancesByProcess, work.guid, -1) };
  const fixedPorts = new Set([...cell.fixedPorts].filter((port) => !work.fixedPorts.includes(port)));
  const used = subtractResources(cell.used, takenOn(cell, work));
  const usedDevices = addDevices(cell.usedDevices, work.needs?.devices, -1);
  return { ...cell, ...counts, used, usedDevices, fixedPorts };
}

/** Returns the cell without any evictable instances. */
export function withoutPreemption(cell: AuctionCell): AuctionCell {
  return cell.evictable === undefined ? cell : { ...cell, evictable: undefined };
}

/** The cell as it would be without the old instance, if that runs there. */
function cellWithout(state: ClusterState, presence: CellPresence, old: ActualLrp): AuctionCell {
  const tally = new Tally();
  claimsOn(state, presence.cellId, (_key, claim) => tally.add(claim));
  const cell = auctionCell(state, presence, tally);
  const lrp = presence.cellId === old.cellId ? lrpOf(state, old) : undefined;
  return lrp === undefined
    ? cell
    : withoutInstance(cell, lrpWork(lrp, old.index), old.presence === 'EVACUATING');
}

/**
 * Returns what the old instance's cell would lack for the workload once that instance is gone, or undefined if it fits.
 */
export function lackInPlaceOf(state: ClusterState, old: ActualLrp, work: LrpWork): string | undefined {
  const presence = old.cellId === undefined ? undefined : state.cells.get(old.cellId)?.value;
  if (presence === undefined || lrpOf(state, old) === undefined) return 'room';
  const broken = noNewContainers(presence.troubles);
  if (broken !== undefined) return `a working engine: ${broken}`;

  const { placements, unplaced } = auction(
    [cellWithout(state, presence, old)],
    [work],
    settledOptions(state),
  );
  return placements.length > 0 ? undefined : (unplaced[0]?.refusal.nearest?.lacks ?? 'room');
}

/** Returns why the workload could not be placed even without the old instance, or undefined if it could. */
export function refusalInsteadOf(state: ClusterState, old: ActualLrp, work: LrpWork): Refusal | undefined {
  // The common case, which avoids checking all cells.
  const mayStay = work.storage !== undefined || isOpen(state, old.cellId);
  if (mayStay && lackInPlaceOf(state, old, work) === undefined) return undefined;
  return auctionWithout(state, old, work).unplaced[0]?.refusal;
}

/** The cell that would take the work if the old instance were gone. */
export const cellInsteadOf = (state: ClusterState, old: ActualLrp, work: LrpWork): CellId | undefined =>
  auctionWithout(state, old, work).placements[0]?.cellId;

function auctionWithout(state: ClusterState, old: ActualLrp, work: LrpWork) {
  const home = work.storage?.home?.cellId;
  const cells = [...state.cells.values()]
    .filter(({ value }) => (home ?? value.cellId) === value.cellId)
    .map(({ value }) => cellWithout(state, value, old));
  return auction(cells, [work], settledOptions(state));
}

/** Whether the workload would fit on any cell that was empty and schedulable. */
export function fitsWhenEmpty(state: ClusterState, work: LrpWork): boolean {
  const cells = [...state.cells.values()]
    .filter(({ value }) => work.home === undefined || value.cellId === work.home)
    .map(({ value }) => ({ ...auctionCell(state, value, new Tally()), unusable: undefined }));
  const { sameCellAs: _others, ...rules } = work.rules;
  return auction(cells, [{ ...work, rules }], settledOptions(state)).placements.length > 0;
}
