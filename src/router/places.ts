/**
 * Creates application networks, allocates container addresses and removes unused networks. The engine reports which
 * networks exist, and the cell reports their containers.
 */

import { type Clock, untilAborted, withDeadline } from '../base/clock.ts';
import { isNoAnswer, messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
import { serialQueue } from '../base/serial-queue.ts';
import {
  type AppNetwork,
  enter,
  isIdle,
  isInRange,
  type OtherNetwork,
  openRoom,
  planNetwork,
  type Room,
  settle,
} from './core/places.ts';
import type { NetworkEndpoint, Places } from './parts.ts';
import type { EngineNetworks, LocalContainer, NetworkOwner, Newcomer } from './ports.ts';

export interface PlacesOptions {
  readonly engine: EngineNetworks;
  /** How many containers this host may run. */
  readonly containers: number;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

type RoomFilter = (room: Room) => boolean;
type Find<T> = (isGood: RoomFilter) => T | undefined;

/** Creating a network takes about 250 ms, and several containers may be queued for theirs. */
const deadlineMs = 60_000;
const sweepMs = 600_000;
const maxTries = 4;

export interface RunningPlaces extends Places {
  /**
   * Returns why this engine cannot use Skep's networks, or undefined if it can. Throws if the engine does not respond.
   */
  obstacle(options: { readonly signal: AbortSignal }): Promise<string | undefined>;
  /** Resolves once the signal aborts. The networks are left in place. */
  readonly done: Promise<void>;
}

/** Makes no engine calls before the first `holds`. */
export function startPlaces(options: PlacesOptions): RunningPlaces {
  return new EnginePlaces(options);
}

class EnginePlaces implements RunningPlaces {
  readonly #options: PlacesOptions;
  readonly #listeners: (() => void)[] = [];
  readonly #heard = Promise.withResolvers<void>();
  readonly done: Promise<void>;
  #residents: readonly LocalContainer[] = [];
  #rooms: readonly Room[] = [];
  #others: readonly OtherNetwork[] = [];
  #networks: readonly AppNetwork[] | undefined;
  /** Serializes engine calls, so that no response is stale. */
  readonly #inTurn = serialQueue();

  constructor(options: PlacesOptions) {
    this.#options = options;
    this.done = this.#sweep();
  }

  get networks(): readonly AppNetwork[] | undefined {
    return this.#networks;
  }

  obstacle(how: { readonly signal: AbortSignal }): Promise<string | undefined> {
    return this.#options.engine.obstacle(how);
  }

  onChange(changed: () => void): void {
    this.#listeners.push(changed);
  }

  holds(containers: readonly LocalContainer[]): void {
    this.#residents = containers;
    this.#settle();
    this.#heard.resolve();
  }

  #settle(): void {
    const now = this.#options.clock.monotonic();
    this.#rooms = this.#rooms.map((room) => settle(room, this.#residents, now));
  }

  async choose(
    newcomer: Newcomer,
    range: string,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<NetworkEndpoint> {
    // The fast path skips empty networks, which may have been removed externally and must be checked with the engine.
    const spot = this.#enter(newcomer, range, isInUse);
    if (spot !== undefined) return spot;
    return await this.#findOrCreate(
      newcomer,
      range,
      (isGood) => this.#enter(newcomer, range, isGood),
      signal,
    );
  }

  async ensure(
    owner: NetworkOwner,
    range: string,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<void> {
    const find = (isGood: RoomFilter) =>
      this.#rooms.find((room) => isFor(room, owner, range) && isGood(room));
    await this.#findOrCreate(owner, range, find, signal);
  }

  #findOrCreate<T>(owner: NetworkOwner, range: string, find: Find<T>, signal: AbortSignal): Promise<T> {
    return withDeadline(this.#options.clock, deadlineMs, signal, tooLate, async (inner) => {
      await this.#heard.promise;
      return await this.#inTurn(() => this.#makeRoom(owner, range, find, inner));
    });
  }

  #enter(newcomer: Newcomer, range: string, isGood: RoomFilter): NetworkEndpoint | undefined {
    const { instanceGuid } = newcomer;
    for (const room of this.#rooms) {
      if (!isFor(room, newcomer, range) || !isGood(room)) continue;
      const next = enter(room, instanceGuid, this.#options.clock.monotonic(), newcomer);
      if (next === undefined) continue;
      this.#rooms = this.#rooms.map((one) => (one === room ? next : one));
      const { address = '', mac } = next.guests.get(instanceGuid) ?? {};
      return { network: room.network, address, mac };
    }
    return undefined;
  }

  /** Creates networks until `find` accepts one. A concurrent request may already have created one. */
  async #makeRoom<T>(owner: NetworkOwner, range: string, find: Find<T>, signal: AbortSignal): Promise<T> {
    const refused: AppNetwork[] = [];
    for (;;) {
      signal.throwIfAborted();
      const found = find(isInUse) ?? (await this.#look(signal).then(() => find(() => true)));
      if (found !== undefined) return found;
      const plan = await this.#plan(owner, range, refused, signal);
      try {
        await this.#make(plan, signal);
      } catch (error) {
        if (isNoAnswer(error) || refused.push(plan) === maxTries) throw error;
        this.#options.log.info('network.refused', { ...plan, reason: messageOf(error) });
      }
    }
  }

  async #plan(
    { application, compartment = application }: NetworkOwner,
    range: string,
    refused: readonly AppNetwork[],
    signal: AbortSignal,
  ): Promise<AppNetwork> {
    const { containers } = this.#options;
    const taken = () => [...this.#others, ...[...refused, ...(this.#networks ?? [])].map(asOther)];
    const plan = planNetwork(compartment, range, containers, taken());
    if (plan !== undefined) return plan;
    // All subnets are taken, so remove the empty networks.
    await this.#remove(({ emptySince }) => emptySince !== undefined, signal);
    const second = planNetwork(compartment, range, containers, taken());
    if (second !== undefined) return second;
    throw new SkepError(
      'InsufficientResources',
      `no free subnet on this host for application ${application}: ${this.#rooms.length} are in use by other applications`,
      { hint: 'group related services into one application, or run some of them on other hosts' },
    );
  }

  async #make(network: AppNetwork, signal: AbortSignal): Promise<void> {
    const { engine, clock, log } = this.#options;
    await engine.createNetwork(network, { signal });
    log.info('network.made', { ...network });
    this.#have([...this.#rooms, openRoom(network, this.#residents, clock.monotonic())]);
  }

  /** Refreshes the known networks from the engine. */
  async #look(signal: AbortSignal): Promise<void> {
    const { engine, clock } = this.#options;
    const { ours, others } = await engine.networks({ signal });
    this.#others = others;
    const now = clock.monotonic();
    const known = new Map(this.#rooms.map((room) => [keyOf(room.network), room]));
    this.#have(ours.map((network) => known.get(keyOf(network)) ?? openRoom(network, this.#residents, now)));
  }

  async #remove(isUseless: (room: Room) => boolean, signal: AbortSignal): Promise<void> {
    const { engine, clock, log } = this.#options;
    for (const { network } of this.#rooms.filter(isUseless)) {
      // A container may have joined while the previous network was being removed.
      const room = this.#rooms.find((one) => one.network === network);
      if (room === undefined || !isUseless(room)) continue;
      // Prevent allocations during the removal.
      this.#have(this.#rooms.filter((one) => one !== room));
      const isGone = await engine.removeNetwork(network.name, { signal });
      if (isGone) log.info('network.removed', { ...network });
      else this.#have([...this.#rooms, { ...room, emptySince: clock.monotonic() }]);
    }
  }

  #have(rooms: readonly Room[]): void {
    this.#rooms = rooms;
    const networks = rooms.map(({ network }) => network);
    const isSame =
      networks.length === this.#networks?.length && networks.every((one, at) => one === this.#networks?.[at]);
    if (isSame) return;
    this.#networks = networks;
    for (const changed of this.#listeners) changed();
  }

  async #sweep(): Promise<void> {
    const { clock, rng, log, signal } = this.#options;
    await Promise.race([this.#heard.promise, untilAborted(signal).catch(() => undefined)]);
    const pass = async (): Promise<void> => {
      await this.#look(signal);
      this.#settle();
      await this.#remove((room) => isIdle(room, clock.monotonic()), signal);
    };
    await startLoop({
      name: 'networks',
      clock,
      log,
      rng,
      signal,
      everyMs: sweepMs,
      debounceMs: 0,
      maxDelayMs: 0,
      pass: () => this.#inTurn(pass),
    }).done;
  }
}

const isFor = (
  room: Room,
  { application, compartment = application }: NetworkOwner,
  range: string,
): boolean => room.network.application === compartment && isInRange(room, range);

const isInUse = ({ emptySince }: Room): boolean => emptySince === undefined;

/** Distinguishes a network from one recreated with the same name but different settings. */
const keyOf = ({ name, application, subnet, bridge }: AppNetwork): string =>
  [name, application, subnet, bridge].join(' ');

const asOther = (network: AppNetwork): OtherNetwork => ({ ...network, subnets: [network.subnet] });

const tooLate = (): SkepError =>
  new SkepError(
    'Unavailable',
    `timed out after ${deadlineMs / 1_000} s waiting for the container's network`,
    {
      hint: "check the container engine's log: journalctl -u docker",
    },
  );
