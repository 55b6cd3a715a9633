/**
 * Service networking for this host. Turns the service list, local containers and unresponsive peers into nftables
 * rules and DNS records, then reports the applied revision to the servers.
 */

import type { ConnectionsAnswer } from '../api/networking/connection-shapes.ts';
import type { ListenersAnswer, WantedPort } from '../api/networking/listener-shapes.ts';
import type { Routing, ServicesMessage } from '../api/networking/service-list.ts';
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
import type { Neighbours, NetworkEndpoint, Places, ProxyState } from './parts.ts';
import type { Finishing, LocalContainer, NetworkOwner, Newcomer, Place, Router } from './ports.ts';
import { type PublishedPorts, watchPublishedPorts } from './published-ports.ts';
import { RuleKeeper } from './rule-keeper.ts';

export interface RouterOptions {
  readonly cellId: CellId;
  /** The IPv4 address that other hosts use to reach this one. */
  readonly address: string;
  /** Whether `address` belongs to the WireGuard mesh. */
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

/** How long a start waits for the first service list. */
const listDeadlineMs = 3_000;
const rulesDeadlineMs = 30_000;
/** How long an address stays reserved for a container that the cell has not reported yet. */
const reservationMs = 5_000;
const namesSweepMs = 600_000;
const reasonMaxChars = 256;

/** An address assigned to a container that is about to be created. */
interface Reservation {
  readonly newcomer: Newcomer;
  readonly spot: NetworkEndpoint;
  /** Undefined until its rules are applied. */
  placedAt: number | undefined;
}

class HostRouter implements Router {
  readonly #options: RouterOptions;
  readonly #keeper: RuleKeeper;
  readonly #ports: PublishedPorts;
  readonly #dnsLoop: Loop;
  readonly #firstList = Promise.withResolvers<void>();
  readonly #reservations = new Map<string, Reservation>();
  readonly #routingListeners: (() => void)[] = [];
  readonly #troubleListeners: (() => void)[] = [];
  #containers: readonly LocalContainer[] | undefined;
  #applied = { revision: 0, epoch: 0 };
  /** Counts service list changes: all so far, those in the last rules built, and those in the last rules applied. */
  #changes = 0;
  #builtChanges = 0;
  #appliedChanges = 0;
  #mayWaitForList = true;
  #isChecked = false;
  /** Whether rules have been applied at least once since the agent started. */
  #hasAppliedRules = false;
  readonly done: Promise<void>;

  constructor(options: RouterOptions) {
    this.#options = options;
    const { list, names, neighbours, places } = options;
    const wake = (): void => this.#keeper.wake();

    this.#keeper = new RuleKeeper({
      ...options,
      facts: () => this.#facts(),
      onTurn: () => {
        this.#dnsLoop.wake();
        this.#notifyTroubles();
      },
      onInForce: (facts) => this.#onRulesApplied(facts),
    });
    this.#ports = watchPublishedPorts({
      ...options,
      onChange: () => {
        wake();
        this.#notifyTroubles();
      },
    });
    this.#dnsLoop = this.#startDnsLoop();

    list.onChange((change) => this.#onListChanged(change));
    places.onChange(wake);
    neighbours.onChange(() => {
      wake();
      this.#notifyRouting();
    });
    names.onPorts(wake);
    names.onTroubles(() => this.#notifyTroubles());
    options.proxy?.onChange(() => {
      this.#notifyTroubles();
      this.#notifyRouting();
    });

    const checked = this.#keeper.checked.then(() => {
      this.#isChecked = true;
      this.#notifyTroubles();
    });
    this.done = Promise.all([
      checked,
      ...[this.#keeper, this.#ports, this.#dnsLoop, list, names].map((part) => part.done),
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
    const { behind = this.#applied } = this.#options.proxy ?? {};
    const { revision, epoch } = behind.revision < this.#applied.revision ? behind : this.#applied;
    return { revision, epoch, silent: [...this.#options.neighbours.unanswered] };
  }

  get troubles(): readonly HostProblem[] {
    const reason = this.#isChecked ? this.#keeper.off?.slice(0, reasonMaxChars) : undefined;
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
    const reported = new Set(containers.map((container) => container.instanceGuid));
    for (const [guid, { placedAt }] of this.#reservations) {
      const canRelease = placedAt !== undefined && (reported.has(guid) || now - placedAt > reservationMs);
      if (canRelease) this.#reservations.delete(guid);
    }

    this.#options.places.holds(containers);
    this.#dnsLoop.wake();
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
    const dnsConfig = { resolvConf, nameServers: engineUpstreams(range, resolver) };

    const reservation: Reservation = { newcomer, spot, placedAt: undefined };
    this.#reserve(reservation);
    try {
      await withDeadline(clock, rulesDeadlineMs, signal, rulesTimeout, () =>
        this.#prepareNetwork(newcomer, range),
      );
    } catch (error) {
      this.#release(reservation);
      throw error;
    }

    reservation.placedAt = clock.monotonic();
    if (this.isOn) return { network: spot.network.name, address: spot.address, mac: spot.mac, ...dnsConfig };
    this.#release(reservation);
    return undefined;
  }

  async ensureNetwork(owner: NetworkOwner, { signal }: { readonly signal: AbortSignal }): Promise<void> {
    await this.#keeper.checked;
    const range = this.isOn ? await this.#range(signal) : undefined;
    if (range !== undefined) await this.#options.places.ensure(owner, range, { signal });
  }

  /** A container may query DNS as soon as it starts, so its DNS server and rules must be ready first. */
  async #prepareNetwork(newcomer: Newcomer, range: string): Promise<void> {
    const { names } = this.#options;
    const port = names.portOf(newcomer, range);
    await this.#keeper.settled();
    await this.#serveNames();
    await names.settled(newcomer, range);
    if (names.portOf(newcomer, range) !== port) await this.#keeper.settled();
  }

  async finish(instanceGuid: string, options: Finishing): Promise<void> {
    const { clock, kernel, log } = this.#options;
    const { signal } = options;
    const address = this.#containers?.find((container) => container.instanceGuid === instanceGuid)?.address;
    if (!this.isOn || address === undefined) return;

    const count = address === '' ? undefined : () => kernel.connectionsTo(address, { signal });
    try {
      await untilFinished(count, options, clock);
    } catch (error) {
      signal.throwIfAborted();
      log.warn('network.connections_unknown', { instance: instanceGuid, reason: messageOf(error) });
    }
  }

  listeners(
    ports: readonly WantedPort[],
    options: { readonly signal: AbortSignal },
  ): Promise<ListenersAnswer> {
    return this.#ports.taken(ports, options);
  }

  async connections(options: { readonly signal: AbortSignal }): Promise<ConnectionsAnswer> {
    const counts = await this.#options.kernel.connections(options);
    const instances = (this.#containers ?? []).filter((container) => container.instance !== undefined);
    return {
      instances: Object.fromEntries(
        instances.map(({ instanceGuid, address }) => [instanceGuid, counts.get(address) ?? 0]),
      ),
    };
  }

  /** Replaces any earlier reservation of the same address. */
  #reserve(reservation: Reservation): void {
    for (const other of this.#reservations.values())
      if (other.spot.address === reservation.spot.address) this.#release(other);
    this.#reservations.set(reservation.newcomer.instanceGuid, reservation);
  }

  #release(reservation: Reservation): void {
    const guid = reservation.newcomer.instanceGuid;
    if (this.#reservations.get(guid) === reservation) this.#reservations.delete(guid);
    this.#keeper.wake();
  }

  /** The first container can arrive just before the service list, so wait briefly. After one timeout, stop waiting. */
  async #range(signal: AbortSignal): Promise<string | undefined> {
    const { clock, list } = this.#options;
    if (list.current === undefined && this.#mayWaitForList) {
      const noList = new SkepError('Timeout', 'timed out waiting for a server to send the list of services');
      await withDeadline(
        clock,
        listDeadlineMs,
        signal,
        () => noList,
        () => this.#firstList.promise,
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

    this.#builtChanges = this.#changes;
    const { range } = list.current;
    const bridges = new Map(networks.map(({ name, bridge }) => [name, bridge]));
    const reserved = [...this.#reservations.values()].map(({ newcomer, spot }) =>
      asHostContainer(
        { ...newcomer, mac: spot.mac, isStarting: true },
        spot.address,
        spot.network.bridge,
        names.portOf(newcomer, range),
      ),
    );

    const reservedGuids = new Set(reserved.map((container) => container.instanceGuid));
    const present = this.#containers
      .filter((container) => !reservedGuids.has(container.instanceGuid))
      .map((container) => (this.unbound === undefined ? container : { ...container, mac: undefined }))
      .map((container) =>
        asHostContainer(
          container,
          container.address,
          bridges.get(container.network),
          names.portOf(container, range),
        ),
      );

    return {
      cellId,
      address,
      list: list.current,
      silent: neighbours.silent,
      containers: [...present, ...reserved],
      networks,
      ports,
    };
  }

  #onListChanged(change: ListChange): void {
    const { current } = this.#options.list;
    if (current === undefined) return;
    this.#firstList.resolve();

    const isUnchanged = change.services.size === 0 && !change.cells && !change.range;
    if (isUnchanged && this.#changes > 0) {
      // The current rules also satisfy this revision, unless an earlier change is still pending.
      if (this.#changes === this.#appliedChanges) this.#markApplied(current);
      return;
    }

    this.#changes += 1;
    this.#keeper.wake();
    if (change.services.size === 0 && this.#ports.free !== undefined) return;
    this.#ports.wake();
    this.#dnsLoop.wake();
  }

  #onRulesApplied({ list }: HostFacts): void {
    this.#appliedChanges = this.#builtChanges;
    if (!this.#hasAppliedRules) this.#dnsLoop.wake();
    this.#hasAppliedRules = true;
    this.#markApplied(this.#changes === this.#builtChanges ? (this.#options.list.current ?? list) : list);
  }

  #markApplied({ revision, epoch }: { readonly revision: number; readonly epoch: number }): void {
    if (revision === this.#applied.revision && epoch === this.#applied.epoch) return;
    this.#applied = { revision, epoch };
    this.#notifyRouting();
  }

  #startDnsLoop(): Loop {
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
    // The DNS servers listen on addresses that are created along with the rules.
    if (!this.#hasAppliedRules || list.current === undefined) return;

    const { range, services } = list.current;
    const containers = [
      ...(this.#containers ?? []).map((container) => ({ ...container, isOnHost: container.address === '' })),
      ...[...this.#reservations.values()].map(({ newcomer }) => newcomer),
    ];
    await names.serve({ range, services: [...services.values()], containers });
  }

  #notifyRouting(): void {
    for (const changed of this.#routingListeners) changed();
  }

  #notifyTroubles(): void {
    for (const changed of this.#troubleListeners) changed();
  }
}

const rulesTimeout = (): SkepError =>
  new SkepError(
    'Unavailable',
    `timed out after ${rulesDeadlineMs / 1_000} s waiting for the container's firewall rules`,
    {
      hint: 'check the agent log',
    },
  );
