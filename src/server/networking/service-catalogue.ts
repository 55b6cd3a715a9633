/**
 * The service list as cells see it. Updated incrementally, because an LRP may have thousands of instances and a cluster
 * thousands of LRPs.
 */

import { silentCells } from '../../api/networking/neighbours.ts';
import type {
  ChangedInstances,
  ListedCell,
  ListedInstance,
  ListedService,
} from '../../api/networking/service-list.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Service } from '../../model/service.ts';
import { actualKey, desiredKey, serviceKey } from '../../store/core/keys.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { portAliasesOf } from './core/client-ports.ts';
import type { ListDifference } from './core/list-parts.ts';
import { listedHead, listedInstance, type ServiceHead } from './core/listed-service.ts';

/** Sized so that a step takes about a millisecond. */
const indexesPerStep = 100;
const slots = ['ordinary', 'suspect', 'evacuating'] as const;

interface Entry {
  head: ServiceHead;
  /** Keyed by index. An index may have both an old and a new instance. */
  readonly instances: Map<number, readonly ListedInstance[]>;
}

interface Host {
  readonly address: string;
  /** How many instances are listed there. */
  readonly count: number;
}

type ServiceDifference = Pick<ListDifference, 'services' | 'changes' | 'gone'>;

export class ServiceCatalogue {
  /** The cells that the list marks as unresponsive. */
  silent: ReadonlySet<CellId> = new Set();
  readonly #entries = new Map<ProcessGuid, Entry>();
  readonly #hosts = new Map<CellId, Host>();
  #cells: ReadonlyMap<CellId, ListedCell> = new Map();

  has(guid: ProcessGuid): boolean {
    return this.#entries.has(guid);
  }

  get guids(): Iterable<ProcessGuid> {
    return this.#entries.keys();
  }

  get cells(): ReadonlyMap<CellId, ListedCell> {
    return this.#cells;
  }

  /** Returns all services, yielding periodically. */
  *services(): Generator<void, ListedService[]> {
    const all: ListedService[] = [];
    let size = 0;
    for (const entry of this.#entries.values()) {
      all.push(serviceOf(entry));
      size += 1 + entry.instances.size;
      if (size < indexesPerStep) continue;
      size = 0;
      yield;
    }
    return all;
  }

  /**
   * Rebuilds the touched services, yielding periodically. Anything that changes between steps must be touched again.
   *
   * @param touched each LRP's changed indexes, where -1 means the LRP and all its instances
   */
  *update(
    state: ClusterState,
    touched: ReadonlyMap<ProcessGuid, ReadonlySet<number>>,
  ): Generator<void, ServiceDifference> {
    const difference = {
      services: [] as ListedService[],
      changes: [] as ChangedInstances[],
      gone: [] as ProcessGuid[],
    };
    let size = 0;
    for (const [guid, indexes] of touched) {
      const [service, lrp] = [state.services.get(guid)?.value, state.desired.get(guid)?.value];
      const before = this.#entries.get(guid);
      if (service === undefined || lrp === undefined) {
        if (before === undefined || isUnreadable(state, guid)) continue;
        yield* this.#updateInstances(state, guid, before, before.instances.keys(), undefined);
        this.#entries.delete(guid);
        difference.gone.push(guid);
        continue;
      }
      const head = listedHead(lrp, service);
      const isNew = before === undefined || JSON.stringify(head) !== JSON.stringify(before.head);
      const entry = before ?? { head, instances: new Map() };
      entry.head = head;
      this.#entries.set(guid, entry);
      const all = isNew || indexes.has(-1);
      const places = all ? [...entry.instances.keys(), ...(state.actual.get(guid)?.keys() ?? [])] : indexes;
      const change = yield* this.#updateInstances(state, guid, entry, places, service);
      if (isNew) difference.services.push(serviceOf(entry));
      else if (change.instances.length + change.gone.length > 0) difference.changes.push(change);
      size += 1 + (all ? entry.instances.size : indexes.size);
      if (size < indexesPerStep) continue;
      size = 0;
      yield;
    }
    return difference;
  }

  /** @param service undefined if the service was deleted, which removes all its instances */
  *#updateInstances(
    state: ClusterState,
    guid: ProcessGuid,
    { instances: listed }: Entry,
    places: Iterable<number>,
    service: Service | undefined,
  ): Generator<void, ChangedInstances> {
    const change = { guid, instances: [] as ListedInstance[], gone: [] as string[] };
    let size = 0;
    for (const index of new Set(places)) {
      size += 1;
      if (size % indexesPerStep === 0) yield;
      const before = listed.get(index) ?? [];
      if (service !== undefined && isUnreadable(state, guid, index)) continue;
      const after = service === undefined ? [] : this.#instancesAt(state, service, index);
      // Increment first, because a host is dropped when its count reaches zero.
      for (const one of after) this.#count(one, 1);
      for (const one of before) this.#count(one, -1);
      change.instances.push(...after.filter((one) => !isSame(one, sameIn(before, one))));
      change.gone.push(
        ...before.flatMap((one) => (sameIn(after, one) === undefined ? one.instanceGuid : [])),
      );
      if (after.length === 0) listed.delete(index);
      else listed.set(index, after);
    }
    return change;
  }

  #instancesAt(state: ClusterState, service: Service, index: number): ListedInstance[] {
    const records = state.actual.get(service.guid)?.get(index);
    return slots.flatMap((slot) => {
      const record = records?.[slot];
      const instance = record && listedInstance(record.value, service, portAliasesOf(state, service.guid));
      if (instance === undefined) return [];
      const address = record?.value.netInfo?.address ?? '';
      const count = this.#hosts.get(instance.cell)?.count ?? 0;
      this.#hosts.set(instance.cell, { address, count });
      return [instance];
    });
  }

  #count({ cell }: ListedInstance, by: number): void {
    const host = this.#hosts.get(cell);
    if (host === undefined) return;
    const count = host.count + by;
    if (count === 0) this.#hosts.delete(cell);
    else this.#hosts.set(cell, { ...host, count });
  }

  /**
   * Returns the changes to the cell list since the last call.
   *
   * @param said the unreachable neighbours that each cell reports
   */
  updateCells(
    state: ClusterState,
    said: ReadonlyMap<CellId, ReadonlySet<CellId>>,
  ): Pick<ListDifference, 'cells' | 'goneCells'> {
    const listed: ListedCell[] = [...state.cells].map(([cell, { value }]) => ({
      cell,
      address: value.address,
    }));
    for (const [cell, { address }] of this.#hosts) {
      if (!state.cells.has(cell)) listed.push({ cell, address, lost: true });
    }
    const before = this.#cells;
    // Keep these listed: hosts accept connections only from listed hosts, and one whose agent is down still forwards
    // traffic.
    const idle = [...before.values()].filter(
      ({ cell }) => !state.cells.has(cell) && !this.#hosts.has(cell) && isExpectedBack(state, cell),
    );
    const silent = silentCells(
      [...listed, ...idle].map(({ cell }) => cell),
      said,
    );
    for (const { cell, address } of idle) if (!silent.has(cell)) listed.push({ cell, address, lost: true });
    const marked = listed.map((one) => (silent.has(one.cell) ? { ...one, silent: true } : one));
    const after = new Map(marked.map((one) => [one.cell, one]));
    this.#cells = after;
    this.silent = silent;
    return {
      cells: marked.filter((one) => !isSameCell(one, before.get(one.cell))),
      goneCells: [...before.keys()].filter((cell) => !after.has(cell)),
    };
  }
}

/** True unless the cell was forgotten or drained, or its certificate was revoked. */
const isExpectedBack = ({ roster, cellSpecs, revoked }: ClusterState, cell: CellId): boolean =>
  Object.hasOwn(roster?.value.cells ?? {}, cell) &&
  cellSpecs.get(cell)?.value.drain === undefined &&
  ![...revoked.values()].some(({ value }) => value.name === cell);

const sameIn = (some: readonly ListedInstance[], one: ListedInstance): ListedInstance | undefined =>
  some.find(({ instanceGuid }) => instanceGuid === one.instanceGuid);

const isSame = (a: ListedInstance, b: ListedInstance | undefined): boolean =>
  b !== undefined && JSON.stringify(a) === JSON.stringify(b);

const isSameCell = (a: ListedCell, b: ListedCell | undefined): boolean =>
  a.address === b?.address && a.silent === b.silent && a.lost === b.lost;

/** An unreadable record must not be treated as deleted. */
function isUnreadable({ corrupt }: ClusterState, guid: ProcessGuid, index?: number): boolean {
  if (corrupt.size === 0) return false;
  const keys =
    index === undefined
      ? [serviceKey(guid), desiredKey(guid)]
      : slots.map((slot) => actualKey(guid, index, slot));
  return keys.some((key) => corrupt.has(key));
}

function serviceOf({ head, instances }: Entry): ListedService {
  const indexes = [...instances].sort(([a], [b]) => a - b);
  return { ...head, instances: indexes.flatMap(([, some]) => some) };
}
