/**
 * The total usage of all claims on a cell, updated incrementally. An instance is counted until its record is deleted,
 * even while it is stopping.
 */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { Work } from '../../../model/auction.ts';
import { addDevices, type DeviceCounts, devicesOf, noDevices } from '../../../model/devices.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { reservedDiskMb, reservedMb } from '../../../model/resources.ts';
import type { Task } from '../../../model/task.ts';
import { lrpOf } from '../../../store/core/definitions.ts';
import { parseKey, taskKey } from '../../../store/core/keys.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** One instance or task on a cell. */
export interface Claim {
  /** Undefined for a task. */
  readonly guid: ProcessGuid | undefined;
  readonly memoryMb: number;
  readonly diskMb: number;
  /** Claimed, but not running yet. */
  readonly isStarting: boolean;
  /** True if the instance runs only until its replacement is ready. */
  readonly isLeaving?: boolean;
  /** What it excludes for other workloads. Usually undefined. */
  readonly keeps: Keeps | undefined;
}

/** Host ports and devices that it has reserved, and LRPs that must not share its cell. */
export interface Keeps {
  readonly ports: readonly number[];
  readonly devices: DeviceCounts;
  readonly notWith: readonly ProcessGuid[];
}

export class Tally {
  /** The claimed memory, excluding the cell's per-container overhead. */
  memoryMb = 0;
  diskMb = 0;
  containers = 0;
  startingCount = 0;
  taskCount = 0;
  devices = noDevices;
  readonly instancesByProcess = new Map<ProcessGuid, number>();
  readonly leavingByProcess = new Map<ProcessGuid, number>();
  readonly ports = new Set<number>();
  readonly repels = new Set<ProcessGuid>();

  add(claim: Claim): void {
    this.#count(claim, 1);
    this.#keep(claim);
  }

  /** @param left the remaining claims, needed because two claims may impose the same restriction */
  remove(claim: Claim, left: Iterable<Claim>): void {
    this.#count(claim, -1);
    if (claim.keeps === undefined) return;
    this.ports.clear();
    this.devices = noDevices;
    this.repels.clear();
    for (const other of left) this.#keep(other);
  }

  #count({ guid, memoryMb, diskMb, isStarting, isLeaving }: Claim, sign: 1 | -1): void {
    this.memoryMb += sign * memoryMb;
    this.diskMb += sign * diskMb;
    this.containers += sign;
    if (isStarting) this.startingCount += sign;
    if (guid === undefined) {
      this.taskCount += sign;
      return;
    }

    const counts = isLeaving === true ? this.leavingByProcess : this.instancesByProcess;
    const count = (counts.get(guid) ?? 0) + sign;
    if (count === 0) counts.delete(guid);
    else counts.set(guid, count);
  }

  #keep({ keeps }: Claim): void {
    if (keeps === undefined) return;
    this.devices = addDevices(this.devices, keeps.devices);
    for (const port of keeps.ports) this.ports.add(port);
    for (const guid of keeps.notWith) this.repels.add(guid);
  }
}

/** Returns the cell's claim with this key, if any. */
export function claimAt(state: ClusterState, cellId: CellId, key: string): Claim | undefined {
  const ref = state.claimsByCell.get(cellId)?.get(key);
  if (ref !== undefined) return instanceClaim(state, ref.record.value);
  const parsed = parseKey(key);
  if (parsed?.kind !== 'task' || state.tasksByCell.get(cellId)?.has(parsed.guid) !== true) return undefined;
  return taskClaim(state.tasks.get(parsed.guid)?.value);
}

/** Calls `take` for each instance and task claim on a cell. */
export function claimsOn(
  state: ClusterState,
  cellId: CellId,
  take: (key: string, claim: Claim) => void,
): void {
  for (const [key, { record }] of state.claimsByCell.get(cellId) ?? []) {
    take(key, instanceClaim(state, record.value));
  }
  for (const guid of state.tasksByCell.get(cellId) ?? []) {
    take(taskKey(guid), taskClaim(state.tasks.get(guid)?.value));
  }
}

/** The claim that a placement will make. */
export function claimOf(work: Work): Claim {
  const { memoryMb, diskMb } = work.resources;
  const devices = work.needs?.devices;
  if (work.kind === 'task')
    return { guid: undefined, memoryMb, diskMb, isStarting: true, keeps: keepsOf(devices) };
  const keeps = keepsOf(devices, work.fixedPorts, work.rules.notWith);
  return { guid: work.guid, memoryMb, diskMb, isStarting: true, keeps };
}

/** If the definition cannot be read, the instance still takes a container slot. */
function instanceClaim(state: ClusterState, record: ActualLrp): Claim {
  const lrp = lrpOf(state, record);
  const { fixedPorts = [], placement } = lrp ?? {};
  const ports = fixedPorts.length === 0 ? noPorts : fixedPorts.map(({ hostPort }) => hostPort);
  // One literal, because an object that is spread into another takes twice the memory.
  return {
    guid: record.guid,
    memoryMb: lrp === undefined ? 0 : reservedMb(lrp),
    diskMb: lrp === undefined ? 0 : reservedDiskMb(lrp),
    isStarting: record.state === 'CLAIMED',
    isLeaving: record.presence === 'EVACUATING',
    keeps: lrp && keepsOf(devicesOf(lrp), ports, placement?.notWith),
  };
}

const noPorts: readonly number[] = [];

function taskClaim(task: Task | undefined): Claim {
  return {
    guid: undefined,
    memoryMb: task === undefined ? 0 : reservedMb(task),
    diskMb: task?.diskMb ?? 0,
    isStarting: task?.state === 'PENDING',
    keeps: keepsOf(devicesOf(task)),
  };
}

function keepsOf(
  devices = noDevices,
  ports = noPorts,
  notWith: readonly ProcessGuid[] = [],
): Keeps | undefined {
  return devices.size + ports.length + notWith.length === 0 ? undefined : { devices, ports, notWith };
}
