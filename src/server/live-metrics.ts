/**
 * Current resource usage of every container and host, as reported by the cells. Reports are stored as is and processed
 * only on demand. Cells report to all servers, so each has its own copy.
 */

import type { MeasureOrder } from '../api/cells/cell-protocol.ts';
import type { NamedMetrics } from '../api/cells/metrics-message.ts';
import { type ContainerMetrics, type HostMetrics, sumOf } from '../api/cells/usage-shapes.ts';
import type { Clock } from '../base/clock.ts';
import { appendTo } from '../base/core/collections.ts';
import type { CellId, Millis, ProcessGuid } from '../model/ids.ts';
import { recordsOf } from '../store/core/lookups.ts';
import type { ClusterState } from '../store/core/state.ts';
import type { ActualSlots } from '../store/core/versioned.ts';
import { memoryWarnPercent } from '../wording/workloads/row-health.ts';

/** Cells report every 15 s. Metrics expire after three missed reports. */
const validMs = 45_000;
/** How long a request for faster sampling lasts. Views renew it before it expires. */
const closeLookMs = 10_000;
/** Maximum number of cells sampling faster at once, since each then reports every 2 s. */
const closeCellsMax = 200;
/** Maximum number of containers sampled faster for one view. */
const closeContainersMax = 500;
/** LRPs with more instances than this are aggregated per cell. */
const addedUpMax = 100;

interface Report {
  readonly at: Millis;
  readonly message: NamedMetrics;
  host: HostMetrics | undefined;
  /** Each container's index in the message. Computed lazily. */
  places: ReadonlyMap<string, number> | undefined;
  /** Containers near their memory limit. Computed lazily. */
  nearlyFull?: readonly string[];
  /** Samples received since this report. */
  newer?: Map<string, ContainerMetrics>;
  /** Sends a measure request over the connection that delivered this report. */
  readonly order: (order: MeasureOrder) => void;
}

/** Total usage of an LRP's instances on one cell, with the time of the report. */
type Part = ContainerMetrics & { readonly at: Millis };

/** A container, or a host if `instanceGuid` is absent. */
export interface Measurable {
  readonly cellId: CellId;
  readonly instanceGuid?: string | undefined;
}

/** What a list can be sorted or filtered by. `health` changes only near the memory limit. */
export type MetricsSubject = 'cpu' | 'memory' | 'any' | 'health';
/** The containers whose rounded metrics have changed. */
export type Changes = (kind: MetricsSubject) => readonly string[];
type OnChange = (cellId: CellId, changes: Changes) => void;

export class LiveMetrics {
  readonly #clock: Pick<Clock, 'monotonic'>;
  readonly #reports = new Map<CellId, Report>();
  /** When each cell's faster sampling ends. */
  readonly #close = new Map<CellId, Millis>();

  /** Per-cell totals for large LRPs being viewed. Each report updates its own cell's totals, which keeps reads fast. */
  readonly #parts = new Map<ProcessGuid, Map<CellId, Part>>();
  /** When a large LRP was last viewed, and the state that locates its instances. */
  #looked: { readonly at: Millis; readonly state: ClusterState } | undefined;

  /** A single listener is enough, because a server sorts its lists in one place. */
  #onChange: OnChange | undefined;

  constructor(clock: Pick<Clock, 'monotonic'>) {
    this.#clock = clock;
  }

  /** Sets the listener called before each report is stored. Pass undefined to remove it. */
  follow(onChange: OnChange | undefined): void {
    this.#onChange = onChange;
  }

  /** No cell has ever reported. */
  get isEmpty(): boolean {
    return this.#reports.size === 0;
  }

  /** @param order asks the cell to sample certain containers more often */
  take(cellId: CellId, message: NamedMetrics, order: (order: MeasureOrder) => void): void {
    const at = this.#clock.monotonic();
    const before = this.#reports.get(cellId);
    this.#onChange?.(cellId, changesSince(before, message));
    if (message.isAll) {
      if (before === undefined) this.#forgetOld(at);
      const isSame = before !== undefined && before.message.of === message.of;
      const places = isSame ? before.places : undefined;
      const host = message.host ?? before?.host;
      this.#reports.set(cellId, { at, message, host, places, order });
      this.#addUpCell(cellId, at);
      return;
    }
    if (before === undefined) return;
    before.host = message.host ?? before.host;
    before.newer ??= new Map();
    for (const [place, guid] of message.of.entries()) before.newer.set(guid, metricsAt(message, place));
  }

  /** Returns undefined if the container has no current metrics. */
  of(cellId: CellId | undefined, instanceGuid: string | undefined): ContainerMetrics | undefined {
    const report = cellId === undefined ? undefined : this.#valid(cellId);
    if (report === undefined || instanceGuid === undefined) return undefined;
    const newer = report.newer?.get(instanceGuid);
    if (newer !== undefined) return newer;
    report.places ??= new Map(report.message.of.map((guid, place) => [guid, place]));
    const place = report.places.get(instanceGuid);
    return place === undefined ? undefined : metricsAt(report.message, place);
  }

  ofHost(cellId: CellId): HostMetrics | undefined {
    return this.#valid(cellId)?.host;
  }

  /** Yields the containers that are close to their memory limit. */
  *nearlyFull(): Generator<{ readonly cellId: CellId; readonly instanceGuid: string }> {
    for (const cellId of this.#reports.keys()) {
      const report = this.#valid(cellId);
      if (report === undefined) continue;
      const { of, memoryPercent } = report.message;
      report.nearlyFull ??= of.filter(
        (_guid, place) => (memoryPercent[place] ?? 0) >= memoryWarnPercent * 10,
      );
      for (const instanceGuid of report.nearlyFull) yield { cellId, instanceGuid };
    }
  }

  /** Sums the usage of an LRP's containers. The limit percentage is the highest among them. */
  ofLrp(state: ClusterState, guid: ProcessGuid): ContainerMetrics | undefined {
    const held = state.actual.get(guid);
    if (held === undefined || this.isEmpty) return undefined;
    if (held.size <= addedUpMax) return sumOf(this.#containersOf(held.values()));
    const now = this.#clock.monotonic();
    this.#looked = { at: now, state };
    const parts = this.#parts.get(guid) ?? this.#partsOf(held);
    this.#parts.set(guid, parts);
    return sumOf([...parts.values()].filter(({ at }) => now - at <= validMs));
  }

  /** Requests sampling every 2 s for a while. Skips cells that send no metrics. */
  lookCloser(seen: Iterable<Measurable>): void {
    const orders = new Map<CellId, { readonly of: string[]; host: boolean }>();
    let left = closeContainersMax;
    for (const { cellId, instanceGuid } of seen) {
      if (left-- === 0) break;
      const order = orders.get(cellId) ?? { of: [], host: false };
      if (instanceGuid === undefined) order.host = true;
      else order.of.push(instanceGuid);
      orders.set(cellId, order);
    }
    const now = this.#clock.monotonic();
    for (const [cellId, until] of this.#close) if (until < now) this.#close.delete(cellId);
    for (const [cellId, order] of orders) {
      const report = this.#valid(cellId);
      if (report === undefined || (this.#close.size >= closeCellsMax && !this.#close.has(cellId))) continue;
      this.#close.set(cellId, now + closeLookMs);
      report.order({ ...order, forMs: closeLookMs });
    }
  }

  #valid(cellId: CellId): Report | undefined {
    const report = this.#reports.get(cellId);
    return report !== undefined && this.#clock.monotonic() - report.at <= validMs ? report : undefined;
  }

  *#containersOf(all: Iterable<ActualSlots>): Generator<ContainerMetrics | undefined> {
    for (const slots of all)
      for (const { cellId, instanceGuid } of recordsOf(slots)) yield this.of(cellId, instanceGuid);
  }

  #partsOf(held: ReadonlyMap<number, ActualSlots>): Map<CellId, Part> {
    const byCell = new Map<CellId, ContainerMetrics[]>();
    for (const slots of held.values()) {
      for (const { cellId, instanceGuid } of recordsOf(slots)) {
        const metrics = this.of(cellId, instanceGuid);
        if (cellId !== undefined && metrics !== undefined) appendTo(byCell, cellId, metrics);
      }
    }
    const parts = new Map<CellId, Part>();
    for (const [cellId, all] of byCell) this.#putPart(parts, cellId, all);
    return parts;
  }

  /** Updates a cell's totals after a report. A no-op unless a large LRP was viewed recently. */
  #addUpCell(cellId: CellId, now: Millis): void {
    if (this.#looked === undefined) return;
    const { at, state } = this.#looked;
    if (now - at > validMs) {
      this.#looked = undefined;
      this.#parts.clear();
      return;
    }
    const byLrp = new Map<ProcessGuid, ContainerMetrics[]>();
    for (const { guid, record } of state.claimsByCell.get(cellId)?.values() ?? []) {
      const metrics = this.#parts.has(guid) ? this.of(cellId, record.value.instanceGuid) : undefined;
      if (metrics !== undefined) appendTo(byLrp, guid, metrics);
    }
    for (const [guid, parts] of this.#parts) this.#putPart(parts, cellId, byLrp.get(guid) ?? []);
  }

  #putPart(parts: Map<CellId, Part>, cellId: CellId, all: readonly ContainerMetrics[]): void {
    const metrics = sumOf(all);
    const at = this.#reports.get(cellId)?.at;
    if (metrics === undefined || at === undefined) parts.delete(cellId);
    else parts.set(cellId, { ...metrics, at });
  }

  /** Drops expired reports. Runs when a new cell reports, so departed cells do not accumulate. */
  #forgetOld(now: Millis): void {
    for (const [cellId, { at }] of this.#reports) if (now - at > validMs) this.#reports.delete(cellId);
  }
}

/** Containers sampled between full reports are treated as changed. */
function changesSince(before: Report | undefined, message: NamedMetrics): Changes {
  if (before === undefined || !message.isAll || before.message.of !== message.of) return () => message.of;
  const { message: old, newer } = before;
  const differs = (column: 'cpu' | 'memoryMb' | 'memoryPercent', place: number): boolean =>
    Math.round((old[column][place] ?? 0) / 10) !== Math.round((message[column][place] ?? 0) / 10);
  const isFull = ({ memoryPercent }: NamedMetrics, place: number): boolean =>
    (memoryPercent[place] ?? 0) >= 10 * memoryWarnPercent;
  const tests: Readonly<Record<MetricsSubject, (place: number) => boolean>> = {
    cpu: (place) => differs('cpu', place),
    memory: (place) => differs('memoryMb', place) || differs('memoryPercent', place),
    any: (place) => tests.cpu(place) || tests.memory(place),
    health: (place) => isFull(old, place) || isFull(message, place),
  };
  return (kind) => message.of.filter((guid, place) => tests[kind](place) || newer?.has(guid) === true);
}

/** Builds a row's optional `usage` field. */
export const usageField = <T>(usage: T | undefined): { readonly usage?: T } =>
  usage === undefined ? {} : { usage };

function metricsAt({ cpu, memoryMb, memoryPercent }: NamedMetrics, place: number): ContainerMetrics {
  return {
    cpuPercent: fromTenths(cpu[place]),
    memoryMb: fromTenths(memoryMb[place]),
    memoryLimitPercent: fromTenths(memoryPercent[place]),
  };
}

const fromTenths = (value = -1): number | null => (value < 0 ? null : value / 10);
