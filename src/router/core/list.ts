/**
 * Builds this host's service list from all servers' messages. Each server sends a full list once, then deltas. The
 * newest store revision wins, and an older one never replaces it unless the store was restored.
 */
import type {
  ChangedInstances,
  ListedCell,
  ListedService,
  ServicesMessage,
} from '../../api/networking/service-list.ts';
import { setOrDelete } from '../../base/core/collections.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';

/**
 * The maps change with each message, but their values are immutable: an unchanged service or cell keeps its object
 * identity.
 */
export interface KnownServices {
  /** When the store was last restored, or 0 if never. */
  readonly epoch: number;
  /** The store revision that this list reflects. */
  readonly revision: number;
  /** The addresses of services and containers, such as 198.19.0.0/16. */
  readonly range: string;
  /** Includes lost cells while their instances may still be running. */
  readonly cells: ReadonlyMap<CellId, ListedCell>;
  readonly services: ReadonlyMap<ProcessGuid, ListedService>;
}

/** The differences from the previous list. Empty if only the revision advanced. */
export interface ListChange {
  /** New, changed and removed services. */
  readonly services: ReadonlySet<ProcessGuid>;
  /** True if a cell was added or removed, or its address or reachability changed. */
  readonly cells: boolean;
  readonly range: boolean;
}

interface View extends KnownServices {
  /** The cells that this server reports as unresponsive. */
  readonly silent: readonly CellId[];
  readonly services: Map<ProcessGuid, ListedService>;
}

/** The state received from one server. */
interface Told {
  /** Undefined until the full list has been received. */
  view: View | undefined;
  /** A full list that is still being received. */
  draft: View | undefined;
  /** The parts of a delta that is still being received. */
  parts: ServicesMessage[];
  /** The services that differ from the current list. */
  readonly differs: Set<ProcessGuid>;
}

export class ServiceLists {
  readonly #told = new Map<string, Told>();
  /** The list in effect. Undefined until a complete one is available. */
  #current: View | undefined;
  /**
   * True while using a previous agent's saved list. Any server's list replaces it, since the cluster may have changed.
   */
  #isOld: boolean;

  /** @param kept the list saved by a previous agent */
  constructor(kept?: KnownServices) {
    this.#current = kept && { ...kept, silent: [], services: new Map(kept.services) };
    this.#isOld = kept !== undefined;
  }

  get current(): KnownServices | undefined {
    return this.#current;
  }

  /** Applies one message. Returns undefined if the current list is unchanged. */
  take(server: string, message: ServicesMessage): ListChange | undefined {
    const told = this.#told.get(server) ?? {
      view: undefined,
      draft: undefined,
      parts: [],
      differs: new Set(),
    };
    this.#told.set(server, told);
    if (message.full) Object.assign(told, { draft: emptyView(), parts: [] });
    const touched = new Set<ProcessGuid>();
    if (told.draft === undefined) told.parts.push(message);
    // Compare each part on arrival, because comparing a long list all at once would take too long.
    else told.draft = folded(told.draft, this.#withOurs(message), touched);
    if (!message.last) return undefined;
    const { draft, parts } = told;
    told.parts = [];
    told.draft = undefined;
    const view = draft ?? parts.reduce((all, part) => all && folded(all, part, touched), told.view);
    if (view === undefined) return undefined;
    if (draft !== undefined) {
      for (const known of [told.view, this.#current, draft]) {
        for (const guid of known?.services.keys() ?? []) touched.add(guid);
      }
    }
    told.view = view;
    this.#compare(told, touched);
    return this.#choose(view, told.differs);
  }

  /**
   * Handles a lost server connection. Keeps the current list, but drops that server's reports of unresponsive cells.
   */
  lost(server: string): ListChange | undefined {
    const before = this.#current;
    if (!this.#told.delete(server) || before === undefined) return undefined;
    const cells = this.#cells(before.cells);
    this.#current = { ...before, cells };
    return cells === before.cells ? undefined : { services: new Set(), cells: true, range: false };
  }

  /** Returns the message with unchanged services replaced by the existing objects. */
  #withOurs(message: ServicesMessage): ServicesMessage {
    const services = message.services.map((theirs) => {
      const ours = this.#current?.services.get(theirs.guid);
      return ours !== undefined && isEqual(ours, theirs) ? ours : theirs;
    });
    return { ...message, services };
  }

  /** Records which of these services differ from the current list, and reuses the objects of equal ones. */
  #compare({ view, differs }: Told, guids: Iterable<ProcessGuid>): void {
    if (view === undefined) return;
    for (const guid of guids) {
      const ours = this.#current?.services.get(guid);
      if (!isEqual(ours, view.services.get(guid))) differs.add(guid);
      else {
        differs.delete(guid);
        if (ours !== undefined) view.services.set(guid, ours);
      }
    }
  }

  #choose(view: View, differs: ReadonlySet<ProcessGuid>): ListChange | undefined {
    const before = this.#current;
    if (before !== undefined && !this.#isOld && isOlder(view, before)) {
      const cells = this.#cells(before.cells);
      this.#current = { ...before, cells };
      return cells === before.cells ? undefined : { services: new Set(), cells: true, range: false };
    }
    const changed = new Set(differs);
    const services = before?.services ?? new Map<ProcessGuid, ListedService>();
    for (const guid of changed) setOrDelete(services, guid, view.services.get(guid));
    this.#isOld = false;
    this.#current = { ...view, services, cells: this.#cells(view.cells) };
    for (const told of this.#told.values()) this.#compare(told, changed);
    const isSame = before?.cells === this.#current.cells;
    return { services: changed, cells: !isSame, range: before?.range !== view.range };
  }

  /**
   * Marks a cell as silent while any server reports it. That state is not in the store, so it has no revision. Returns
   * the current map if nothing changed.
   */
  #cells(listed: ReadonlyMap<CellId, ListedCell>): ReadonlyMap<CellId, ListedCell> {
    const views = [...this.#told.values()].flatMap(({ view }) => view ?? []);
    if (views.length === 0) return listed;
    const silent = new Set(views.flatMap((view) => view.silent));
    const before = this.#current?.cells;
    const cells = new Map<CellId, ListedCell>();
    let isSame = before?.size === listed.size;
    for (const [cellId, cell] of listed) {
      const next =
        (cell.silent === true) === silent.has(cellId) ? cell : withSilence(cell, silent.has(cellId));
      const ours = before?.get(cellId);
      const stays = ours !== undefined && isEqual(ours, next);
      isSame &&= stays;
      cells.set(cellId, stays ? ours : next);
    }
    return isSame && before !== undefined ? before : cells;
  }
}

const emptyView = (): View => ({
  epoch: 0,
  revision: 0,
  range: '',
  cells: new Map(),
  silent: [],
  services: new Map(),
});

function withSilence({ silent: _old, ...cell }: ListedCell, isSilent: boolean): ListedCell {
  return isSilent ? { ...cell, silent: true } : cell;
}

function isOlder(view: KnownServices, than: KnownServices): boolean {
  return view.epoch === than.epoch ? view.revision < than.revision : view.epoch < than.epoch;
}

/** @param touched receives the services that the message names */
function folded(before: View, message: ServicesMessage, touched: Set<ProcessGuid>): View {
  const { services, ...view } = before;
  for (const guid of message.gone) {
    touched.add(guid);
    services.delete(guid);
  }
  for (const service of message.services) {
    touched.add(service.guid);
    services.set(service.guid, service);
  }
  for (const change of message.changes ?? []) {
    touched.add(change.guid);
    const service = services.get(change.guid);
    if (service !== undefined) services.set(change.guid, withInstances(service, change));
  }
  const { epoch = 0, revision, range } = message;
  return { ...view, ...foldedCells(view, message), epoch, revision, range, services };
}

function foldedCells(
  { cells: before }: Pick<View, 'cells'>,
  { cells = [], goneCells = [] }: ServicesMessage,
): Pick<View, 'cells' | 'silent'> | undefined {
  if (cells.length === 0 && goneCells.length === 0) return undefined;
  const next = new Map(before);
  for (const cellId of goneCells) next.delete(cellId);
  for (const cell of cells) next.set(cell.cell, cell);
  const silent = [...next.values()].filter((cell) => cell.silent === true);
  return { cells: next, silent: silent.map(({ cell }) => cell) };
}

function withInstances(service: ListedService, { instances, gone }: ChangedInstances): ListedService {
  const old = new Set([...gone, ...instances.map(({ instanceGuid }) => instanceGuid)]);
  const others = service.instances.filter(({ instanceGuid }) => !old.has(instanceGuid));
  const all = [...others, ...instances].sort(byIndex);
  return { ...service, instances: all };
}

/** Sorts by index, then by guid, since an index can have both an old and a new instance. */
const byIndex = (a: ListedService['instances'][number], b: ListedService['instances'][number]): number =>
  a.index - b.index || (a.instanceGuid < b.instanceGuid ? -1 : 1);

/** Deep equality for JSON values. Optimized, because it runs on every service from every server. */
function isEqual(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  let more = 0;
  for (const name in a) {
    if (!isEqual((a as Values)[name], (b as Values)[name])) return false;
    more += 1;
  }
  for (const _ in b) more -= 1;
  return more === 0;
}

type Values = Readonly<Record<string, unknown>>;
