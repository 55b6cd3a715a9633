/**
 * Derives a host's rules from the service list and its own containers. Only elements that may have changed are
 * regenerated, which keeps updates cheap with thousands of services.
 */

import type { ListedCell, ListedService } from '../../api/networking/service-list.ts';
import { allAtOnce } from '../../base/core/steps.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { isIpv4 } from '../../model/ip.ts';
import type { PublishedPort } from '../../model/service.ts';
import { type Differences, ElementTable } from './elements.ts';
import type { KnownServices } from './list.ts';
import { changeSteps, fullSteps, nameElements } from './rules.ts';
import {
  containerCaller,
  containerElements,
  groupsOf,
  type HostContainer,
  type HostNetwork,
  type HostView,
  networkCaller,
  networkElements,
  publishedElements,
  publishedKey,
  serviceElements,
} from './service-elements.ts';

/** Unchanged services and cells must keep their object identity between calls. */
export interface HostFacts {
  readonly cellId: CellId;
  /** This host's address. */
  readonly address: string;
  readonly list: KnownServices;
  /** Hosts that do not respond to this one. Those reported by other hosts are marked in `list`. */
  readonly silent: ReadonlySet<CellId>;
  readonly containers: readonly HostContainer[];
  readonly networks: readonly HostNetwork[];
  /** The published ports (`tcp . 8080`) available on this host. The others are in use by local programs. */
  readonly ports: ReadonlySet<string>;
}

interface Published {
  readonly port: PublishedPort;
  readonly service: ListedService;
}

/** Changes outside a service that can affect its elements. */
interface Touched {
  readonly cells: ReadonlySet<CellId>;
  readonly instances: ReadonlySet<string>;
  readonly applications: ReadonlySet<string>;
}

/** Keeps each step to a few milliseconds. */
const servicesPerStep = 200;

export class HostRules {
  readonly #table = new ElementTable();
  readonly #pickers = new Set<string>();
  #range = '';
  #services = new Map<ProcessGuid, ListedService>();
  #published = new Map<string, Published>();
  #cells: ReadonlyMap<CellId, ListedCell> = new Map();
  #silent: ReadonlySet<CellId> = new Set();
  #containers: ReadonlyMap<string, HostContainer> = new Map();
  #networks: readonly HostNetwork[] = [];
  #callers: ReadonlyMap<string, readonly string[]> = new Map();

  /** Applies the current state and returns the differences since the last call. */
  *updateSteps(facts: HostFacts): Generator<void, Differences> {
    const { list } = facts;
    const containers = new Map(facts.containers.map((one) => [one.instanceGuid, one]));
    const callers = callersOf(facts);
    const touched: Touched = {
      cells: this.#touchedCells(facts),
      instances: differing(this.#containers, containers, isEqual),
      applications: differing(this.#callers, callers, isSameList),
    };
    const view: HostView = { ...facts, cells: list.cells, containers, callers };
    if (list.range !== this.#range) this.#table.put('names', nameElements(list.range));
    if (list.cells !== this.#cells) this.#table.put('cells', cellElements(list.cells));
    this.#putNetworks(facts.networks);
    for (const guid of touched.instances) {
      const container = containers.get(guid);
      const subnet = facts.networks.find(({ bridge }) => bridge === container?.bridge)?.subnet;
      this.#table.put(
        `container ${guid}`,
        container ? containerElements(container, facts.address, subnet) : new Map(),
      );
    }
    const changed = yield* this.#putServices(view, list.services, touched);
    this.#putPublished(view, facts, changed);
    this.#range = list.range;
    this.#cells = list.cells;
    this.#silent = facts.silent;
    this.#containers = containers;
    this.#callers = callers;
    return this.#table.takeDifferences();
  }

  /** Renders differences as an nft transaction. Assumes that all earlier changes were applied. */
  change(differences: Differences): string {
    return allAtOnce(changeSteps(differences, this.#pickers));
  }

  /** Renders the full ruleset. */
  textSteps(hasMesh = false): Generator<void, string> {
    return fullSteps(this.#range, this.#table.all(), this.#pickers, hasMesh);
  }

  #touchedCells({ list, silent }: HostFacts): ReadonlySet<CellId> {
    const fell = [...silent].filter((cell) => !this.#silent.has(cell));
    const back = [...this.#silent].filter((cell) => !silent.has(cell));
    const listed = list.cells === this.#cells ? [] : differing(this.#cells, list.cells);
    return new Set([...fell, ...back, ...listed]);
  }

  #putNetworks(networks: readonly HostNetwork[]): void {
    if (networks === this.#networks) return;
    for (const { bridge } of this.#networks) this.#table.put(`network ${bridge}`, new Map());
    for (const network of networks) this.#table.put(`network ${network.bridge}`, networkElements(network));
    this.#networks = networks;
  }

  /** Returns the services whose elements may differ. */
  *#putServices(
    view: HostView,
    services: ReadonlyMap<ProcessGuid, ListedService>,
    touched: Touched,
  ): Generator<void, ReadonlySet<ProcessGuid>> {
    const changed = new Set<ProcessGuid>();
    for (const guid of this.#services.keys()) {
      if (services.has(guid)) continue;
      changed.add(guid);
      this.#services.delete(guid);
      this.#table.put(`service ${guid}`, new Map());
    }
    const nothingElse = touched.cells.size + touched.instances.size + touched.applications.size === 0;
    for (const [guid, service] of services) {
      const isSame = this.#services.get(guid) === service;
      if (isSame && (nothingElse || !concerns(touched, service))) continue;
      changed.add(guid);
      if (changed.size % servicesPerStep === 0) yield;
      this.#services.set(guid, service);
      this.#table.put(`service ${guid}`, serviceElements(service, view));
    }
    return changed;
  }

  #putPublished(view: HostView, { ports }: HostFacts, changed: ReadonlySet<ProcessGuid>): void {
    const published = new Map<string, Published>();
    for (const service of this.#services.values()) {
      for (const port of service.publish ?? []) {
        const key = publishedKey(port);
        const other = published.get(key);
        // The servers reject duplicate ports. If two services share one anyway, every host picks the same service.
        if (port.hostOnly === true || !ports.has(key) || (other && other.service.guid < service.guid))
          continue;
        published.set(key, { port, service });
      }
    }
    for (const key of this.#published.keys()) {
      if (!published.has(key)) this.#table.put(`port ${key}`, new Map());
    }
    for (const [key, { port, service }] of published) {
      const isSame = this.#published.get(key)?.service === service && !changed.has(service.guid);
      if (!isSame) this.#table.put(`port ${key}`, publishedElements(port, service, view));
    }
    this.#published = published;
  }
}

function concerns({ cells, instances, applications }: Touched, service: ListedService): boolean {
  if (applications.size > 0 && groupsOf(service).some((group) => applications.has(group))) return true;
  return service.instances.some((one) => cells.has(one.cell) || instances.has(one.instanceGuid));
}

const cellElements = (cells: ReadonlyMap<CellId, ListedCell>): ReadonlyMap<string, string> =>
  new Map(
    [...cells.values()]
      .filter(({ address }) => isIpv4(address))
      .map(({ address }) => [`cells ${address}`, '']),
  );

/** Maps each application to the local networks and containers that may connect to its services. */
function callersOf({ networks, containers }: HostFacts): ReadonlyMap<string, readonly string[]> {
  const callers = new Map<string, string[]>();
  const add = (application: string, caller: string): void => {
    const list = callers.get(application);
    if (list === undefined) callers.set(application, [caller]);
    else if (!list.includes(caller)) list.push(caller);
  };
  for (const { application, bridge } of networks) add(application, networkCaller(bridge));
  for (const { bridge, address, mayReach } of containers) {
    if (bridge === undefined || !isIpv4(address)) continue;
    for (const application of mayReach ?? []) add(application, containerCaller(bridge, address));
  }
  return callers;
}

/** The keys whose values are not the same in both. */
function differing<K, V>(
  before: ReadonlyMap<K, V>,
  after: ReadonlyMap<K, V>,
  isSame: (a: V, b: V) => boolean = (a, b) => a === b,
): ReadonlySet<K> {
  const keys = new Set<K>();
  for (const key of before.keys()) if (!after.has(key)) keys.add(key);
  for (const [key, value] of after) {
    const old = before.get(key);
    if (old === undefined || !isSame(old, value)) keys.add(key);
  }
  return keys;
}

/** Compares by value, because container objects are rebuilt for each update. */
const isEqual = (a: HostContainer, b: HostContainer): boolean => JSON.stringify(a) === JSON.stringify(b);

const isSameList = (a: readonly string[], b: readonly string[]): boolean =>
  a.length === b.length && a.every((one, at) => one === b[at]);
