/** Copies of cells as they would be after a placement or a departure, for plans. The given cells never change. */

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

export type CellsById = ReadonlyMap<CellId, AuctionCell>;

export function cellsById(cells: readonly AuctionCell[]): Map<CellId, AuctionCell> {
  return new Map(cells.map((cell) => [cell.cellId, cell]));
}

/**
 * The settings of the brain without the limits for starting containers. These only delay a start, and a plan shows the
 * end.
 */
export function settledOptions(state: ClusterState): AuctionOptions {
  const settings = state.settings?.value ?? defaultBrainSettings;
  return auctionOptions({ ...settings, maxStarting: 0, maxStartingPerCell: 0 });
}

/**
 * The cell with this work on it.
 * @param starting how many of its containers are starting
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

/** The cell with one of its instances on its way out: it runs until its replacement is ready. */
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
 * The cell without one of its instances. Its `notWith` stays in force, because other instances may have the same.
 *
 * @param isLeaving it was on its way out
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

/** The cell as it is when nothing may be stopped to make room. */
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

/** What the cell of an old instance would lack for the work if that one were gone. Undefined: the work fits. */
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

/** Why no cell would take the work if the old instance were gone. Undefined: one would. */
export function refusalInsteadOf(state: ClusterState, old: ActualLrp, work: LrpWork): Refusal | undefined {
  // The usual case, and it spares a look at all cells.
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

/** Whether some cell could take the work if it were empty, and nobody had cordoned or drained it. */
export function fitsWhenEmpty(state: ClusterState, work: LrpWork): boolean {
  const cells = [...state.cells.values()]
    .filter(({ value }) => work.home === undefined || value.cellId === work.home)
    .map(({ value }) => ({ ...auctionCell(state, value, new Tally()), unusable: undefined }));
  const { sameCellAs: _others, ...rules } = work.rules;
  return auction(cells, [{ ...work, rules }], settledOptions(state)).placements.length > 0;
}
