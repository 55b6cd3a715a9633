/**
 * Joins the parts that give services names and addresses on this host. The list of services, the containers of the cell
 * and the silent neighbours become rules of the kernel. Then the servers hear which revision is in force.
 */

import type { ConnectionsAnswer } from '../api/services/connection-shapes.ts';
import type { ListenersAnswer, WantedPort } from '../api/services/listener-shapes.ts';
import type { Routing, ServicesMessage } from '../api/services/service-list.ts';
import type { ArrivedTry } from '../api/status/port-tries.ts';
import { type Clock, withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import type { HostProblem } from '../model/host-problem.ts';
import type { CellId } from '../model/ids.ts';
import { secretMac } from './core/binding.ts';
import type { HostFacts } from './core/host-rules.ts';
import type { ListChange } from './core/list.ts';
import { engineUpstreams, shortNames } from './core/names.ts';
import { untilFinished } from './finish.ts';
import type { PortHolder } from './held-ports.ts';
import { asHostContainer } from './host-container.ts';
import type { Kernel } from './kernel-port.ts';
import type { ServiceList } from './list.ts';
import type { Names } from './names.ts';
import type { Neighbours, Places, ProxyState, Spot } from './parts.ts';
import type { Finishing, LocalContainer, Newcomer, Place, Router } from './ports.ts';
import { type PublishedPorts, watchPublishedPorts } from './published-ports.ts';
import { RuleKeeper } from './rule-keeper.ts';

export interface RouterOptions {
  readonly cellId: CellId;
  /** Where the other hosts reach this one: an IPv4 address. */
  readonly address: string;
  /** The address is that of a tunnel. */
  readonly hasMesh?: boolean;
  readonly kernel: Kernel;
  readonly holder: PortHolder;
  readonly places: Places;
  readonly names: Names;
  readonly list: ServiceList;
  readonly neighbours: Neighbours;
  readonly proxy?: ProxyState;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export function startRouter(options: RouterOptions): Router {
  return new HostRouter(options);
}

/** A server that is older sends no list. */
const listDeadlineMs = 3_000;
const rulesDeadlineMs = 30_000;
/** The cell tells of a container as soon as it has its place. */
const unheardMs = 5_000;
const namesSweepMs = 600_000;
const longestReason = 256;

interface Arrival {
  readonly newcomer: Newcomer;
  readonly spot: Spot;
  /** Undefined while the rules are made. */
  placedAt: number | undefined;
}

class HostRouter implements Router {
  readonly #options: RouterOptions;
  readonly #keeper: RuleKeeper;
  readonly #ports: PublishedPorts;
  readonly #naming: Loop;
  readonly #listed = Promise.withResolvers<void>();
  readonly #arrivals = new Map<string, Arrival>();
  readonly #routingListeners: (() => void)[] = [];
  readonly #troubleListeners: (() => void)[] = [];
  #containers: readonly LocalContainer[] | undefined;
  #inForce = { revision: 0, epoch: 0 };
  /** How often the list has changed: until now, when the rules were made last, and when they came into force. */
  #changes = 0;
  #made = 0;
  #followed = 0;
  #mayWaitForList = true;
  #isChecked = false;
  /** Rules have been in force since this agent started. */
  #isPrepared = false;
  readonly done: Promise<void>;

  constructor(options: RouterOptions) {
    this.#options = options;
    const { list, names, neighbours, places } = options;
    const wake = (): void => this.#keeper.wake();
    this.#keeper = new RuleKeeper({
      ...options,
      facts: () => this.#facts(),
      onTurn: () => {
        this.#naming.wake();
        this.#tellTroubles();
      },
      onInForce: (facts) => this.#nowInForce(facts),
    });
    this.#ports = watchPublishedPorts({
      ...options,
      onChange: () => {
        wake();
        this.#tellTroubles();
      },
    });
    this.#naming = this.#startNaming();
    list.onChange((change) => this.#listChanged(change));
    places.onChange(wake);
    neighbours.onChange(() => {
      wake();
      this.#tellRouting();
    });
    names.onPorts(wake);
    names.onTroubles(() => this.#tellTroubles());
    options.proxy?.onChange(() => {
      this.#tellTroubles();
      this.#tellRouting();
    });
    const checked = this.#keeper.checked.then(() => {
      this.#isChecked = true;
      this.#tellTroubles();
    });
    this.done = Promise.all([
      checked,
      ...[this.#keeper, this.#ports, this.#naming, list, names].map((part) => part.done),
    ]).then(() => undefined);
  }

  get isOn(): boolean {
    return this.#keeper.off === undefined;
  }

  get bindsAddresses(): boolean {
    return this.isOn && this.unbound === undefined;
  }

  get unbound(): string | undefined {
    return this.#keeper.unbound;
  }

  get routing(): Routing {
    const { behind = this.#inForce } = this.#options.proxy ?? {};
    const { revision, epoch } = behind.revision < this.#inForce.revision ? behind : this.#inForce;
    return { revision, epoch, silent: [...this.#options.neighbours.unanswered] };
  }

  get troubles(): readonly HostProblem[] {
    const reason = this.#isChecked ? this.#keeper.off?.slice(0, longestReason) : undefined;
    const off = reason === undefined ? [] : [{ code: 'network.off', reason }];
    const { names, proxy } = this.#options;
    const docker = this.#keeper.docker.areLost ? [{ code: 'network.docker' }] : [];
    return [...docker, ...off, ...this.#ports.troubles, ...names.troubles, ...(proxy?.troubles ?? [])];
  }

  onRouting(changed: () => void): void {
    this.#routingListeners.push(changed);
  }

  onTroubles(changed: () => void): void {
    this.#troubleListeners.push(changed);
  }

  engineFound(): void {
    void this.#keeper.restore();
  }

  take(server: string, message: ServicesMessage): void {
    this.#options.list.take(server, message);
  }

  lost(server: string): void {
    this.#options.list.lost(server);
  }

  holds(containers: readonly LocalContainer[]): void {
    this.#containers = containers;
    const now = this.#options.clock.monotonic();
    const heard = new Set(containers.map((one) => one.instanceGuid));
    for (const [guid, { placedAt }] of this.#arrivals) {
      const isOver = placedAt !== undefined && (heard.has(guid) || now - placedAt > unheardMs);
      if (isOver) this.#arrivals.delete(guid);
    }
    this.#options.places.holds(containers);
    this.#naming.wake();
    this.#keeper.wake();
  }

  async place(newcomer: Newcomer, { signal }: { readonly signal: AbortSignal }): Promise<Place | undefined> {
    const { clock, places, names, list } = this.#options;
    await this.#keeper.checked;
    const range = this.isOn ? await this.#range(signal) : undefined;
    if (range === undefined) return undefined;
    const { application, resolver } = newcomer;
    const resolvConf = await names.resolvConf(newcomer, range);
    if (newcomer.isOnHost) {
      const services = [...(list.current?.services.values() ?? [])];
      const hosts = resolver?.dns && shortNames(services, application, resolver);
      return { network: 'host', address: '', resolvConf, ...(hosts && { hosts }) };
    }
    const mac = this.bindsAddresses ? secretMac(this.#options.rng) : undefined;
    const spot = await places.choose({ ...newcomer, mac }, range, { signal });
    const named = { resolvConf, nameServers: engineUpstreams(range, resolver) };
    const arrival: Arrival = { newcomer, spot, placedAt: undefined };
    this.#arrive(arrival);
    try {
      await withDeadline(clock, rulesDeadlineMs, signal, tooLate, () => this.#openWay(newcomer, range));
    } catch (error) {
      this.#leave(arrival);
      throw error;
    }
    arrival.placedAt = clock.monotonic();
    if (this.isOn) return { network: spot.network.name, address: spot.address, mac: spot.mac, ...named };
    this.#leave(arrival);
    return undefined;
  }

  /** Its first question may come at once, so its name server answers, and the rules lead there. */
  async #openWay(newcomer: Newcomer, range: string): Promise<void> {
    const { names } = this.#options;
    const port = names.portOf(newcomer, range);
    await this.#keeper.settled();
    await this.#serveNames();
    await names.settled(newcomer, range);
    if (names.portOf(newcomer, range) !== port) await this.#keeper.settled();
  }

  async finish(instanceGuid: string, how: Finishing): Promise<void> {
    const { clock, kernel, log } = this.#options;
    const { signal } = how;
    const address = this.#containers?.find((one) => one.instanceGuid === instanceGuid)?.address;
    if (!this.isOn || address === undefined) return;
    const count = address === '' ? undefined : () => kernel.connectionsTo(address, { signal });
    try {
      await untilFinished(count, how, clock);
    } catch (error) {
      signal.throwIfAborted();
      log.warn('network.connections_unknown', { instance: instanceGuid, reason: messageOf(error) });
    }
  }

  listeners(ports: readonly WantedPort[], how: { readonly signal: AbortSignal }): Promise<ListenersAnswer> {
    return this.#ports.taken(ports, how);
  }

  arrivedTries(how: { readonly signal: AbortSignal }): Promise<readonly ArrivedTry[]> {
    return this.#options.kernel.arrivedTries(how);
  }

  async connections(how: { readonly signal: AbortSignal }): Promise<ConnectionsAnswer> {
    const counts = await this.#options.kernel.connections(how);
    const instances = (this.#containers ?? []).filter((one) => one.instance !== undefined);
    return {
      instances: Object.fromEntries(
        instances.map(({ instanceGuid, address }) => [instanceGuid, counts.get(address) ?? 0]),
      ),
    };
  }

  /** Who had the address before has no right to it any more. */
  #arrive(arrival: Arrival): void {
    for (const other of this.#arrivals.values())
      if (other.spot.address === arrival.spot.address) this.#leave(other);
    this.#arrivals.set(arrival.newcomer.instanceGuid, arrival);
  }

  #leave(arrival: Arrival): void {
    const guid = arrival.newcomer.instanceGuid;
    if (this.#arrivals.get(guid) === arrival) this.#arrivals.delete(guid);
    this.#keeper.wake();
  }

  /** Servers tell the first container and the list at the same time. Only the first container waits for the list. */
  async #range(signal: AbortSignal): Promise<string | undefined> {
    const { clock, list } = this.#options;
    if (list.current === undefined && this.#mayWaitForList) {
      const noList = new SkepError('Timeout', 'no server has sent the list of services');
      await withDeadline(
        clock,
        listDeadlineMs,
        signal,
        () => noList,
        () => this.#listed.promise,
      ).catch((error: unknown) => {
        if (error !== noList) throw error;
        this.#mayWaitForList = false;
      });
    }
    return list.current?.range;
  }

  #facts(): HostFacts | undefined {
    const { cellId, address, list, places, neighbours, names } = this.#options;
    const { networks } = places;
    const ports = this.#ports.free;
    const isKnown = list.current !== undefined && networks !== undefined && ports !== undefined;
    if (!isKnown || this.#containers === undefined) return undefined;
    this.#made = this.#changes;
    const { range } = list.current;
    const bridges = new Map(networks.map(({ name, bridge }) => [name, bridge]));
    const arrived = [...this.#arrivals.values()].map(({ newcomer, spot }) =>
      asHostContainer(
        { ...newcomer, mac: spot.mac, isStarting: true },
        spot.address,
        spot.network.bridge,
        names.portOf(newcomer, range),
      ),
    );
    const coming = new Set(arrived.map((one) => one.instanceGuid));
    const present = this.#containers
      .filter((one) => !coming.has(one.instanceGuid))
      .map((one) => (this.unbound === undefined ? one : { ...one, mac: undefined }))
      .map((one) => asHostContainer(one, one.address, bridges.get(one.network), names.portOf(one, range)));
    return {
      cellId,
      address,
      list: list.current,
      silent: neighbours.silent,
      containers: [...present, ...arrived],
      networks,
      ports,
    };
  }

  #listChanged(change: ListChange): void {
    const { current } = this.#options.list;
    if (current === undefined) return;
    this.#listed.resolve();
    const isSame = change.services.size === 0 && !change.cells && !change.range;
    if (isSame && this.#changes > 0) {
      // The rules follow this revision, too, unless they are being made.
      if (this.#changes === this.#followed) this.#follow(current);
      return;
    }
    this.#changes += 1;
    this.#keeper.wake();
    if (change.services.size === 0 && this.#ports.free !== undefined) return;
    this.#ports.wake();
    this.#naming.wake();
  }

  #nowInForce({ list }: HostFacts): void {
    this.#followed = this.#made;
    if (!this.#isPrepared) this.#naming.wake();
    this.#isPrepared = true;
    this.#follow(this.#changes === this.#made ? (this.#options.list.current ?? list) : list);
  }

  #follow({ revision, epoch }: { readonly revision: number; readonly epoch: number }): void {
    if (revision === this.#inForce.revision && epoch === this.#inForce.epoch) return;
    this.#inForce = { revision, epoch };
    this.#tellRouting();
  }

  #startNaming(): Loop {
    return startLoop({
      ...this.#options,
      name: 'names',
      everyMs: namesSweepMs,
      debounceMs: 5,
      maxDelayMs: 50,
      pass: () => this.#serveNames(),
    });
  }

  async #serveNames(): Promise<void> {
    const { list, names } = this.#options;
    // The name servers need the addresses that come with the rules.
    if (!this.#isPrepared || list.current === undefined) return;
    const { range, services } = list.current;
    const containers = [
      ...(this.#containers ?? []).map((one) => ({ ...one, isOnHost: one.address === '' })),
      ...[...this.#arrivals.values()].map(({ newcomer }) => newcomer),
    ];
    await names.serve({ range, services: [...services.values()], containers });
  }

  #tellRouting(): void {
    for (const changed of this.#routingListeners) changed();
  }

  #tellTroubles(): void {
    for (const changed of this.#troubleListeners) changed();
  }
}

const tooLate = (): SkepError =>
  new SkepError(
    'Unavailable',
    `the kernel had no rules for the container after ${rulesDeadlineMs / 1_000} s`,
    {
      hint: 'see the log of the agent',
    },
  );
