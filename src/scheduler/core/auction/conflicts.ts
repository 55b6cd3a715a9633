/** Tracks what earlier placements in an auction rule out: host ports and devices in use, and `notWith` exclusions. */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import { addDevices, type DeviceCounts } from '../../../model/devices.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import type { Seat } from './filter.ts';

export interface Conflicts {
  /** Whether any instance on any cell has a `notWith` rule. */
  readonly anyRepels: boolean;
  seatOf(cell: AuctionCell, position: number): Seat;
  /** Records a placement on the cell at `position`. */
  add(work: Work, position: number): void;
  takeDevices(taken: DeviceCounts, position: number): void;
  /** Assigns the volumes with these keys to the cell. */
  settleVolumes(keys: readonly string[], cellId: CellId): void;
}

/** @param instancesAt counts an LRP's instances on a cell, including those placed in this auction */
export function createConflicts(
  cells: readonly AuctionCell[],
  instancesAt: (guid: ProcessGuid, position: number) => number,
): Conflicts {
  const ports = new Map<number, Set<number>>();
  const devices = new Map<number, DeviceCounts>();
  const repelled = new Map<ProcessGuid, Set<number>>();
  const homes = new Map<string, CellId>();
  const settleVolumes = (keys: readonly string[], cellId: CellId): void => {
    for (const key of keys) if (!homes.has(key)) homes.set(key, cellId);
  };
  for (const { newVolumes, cellId } of cells) if (newVolumes !== undefined) settleVolumes(newVolumes, cellId);
  let anyRepels = cells.some(({ repels }) => repels !== undefined && repels.size > 0);

  return {
    get anyRepels() {
      return anyRepels;
    },
    seatOf: (cell, position) => ({
      cell,
      instancesOf: (guid) => instancesAt(guid, position) + (cell.leavingByProcess?.get(guid) ?? 0),
      isPortTaken: (port) => cell.fixedPorts.has(port) || (ports.get(port)?.has(position) ?? false),
      devicesTaken: (name) => (cell.usedDevices?.get(name) ?? 0) + (devices.get(position)?.get(name) ?? 0),
      repels: (guid) => (cell.repels?.has(guid) ?? false) || (repelled.get(guid)?.has(position) ?? false),
      homeOfNew: (key) => homes.get(key),
    }),
    settleVolumes,
    takeDevices(taken, position) {
      devices.set(position, addDevices(devices.get(position), taken));
    },
    add(work, position) {
      if (work.kind === 'task') return;
      for (const port of work.fixedPorts) note(ports, port, position);
      for (const guid of work.rules.notWith) note(repelled, guid, position);
      anyRepels ||= work.rules.notWith.length > 0;
    },
  };
}

function note<K>(places: Map<K, Set<number>>, key: K, position: number): void {
  const known = places.get(key);
  if (known === undefined) places.set(key, new Set([position]));
  else known.add(position);
}
