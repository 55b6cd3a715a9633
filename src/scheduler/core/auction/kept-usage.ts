/**
 * Tracks each cell's usage for the auction. Updates are incremental, so a change is cheap even on a full cell. Claims
 * are counted as soon as they are decided, so the next decision need not wait for the store.
 */
import type { AuctionCell, Work } from '../../../model/auction.ts';
import type { CellPresence } from '../../../model/cell.ts';
import { noDevices } from '../../../model/devices.ts';
import type { CellId } from '../../../model/ids.ts';
import { type Resources, resourceNames } from '../../../model/resources.ts';
import type { ClusterState, Touched } from '../../../store/core/state.ts';
import { type Claim, claimAt, claimOf, claimsOn, Tally } from './tally.ts';
import { auctionCell } from './usage.ts';

interface Kept {
  presence: CellPresence;
  readonly tally: Tally;
  readonly claims: Map<string, Claim>;
  /** The result of the last computation. */
  cell: AuctionCell;
  /** True if the claims have changed since `cell` was computed. */
  isOld: boolean;
}

export class KeptUsage {
  readonly #kept = new Map<CellId, Kept>();
  /** Cells to reload with all their claims. Undefined means all cells. */
  #unread: Set<CellId> | undefined;
  /** Cells whose presence or spec changed. */
  readonly #restated = new Set<CellId>();
  /** Claims that are decided, but not in the state yet. */
  readonly #tentative = new Map<CellId, Map<string, Claim>>();
  /** Some LRP changed since the first tentative claim was decided. */
  #isRedefined = false;
  #grew = false;

  /** How many claims are being written, or are not in the state yet. */
  get tentativeCount(): number {
    return [...this.#tentative.values()].reduce((sum, { size }) => sum + size, 0);
  }

  /** Applies a state change. */
  hear(touched: Touched, state: ClusterState): void {
    if (touched.all) this.#unread = undefined;
    if (touched.all || touched.definitions) this.#isRedefined = true;
    for (const cellId of touched.cells) {
      if (this.#kept.has(cellId)) this.#restated.add(cellId);
      else this.#unread?.add(cellId);
    }
    for (const cellId of touched.volumeCells) this.#restated.add(cellId);
    for (const [cellId, keys] of touched.assignments) this.#hearClaims(state, cellId, keys);
  }

  /** Marks all cells for reloading. Pending claims are kept. */
  doubt(): void {
    this.#unread = undefined;
  }

  /** Marks all cells for reloading and drops the pending claims. */
  forget(): void {
    this.doubt();
    this.#tentative.clear();
  }

  /** Reloads up to `max` cells. Returns true when none is left, after which `cells` can be called. */
  read(state: ClusterState, max: number): boolean {
    this.#unread ??= new Set([...this.#kept.keys(), ...state.cells.keys()]);
    for (const cellId of this.#restated) this.#restate(state, cellId);
    this.#restated.clear();
    const some = [...this.#unread].slice(0, max);
    for (const cellId of some) {
      this.#unread.delete(cellId);
      this.#readCell(state, cellId);
    }
    return this.#unread.size === 0;
  }

  /** Returns the online cells. Their sets and maps are live, so do not hold on to them. */
  cells(state: ClusterState): AuctionCell[] {
    return [...this.#kept.values()].map((kept) => cellOf(state, kept));
  }

  /** Whether capacity was freed since the last call, so that unplaced work may now fit. */
  takeGrown(): boolean {
    const grew = this.#grew;
    this.#grew = false;
    return grew;
  }

  /**
   * Reserves capacity for a claim that is about to be written.
   * @param key the record's store key
   */
  claim(cellId: CellId, key: string, work: Work): void {
    const claim = claimOf(work);
    if (this.#tentative.size === 0) this.#isRedefined = false;
    const tentative = this.#tentative.get(cellId);
    if (tentative === undefined) this.#tentative.set(cellId, new Map([[key, claim]]));
    else tentative.set(key, claim);
    const kept = this.#kept.get(cellId);
    if (kept !== undefined) put(kept, key, claim);
  }

  /** Releases the reservation of a claim that was not written. */
  giveBack(state: ClusterState, cellId: CellId, key: string): void {
    if (this.#tentative.get(cellId)?.delete(key) === true) this.#hearClaims(state, cellId, [key]);
  }

  /** Drops all pending claims. Call once the state reflects every write, when a missing claim must have ended. */
  settle(state: ClusterState): void {
    for (const [cellId, claims] of this.#tentative) {
      this.#tentative.delete(cellId);
      this.#hearClaims(state, cellId, claims.keys());
    }
  }

  #hearClaims(state: ClusterState, cellId: CellId, keys: Iterable<string>): void {
    const isUnread = this.#unread?.has(cellId) ?? true;
    const kept = isUnread ? undefined : this.#kept.get(cellId);
    const before = kept === undefined ? undefined : totalsOf(kept.tally);
    const devices = kept?.tally.devices;

    // Which instances preemption may stop depends on the records, so the cell must be computed again.
    if (kept !== undefined) kept.isOld = true;
    const tentative = this.#tentative.get(cellId);
    for (const key of keys) {
      const decided = tentative?.get(key);
      if (decided !== undefined && kept !== undefined && this.#isAsDecided(state, kept, key, decided)) {
        tentative?.delete(key);
        continue;
      }
      if (kept === undefined && decided === undefined) continue;

      const claim = claimAt(state, cellId, key);
      if (claim !== undefined) tentative?.delete(key);
      if (kept === undefined) continue;
      if (claim !== undefined) put(kept, key, claim);
      else if (decided === undefined) drop(kept, key);
    }

    if (tentative?.size === 0) this.#tentative.delete(cellId);
    if (kept === undefined || before === undefined) return;
    const after = totalsOf(kept.tally);
    const freed = after.some((total, place) => total < (before[place] as number));
    if (freed || hasFewer(kept.tally.devices, devices))
      this.#grew ||= cellOf(state, kept).unusable === undefined;
  }

  /** Fast path: whether the stored claim is exactly the one that was decided. */
  #isAsDecided(state: ClusterState, kept: Kept, key: string, claim: Claim): boolean {
    if (this.#isRedefined || claim.guid === undefined || kept.claims.get(key) !== claim) return false;
    return state.claimsByCell.get(kept.presence.cellId)?.get(key)?.record.value.state === 'CLAIMED';
  }

  #restate(state: ClusterState, cellId: CellId): void {
    const kept = this.#kept.get(cellId);
    const presence = state.cells.get(cellId)?.value;
    if (kept === undefined) return;
    if (presence === undefined) {
      this.#kept.delete(cellId);
      return;
    }

    const before = kept.cell;
    kept.presence = presence;
    kept.isOld = true;
    this.#grew ||= hasMoreRoom(before, cellOf(state, kept));
  }

  #readCell(state: ClusterState, cellId: CellId): void {
    const before = this.#kept.get(cellId);
    const presence = state.cells.get(cellId)?.value;
    if (presence === undefined) {
      this.#kept.delete(cellId);
      return;
    }

    const tally = new Tally();
    const claims = new Map<string, Claim>();
    const kept = { presence, tally, claims, cell: auctionCell(state, presence, tally), isOld: true };
    claimsOn(state, cellId, (key, claim) => put(kept, key, claim));
    for (const [key, claim] of this.#tentative.get(cellId) ?? []) if (!claims.has(key)) put(kept, key, claim);
    this.#kept.set(cellId, kept);
    this.#grew ||= hasMoreRoom(before?.cell, cellOf(state, kept));
  }
}

function put(kept: Kept, key: string, claim: Claim): void {
  const before = kept.claims.get(key);
  if (before !== undefined && areEqual(before, claim)) return;
  // Add before removing, because deleting and re-adding an entry makes a Map grow.
  kept.claims.set(key, claim);
  kept.tally.add(claim);
  if (before !== undefined) kept.tally.remove(before, kept.claims.values());
  kept.isOld = true;
}

function drop(kept: Kept, key: string): void {
  const { claims, tally } = kept;
  const claim = claims.get(key);
  if (claim === undefined) return;
  claims.delete(key);
  tally.remove(claim, claims.values());
  kept.isOld = true;
}

/** Compares two claims. The rare ones with host ports, devices or `notWith` are never considered equal. */
function areEqual(a: Claim, b: Claim): boolean {
  const { guid, memoryMb, diskMb, isStarting, isLeaving = false } = b;
  if (a.keeps !== undefined || b.keeps !== undefined || (a.isLeaving ?? false) !== isLeaving) return false;
  return a.guid === guid && a.memoryMb === memoryMb && a.diskMb === diskMb && a.isStarting === isStarting;
}

function cellOf(state: ClusterState, kept: Kept): AuctionCell {
  if (kept.isOld) kept.cell = auctionCell(state, kept.presence, kept.tally);
  kept.isOld = false;
  return kept.cell;
}

/** A cell's usage totals. If any of them drops, pending work may now fit. */
function totalsOf({ memoryMb, diskMb, containers, startingCount }: Tally): readonly number[] {
  return [memoryMb, diskMb, containers, startingCount];
}

const hasFewer = (after = noDevices, before = noDevices): boolean =>
  after !== before && [...before].some(([name, count]) => (after.get(name) ?? 0) < count);

function hasMoreRoom(before: AuctionCell | undefined, after: AuctionCell): boolean {
  if (after.unusable !== undefined) return false;
  if (before === undefined || before.unusable !== undefined) return true;
  const free = (cell: AuctionCell, name: keyof Resources): number => cell.capacity[name] - cell.used[name];
  const hasRoom = resourceNames.some((name) => free(after, name) > free(before, name));
  if (hasFewer(after.usedDevices, before.usedDevices)) return true;
  return hasRoom || after.startingCount < before.startingCount || nature(after) !== nature(before);
}

/**
 * Serializes the cell properties that placement rules check. They change when the agent or engine restarts with
 * different settings.
 */
function nature(cell: AuctionCell): string {
  const { os, arch, labels, requiredTags, optionalTags, volumeDrivers, runtimes, overheadMemoryMb } = cell;
  return JSON.stringify([
    os,
    arch,
    labels,
    requiredTags,
    optionalTags,
    volumeDrivers,
    runtimes,
    overheadMemoryMb,
    cell.isServer,
    cell.rootless,
    cell.allowed,
    cell.hasServiceAddresses,
    cell.runsSteps,
    cell.devices,
    cell.storage,
    cell.reserved,
  ]);
}
