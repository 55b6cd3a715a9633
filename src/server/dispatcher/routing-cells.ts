/**
 * Tracks the routing revision that each host has applied. The brain checks it before stopping an instance, so that no
 * host still routes to that instance. Cells that fall too far behind are not waited for.
 */

import type { RoutingMessage } from '../../api/networking/service-list.ts';
import type { Clock, Timer } from '../../base/clock.ts';
import type { Log } from '../../base/log.ts';
import { hostHas } from '../../model/host-features.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { Replica } from '../../store/replica.ts';
import type { LateCell } from '../context.ts';
import type { ServiceFeed } from '../networking/service-feed.ts';
import { newServerGraceMs } from './cell-contacts.ts';

export const lateAfterMs = 10_000;

interface Follower {
  /** The revision of the service list that the cell has applied. */
  revision: number;
  epoch: number;
  isConnected: boolean;
  /** When the cell fell behind, or last made progress while behind. */
  behindSince: Millis | undefined;
  isReported: boolean;
}

export interface RoutingCellsOptions {
  readonly replica: Replica;
  readonly feed: Pick<ServiceFeed, 'head' | 'follows' | 'silent'>;
  readonly clock: Clock;
  readonly log: Log;
}

export class RoutingCells {
  readonly #options: RoutingCellsOptions;
  readonly #startedAt: Millis;
  readonly #followers = new Map<CellId, Follower>();
  readonly #listeners = new Set<() => void>();
  #timer: Timer | undefined;
  #grace: Timer | undefined;

  constructor(options: RoutingCellsOptions) {
    this.#options = options;
    this.#startedAt = options.clock.monotonic();
  }

  /** Records that a cell has applied a service list. */
  heard(cellId: CellId, { revision, epoch = 0 }: RoutingMessage): void {
    const { clock, log } = this.#options;
    const before = this.#followers.get(cellId);
    const isNews = before?.revision !== revision || before.epoch !== epoch;
    const wasLate = before?.isReported === true;
    const cell: Follower = { revision, epoch, isConnected: true, behindSince: undefined, isReported: false };
    if (this.#isBehind(cell)) {
      cell.behindSince = isNews ? clock.monotonic() : (before.behindSince ?? clock.monotonic());
      cell.isReported = !isNews && wasLate;
    }
    this.#followers.set(cellId, cell);
    if (wasLate && !cell.isReported) log.info('cell.rules_follow', { cell: cellId, revision });
    this.#expect();
    this.#tell();
  }

  /** Marks a cell as disconnected. Its rules remain in effect. */
  ended(cellId: CellId): void {
    const cell = this.#followers.get(cellId);
    if (cell !== undefined) cell.isConnected = false;
    this.#forgetAbsent();
  }

  /** Call when the service list changes, or is found unchanged at a later store revision. */
  listed(): void {
    const now = this.#options.clock.monotonic();
    for (const cell of this.#followers.values()) {
      if (this.#isBehind(cell)) cell.behindSince ??= now;
    }
    this.#expect();
    this.#tell();
  }

  /** Call when cells join or leave. */
  presenceChanged(): void {
    this.#forgetAbsent();
    this.#tell();
  }

  /** See the brain's `RouteWatch`. */
  inForce(): number {
    const { replica, clock, feed } = this.#options;
    const graceMs = this.#startedAt + newServerGraceMs - clock.monotonic();
    let least = Number.POSITIVE_INFINITY;
    for (const [cellId, { value }] of replica.state.cells) {
      if (!hostHas(value, 'serviceNetworking') || feed.silent.has(cellId)) continue;
      const cell = this.#followers.get(cellId);
      if (cell === undefined && graceMs > 0) {
        this.#grace ??= clock.after(graceMs, () => this.#tell());
        return 0;
      }
      if (cell !== undefined && !this.#isLate(cell)) least = Math.min(least, this.#followedBy(cell));
    }
    return least;
  }

  onChange(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /**
   * Returns the present cells that have not applied this store revision. Unresponsive hosts are skipped, since they
   * accept no connections.
   */
  behind(revision: number): CellId[] {
    const { replica, feed } = this.#options;
    return [...this.#followers].flatMap(([cellId, cell]) => {
      const counts = hostHas(replica.state.cells.get(cellId)?.value, 'serviceNetworking');
      return counts && !feed.silent.has(cellId) && this.#followedBy(cell) < revision ? [cellId] : [];
    });
  }

  /** Returns the present cells that have been behind for 10 s without progress. */
  late(): LateCell[] {
    const now = this.#options.clock.monotonic();
    return [...this.#followers].flatMap(([cellId, cell]) => {
      if (!this.#isLate(cell) || !this.#options.replica.state.cells.has(cellId)) return [];
      return [{ cellId, revision: cell.revision, forMs: now - (cell.behindSince ?? now) }];
    });
  }

  close(): void {
    this.#timer?.cancel();
    this.#grace?.cancel();
    this.#listeners.clear();
  }

  #isBehind(cell: Follower): boolean {
    const { head } = this.#options.feed;
    return head !== undefined && (cell.epoch !== (head.epoch ?? 0) || cell.revision < head.revision);
  }

  #followedBy(cell: Follower): number {
    const { head, follows } = this.#options.feed;
    if (head === undefined) return cell.revision;
    // Revisions start over after a restore.
    if (cell.epoch !== (head.epoch ?? 0)) return 0;
    return this.#isBehind(cell) ? cell.revision : Math.max(cell.revision, follows);
  }

  #isLate({ behindSince }: Follower): boolean {
    return behindSince !== undefined && this.#options.clock.monotonic() - behindSince >= lateAfterMs;
  }

  /** Schedules a check for when the next cell would become late. */
  #expect(): void {
    const { clock } = this.#options;
    if (this.#timer !== undefined) return;
    const waiting = [...this.#followers.values()].filter((cell) => !cell.isReported);
    const since = Math.min(...waiting.map(({ behindSince = Number.POSITIVE_INFINITY }) => behindSince));
    if (since === Number.POSITIVE_INFINITY) return;
    this.#timer = clock.after(since + lateAfterMs - clock.monotonic(), () => {
      this.#timer = undefined;
      this.#report();
      this.#expect();
    });
  }

  #report(): void {
    const { log, replica, feed } = this.#options;
    for (const [cellId, cell] of this.#followers) {
      if (cell.isReported || !this.#isLate(cell)) continue;
      cell.isReported = true;
      if (!replica.state.cells.has(cellId)) continue;
      const { revision } = cell;
      log.warn('cell.rules_late', { cell: cellId, revision, newest: feed.head?.revision });
    }
    this.#tell();
  }

  #forgetAbsent(): void {
    const { cells } = this.#options.replica.state;
    for (const [cellId, { isConnected }] of this.#followers) {
      if (!isConnected && !cells.has(cellId)) this.#followers.delete(cellId);
    }
  }

  #tell(): void {
    for (const listener of this.#listeners) listener();
  }
}
