/**
 * Builds the auction's view of each cell: its capacity and usage. kept-usage.ts maintains the same view incrementally
 * for the brain.
 */

import { allAtOnce } from '../../../base/core/steps.ts';
import type { AuctionCell, Evictable } from '../../../model/auction.ts';
import { type CellPresence } from '../../../model/cell.ts';
import { cellLabels } from '../../../model/cell-labels.ts';
import type { CellSpec } from '../../../model/cell-spec.ts';
import { hostHas } from '../../../model/host-features.ts';
import type { CellId } from '../../../model/ids.ts';
import { needsOf } from '../../../model/needs.ts';
import { noNewContainers } from '../../../model/new-containers.ts';
import { withOverhead } from '../../../model/resources.ts';
import { requiredTagsOf } from '../../../model/rootless.ts';
import type { CellStorage } from '../../../model/storage.ts';
import { isFull } from '../../../model/volume-disk.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import type { ClusterState, Touched } from '../../../store/core/state.ts';
import { failoverReserve } from '../volumes/failover-reserve.ts';
import { claimsOn, Tally } from './tally.ts';
import { resourcesOf } from './work.ts';

/** All cells that are present, in no particular order. */
export function auctionCells(state: ClusterState): AuctionCell[] {
  return allAtOnce(auctionCellsSteps(state));
}

/** Like `auctionCells`, but yields after each cell, so cells are read at different moments. */
export function* auctionCellsSteps(state: ClusterState): Generator<void, AuctionCell[]> {
  const cells: AuctionCell[] = [];
  for (const { value } of state.cells.values()) {
    cells.push(auctionCell(state, value, tallyOf(state, value.cellId)));
    yield;
  }
  return cells;
}

function tallyOf(state: ClusterState, cellId: CellId): Tally {
  const tally = new Tally();
  claimsOn(state, cellId, (_key, claim) => tally.add(claim));
  return tally;
}

/** A failover drill is cancelled as soon as volumes need its host, so its instances are no obstacle. */
export function cellWithoutDrills(state: ClusterState, presence: CellPresence): AuctionCell {
  const drills = new Set<string>();
  for (const { record } of state.claimsByCell.get(presence.cellId)?.values() ?? [])
    if (state.rehearsals.get(record.value.domain)?.value.purpose === 'failover') drills.add(record.key);

  const tally = new Tally();
  claimsOn(state, presence.cellId, (key, claim) => {
    if (!drills.has(key)) tally.add(claim);
  });
  return auctionCell(state, presence, tally);
}

/** For infrequent callers. Caches each cell until something on it changes. */
export class LateUsage {
  readonly #known = new Map<CellId, AuctionCell>();

  /** Invalidates the cells affected by a state change. */
  hear({ all, settings, cells, volumeCells, assignments }: Touched): void {
    if (all || settings) this.#known.clear();
    for (const cellId of [...cells, ...volumeCells, ...assignments.keys()]) this.#known.delete(cellId);
  }

  /** Like `auctionCellsSteps`, but uses the cache. */
  *cells(state: ClusterState): Generator<void, AuctionCell[]> {
    const cells: AuctionCell[] = [];
    for (const [cellId, { value }] of state.cells) {
      const known = this.#known.get(cellId);
      const cell = known ?? auctionCell(state, value, tallyOf(state, cellId));
      cells.push(cell);
      if (known !== undefined) continue;
      this.#known.set(cellId, cell);
      yield;
    }
    return cells;
  }
}

/** The cell shares its sets and maps with the tally, so they change with it. */
export function auctionCell(state: ClusterState, presence: CellPresence, tally: Tally): AuctionCell {
  const plain = plainCell(state, presence, tally);
  const reserves = failoverReserve(state, presence.cellId, presence.overheadMemoryMb);
  const cell = reserves === undefined ? plain : { ...plain, ...reserves };
  if (state.settings?.value.preemption !== true) return cell;
  return { ...cell, evictable: evictableOn(state, presence) };
}

/** Like `auctionCell`, without evictable instances or failover reserves. */
export function plainCell(
  state: Pick<ClusterState, 'cellSpecs'>,
  presence: CellPresence,
  tally: Tally,
): AuctionCell {
  const { cellId, zone, capacity, overheadMemoryMb = 0 } = presence;
  const { memoryMb, diskMb, containers } = tally;
  const spec = state.cellSpecs.get(cellId)?.value;
  return {
    cellId,
    zone,
    capacity,
    swarmMb: presence.swarm?.memoryMb,
    overheadMemoryMb,
    // Each container takes one slot, so the number of slots is also the number of overheads.
    used: withOverhead({ memoryMb, diskMb, containers }, overheadMemoryMb),
    startingCount: tally.startingCount,
    instancesByProcess: tally.instancesByProcess,
    leavingByProcess: tally.leavingByProcess,
    taskCount: tally.taskCount,
    os: presence.os,
    arch: presence.arch,
    labels: cellLabels(presence, spec),
    isServer: presence.serving?.is === true,
    requiredTags: requiredTagsOf(presence),
    optionalTags: presence.optionalTags,
    volumeDrivers: presence.volumeDrivers,
    runtimes: presence.runtimes,
    rootless: presence.rootless,
    allowed: presence.allowed && { ...presence.allowed, bindsAddresses: presence.bindsAddresses },
    hasServiceAddresses: hostHas(presence, 'serviceNetworking'),
    runsSteps: hostHas(presence, 'stepTools'),
    devices: presence.devices,
    usedDevices: tally.devices,
    storage: storageOn(presence),
    fixedPorts: tally.ports,
    repels: tally.repels,
    unusable: whyUnusable(presence, spec),
    undo: undoOf(cellId, spec),
  };
}

function storageOn(presence: CellPresence): CellStorage | undefined {
  if (!hostHas(presence, 'volumes')) return undefined;
  const { hostMounts, volumeDisk } = presence;
  return { hostMounts, noNewVolume: volumeDisk?.problem ?? (isFull(volumeDisk) ? 'it is full' : undefined) };
}

/** Returns the instances that can be preempted or are already stopping. */
function evictableOn(state: ClusterState, { cellId, overheadMemoryMb = 0 }: CellPresence): Evictable[] {
  return [...(state.claimsByCell.get(cellId)?.values() ?? [])].flatMap(({ guid, index, slot }) => {
    const record = state.actual.get(guid)?.get(index)?.[slot]?.value;
    const desired = record && lrpOf(state, record);
    if (desired === undefined || record === undefined || slot !== 'ordinary') return [];
    if (desired.completes === 'must') return [];
    const leaving = record.retire !== undefined;
    const resources = withOverhead(resourcesOf(desired), overheadMemoryMb);
    return [
      { guid, index, priority: desired.priority, resources, devices: needsOf(desired)?.devices, leaving },
    ];
  });
}

/** The command that undoes the cordon or the drain. */
function undoOf(cellId: CellId, spec: CellSpec | undefined): string | undefined {
  if (spec?.drain !== undefined) return `skep host undrain ${cellId}`;
  return spec?.cordon === undefined ? undefined : `skep host uncordon ${cellId}`;
}

/** Returns why a cell is unschedulable, or undefined if it is schedulable. */
function whyUnusable({ engine, troubles }: CellPresence, spec: CellSpec | undefined): string | undefined {
  const because = ({ by, reason }: { by: string; reason: string }): string =>
    reason === '' ? `by ${by}` : `by ${by}: ${reason}`;
  if (spec?.drain !== undefined) return `drained ${because(spec.drain)}`;
  if (spec?.cordon !== undefined) return `cordoned ${because(spec.cordon)}`;
  if (!engine.ok) return engine.reason ?? `${engine.name} is not responding`;
  return noNewContainers(troubles);
}
