/**
 * Connects the cell to its host's router: requests addresses for new containers, allocates the ports through which
 * other hosts reach them, and reports which containers exist. Without a router, containers use the engine's default
 * network.
 */

import type { CellRequestResult } from '../api/cells/cell-protocol.ts';
import type { NetworkChoice } from '../api/cells/preparation.ts';
import type { Clock } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { intBetween, type Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import { type ContainerOptions } from '../model/container-options.ts';
import type { DesiredLrp } from '../model/desired-lrp.ts';
import type { HostProblem } from '../model/host-problem.ts';
import { imagesToRun } from '../model/image-name.ts';
import type { MoveCode } from '../model/move-cause.ts';
import type { ExposedPort } from '../model/service.ts';
import { containersOf } from '../model/sidecar-use.ts';
import type { Task } from '../model/task.ts';
import type { LocalContainer, LocalPort, Newcomer, Router } from '../router/ports.ts';
import type { Container, ContainerSpec } from './core/container.ts';
import { withInternalIp } from './core/container-spec.ts';
import {
  exposedRange,
  noPorts,
  portsBehindPublished,
  portsInTurn,
  portsToExpose,
} from './core/exposed-ports.ts';
import { staleNetworks } from './core/stale-networks.ts';
import type { Links } from './links/links.ts';
import { isLrp, networkOwnerOf, rightsLeft, rightsOf } from './network-rights.ts';
import type { Runtime } from './runtime.ts';

/** A container and its assignment. */
export interface HeldContainer {
  readonly container: Container;
  /** Undefined if no server has sent an assignment for it. */
  readonly work: DesiredLrp | Task | undefined;
  /** The exposed ports in the record of the instance. */
  readonly recorded?: readonly LocalPort[] | undefined;
}

export interface CellNetworkOptions {
  readonly router?: Router | undefined;
  readonly runtime: Pick<Runtime, 'exposedPorts'>;
  readonly config: { readonly cellId: string; readonly address: string };
  readonly clock: Pick<Clock, 'monotonic'>;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** All containers of the cell, running or not. Undefined until they and their assignments are known. */
  held(): readonly HeldContainer[] | undefined;
}

/** A new container should appear in the next listing. After this long, it is assumed not to exist. */
const unseenMs = 300_000;
const defaultNetwork = 'bridge';

/** Stops that skip waiting for requests, because an operator forced them or their data is no longer active. */
const urgentStops: ReadonlySet<string> = new Set<MoveCode>([
  'drained-by-force',
  'drain-deadline',
  'volume-moved',
]);

interface PendingContainer {
  readonly local: LocalContainer;
  readonly since: number;
}

interface Known extends HeldContainer {
  readonly local: LocalContainer;
}

export class CellNetwork {
  readonly #options: CellNetworkOptions;
  /** Containers that are being created, by instance guid. */
  readonly #coming = new Map<string, PendingContainer>();
  readonly #known = new Map<string, Known>();
  /** Ports exposed after the container was created, because its LRP changed. */
  readonly #added = new Map<string, readonly LocalPort[]>();
  #told: readonly LocalContainer[] | undefined;
  #stale: readonly HostProblem[] = [];
  #links: Pick<Links, 'request'> | undefined;
  #changed: (() => void) | undefined;
  /** Ports are allocated round-robin, because other hosts may still send traffic to recently freed ones. */
  #nextPort: number;

  constructor(options: CellNetworkOptions) {
    this.#options = options;
    this.#nextPort = intBetween(options.rng, exposedRange.from, exposedRange.to);
  }

  /**
   * Forwards the router's reports to the servers.
   * @param changed called when the router's `troubles` or `isOn` change
   */
  follow(links: Pick<Links, 'tellRouting' | 'request'>, changed: () => void): void {
    const { router } = this.#options;
    if (router === undefined) return;
    const tell = (): void => links.tellRouting(router.routing);
    this.#changed = changed;
    this.#links = links;
    router.onTroubles(changed);
    router.onRouting(tell);
    tell();
  }

  /** The router's problems, plus services that need a restart to join its network. */
  get troubles(): readonly HostProblem[] {
    const { router } = this.#options;
    const stale = this.#stale.filter(({ code }) => code !== 'network.restart' || router?.isOn);
    return [...(router?.troubles ?? []), ...stale];
  }

  get bindsAddresses(): boolean {
    return this.#options.router?.bindsAddresses === true;
  }

  addressOf(instanceGuid: string): string | undefined {
    return (this.#coming.get(instanceGuid) ?? this.#known.get(instanceGuid))?.local.address;
  }

  engineFound(): void {
    this.#options.router?.engineFound();
  }

  async ensure(choice: NetworkChoice, signal: AbortSignal): Promise<void> {
    await this.#options.router?.ensureNetwork(networkOwnerOf(choice), { signal });
  }

  /** Creates a container, on a network assigned by the router if there is one. */
  async create<T>(
    spec: ContainerSpec,
    work: DesiredLrp | Task,
    signal: AbortSignal,
    create: (placed: ContainerSpec) => Promise<T>,
  ): Promise<T> {
    const { router, clock } = this.#options;
    if (work.networkMode === 'none') return await create(spec);
    if (work.networkMode === 'host') this.#refuseLimits(work, 'the container uses host networking');
    const newcomer = router && (await this.#newcomer(spec, work, signal));
    const place = newcomer && (await router?.place(newcomer, { signal }));
    if (newcomer === undefined || place === undefined) {
      this.#refuseLimits(work, 'service networking is not available on that host');
      return await create(spec);
    }
    const { application, exposed, instanceGuid } = newcomer;
    const { network, address, mac } = place;
    const { isOnHost: _where, compartment: _apart, needsBinding: _raw, ...lasting } = newcomer;
    const local = {
      ...lasting,
      ...instanceOf(spec),
      network,
      address,
      ports: spec.ports,
      ...(mac && { mac, isStarting: true }),
    };
    this.#coming.set(instanceGuid, { local, since: clock.monotonic() });
    this.look();
    try {
      const identity = {
        ...spec.identity,
        application,
        ...(mac && { mac }),
        ...(newcomer.egress && { isLimited: true }),
      };
      const env = newcomer.isOnHost ? spec.env : withInternalIp(spec.env, address);
      return await create({ ...spec, env, identity, place, exposed });
    } catch (error) {
      this.forget(instanceGuid);
      throw error;
    }
  }

  /** Drops a container that was removed before it appeared in any listing. */
  forget(instanceGuid: string): void {
    this.#coming.delete(instanceGuid);
    this.look();
  }

  /** Sends the container list to the router if it has changed. Cheap enough to call after every step. */
  look(): void {
    const { router, held, clock } = this.#options;
    const all = router && held();
    if (all === undefined) return;
    this.#noteStale(all);
    const inTurn = this.#told === undefined ? all.toSorted(byStart) : all;
    const here = new Set(all.map(({ container }) => container.identity.instanceGuid));
    for (const names of [this.#known, this.#added])
      for (const guid of names.keys()) if (!here.has(guid)) names.delete(guid);
    const locals = inTurn.flatMap((one) => (isThere(one.container) ? [this.#localOf(one)] : []));
    for (const [guid, { since }] of this.#coming)
      if (here.has(guid) || clock.monotonic() - since > unseenMs) this.#coming.delete(guid);
    const next = [...locals, ...[...this.#coming.values()].map(({ local }) => local)];
    const isSame = next.length === this.#told?.length && next.every((one, at) => one === this.#told?.[at]);
    if (isSame) return;
    this.#told = next;
    router?.holds(next);
  }

  #noteStale(all: readonly HeldContainer[]): void {
    const instances = all.flatMap(({ container, work }) =>
      work && isLrp(work) && isThere(container) ? { container, lrp: work } : [],
    );
    const next = staleNetworks(instances, this.#options.config.address);
    if (JSON.stringify(next) === JSON.stringify(this.#stale)) return;
    this.#stale = next;
    this.#changed?.();
  }

  /** The ports of this host through which other hosts reach the container. */
  exposedBy(held: HeldContainer): readonly LocalPort[] {
    if (this.#options.router === undefined) return held.container.exposed ?? [];
    return this.#localOf(held).exposed;
  }

  /**
   * Waits a limited time for a stopping instance to finish its requests.
   * @param onAnswer receives each server response about open requests
   */
  async finish(
    instanceGuid: string,
    { guid, retire }: ActualLrp,
    onAnswer: (answer: CellRequestResult<'openRequests'>) => void,
  ): Promise<void> {
    const { router, signal, log } = this.#options;
    const links = urgentStops.has(retire?.cause?.code ?? '') ? undefined : this.#links;
    const requests =
      links &&
      (async (stoppingForMs: number) => {
        const answer = await links.request('openRequests', { guid, stoppingForMs }, { signal });
        onAnswer(answer);
        return answer;
      });
    try {
      await router?.finish(instanceGuid, { signal, requests });
    } catch (error) {
      if (!signal.aborted) log.warn('network.not_finished', { instanceGuid, reason: messageOf(error) });
    }
  }

  async #newcomer(spec: ContainerSpec, work: DesiredLrp | Task, signal: AbortSignal): Promise<Newcomer> {
    const exposed = isLrp(work) ? await this.#expose(work, signal) : [];
    return {
      instanceGuid: spec.identity.instanceGuid,
      ...networkOwnerOf(work),
      ...rightsOf(work),
      exposed,
      ...(containersOf<ContainerOptions>(work).some((one) => one.dockerDefaults) && { needsBinding: true }),
      ...(work.networkMode === 'host' && { isOnHost: true }),
    };
  }

  /** Allocates host ports. If there are too few, skips the ports that only the image exposes. */
  async #expose(lrp: DesiredLrp, signal: AbortSignal): Promise<readonly LocalPort[]> {
    const { runtime, log } = this.#options;
    this.#refuseExposed(lrp);
    const asked = portsToExpose(lrp);
    const named = await Promise.all(imagesToRun(lrp).map((image) => runtime.exposedPorts(image, { signal })));
    const all = portsToExpose(lrp, named.flat());
    const exposed = this.#pick(all, lrp);
    if (exposed.length < asked.length) throw noPorts(asked.length);
    if (exposed.length < all.length) log.warn('network.ports_left_out', { lrp: lrp.guid, ports: all.length });
    return exposed;
  }

  /** Rejects a fixed port that is exposed for another container. The rules would send its traffic there or block it. */
  #refuseExposed({ fixedPorts, networkMode }: DesiredLrp): void {
    if (networkMode !== undefined) return;
    for (const { address, exposed, instance } of this.#told ?? []) {
      const port = fixedPorts.find(({ hostPort, protocol = 'tcp' }) =>
        exposed.some((one) => one.hostPort === hostPort && one.protocol === protocol),
      );
      if (port === undefined || address === '' || instance === undefined) continue;
      const message = `host port ${port.hostPort} is in use by ${instance.guid}/${instance.index} on this host`;
      const hint = `restart that instance to assign it a different port: skep restart ${instance.guid}`;
      throw new SkepError('InsufficientResources', message, { hint });
    }
  }

  #pick(ports: readonly ExposedPort[], { networkMode, fixedPorts }: DesiredLrp): LocalPort[] {
    if (ports.length === 0 || networkMode === 'none') return [];
    if (networkMode === 'host')
      return ports.map(({ port, protocol }) => ({ containerPort: port, hostPort: port, protocol }));
    const picked = portsInTurn(this.#nextPort, ports.length, this.#takenPorts(fixedPorts));
    this.#nextPort = (picked.at(-1) ?? this.#nextPort) + 1;
    return ports
      .slice(0, picked.length)
      .map(({ port, protocol }, at) => ({ containerPort: port, hostPort: picked[at] ?? 0, protocol }));
  }

  #takenPorts(own: DesiredLrp['fixedPorts']): ReadonlySet<number> {
    const held = (this.#options.held() ?? []).filter(({ container }) => isThere(container));
    const lists = [
      own,
      ...held.flatMap(({ container, recorded }) => [
        container.ports,
        container.exposed ?? [],
        recorded ?? [],
      ]),
      ...this.#added.values(),
      ...[...this.#coming.values()].flatMap(({ local }) => [local.ports, local.exposed]),
    ];
    return new Set(lists.flat().map(({ hostPort }) => hostPort));
  }

  /** Describes the container for the router. Returns the same object as before if nothing changed. */
  #localOf(held: HeldContainer): LocalContainer {
    const { container, work } = held;
    const { instanceGuid, application = work?.domain ?? '' } = container.identity;
    const known = this.#known.get(instanceGuid);
    if (known?.container === container && known.work === work) return known.local;
    const exposed = this.#exposedOf(held);
    const behindPublished =
      work && isLrp(work) ? portsBehindPublished(work, [...exposed, ...container.ports]) : [];
    const now: LocalContainer = {
      instanceGuid,
      application,
      ...(work === undefined ? rightsLeft(container, known?.local) : rightsOf(work)),
      exposed,
      ...(behindPublished.length > 0 && { behindPublished }),
      ...instanceOf(container),
      network: container.network ?? defaultNetwork,
      address: container.ipAddress,
      ports: container.ports,
      ...(container.identity.mac && {
        mac: container.identity.mac,
        isStarting: container.state === 'created',
      }),
    };
    const before = known?.local ?? this.#coming.get(instanceGuid)?.local;
    const local = before !== undefined && JSON.stringify(before) === JSON.stringify(now) ? before : now;
    this.#known.set(instanceGuid, { ...held, local });
    return local;
  }

  /** The ports exposed when the container started, plus any requested since. */
  #exposedOf({ container, work, recorded = [] }: HeldContainer): readonly LocalPort[] {
    const { exposed = [], identity } = container;
    if (work === undefined || !isLrp(work)) return exposed;
    const isFor =
      ({ port, protocol }: ExposedPort) =>
      (one: LocalPort) =>
        one.containerPort === port && one.protocol === protocol;
    const missing = portsToExpose(work).filter((port) => !exposed.some(isFor(port)));
    if (missing.length === 0) return exposed;
    const before = [...(this.#added.get(identity.instanceGuid) ?? []), ...recorded];
    const added = missing.flatMap((port) => before.find(isFor(port)) ?? this.#pick([port], work));
    this.#added.set(identity.instanceGuid, added);
    return [...exposed, ...added];
  }

  /** Rejects restrictions that cannot be enforced, because the container could otherwise connect anywhere. */
  #refuseLimits(work: DesiredLrp | Task, why: string): void {
    const hasEgress = rightsOf(work).egress !== undefined;
    if (!hasEgress && work.innerNetworks === undefined) return;
    const limit = hasEgress ? 'egress rules' : 'isolated networks';
    throw new SkepError(
      'InvalidRequest',
      `host ${this.#options.config.cellId} cannot restrict outbound traffic, because ${why}`,
      {
        hint: `for details: skep doctor. Alternatively, run the service on other hosts, or remove its ${limit}`,
      },
    );
  }
}

const instanceOf = ({
  identity: { kind, guid, index },
}: ContainerSpec | Container): Pick<LocalContainer, 'instance'> =>
  kind === 'lrp' ? { instance: { guid, index } } : {};

/** A container that has not started yet has an address only if Skep chose it. */
const isThere = ({ state, ipAddress, network }: Container): boolean =>
  state !== 'exited' && (ipAddress !== '' || network === 'host');

const notYet = Number.MAX_SAFE_INTEGER;
const byStart = (a: HeldContainer, b: HeldContainer): number =>
  (a.container.startedAt ?? notYet) - (b.container.startedAt ?? notYet);
