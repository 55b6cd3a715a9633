/**
 * Finds places for new containers: makes the networks of applications, gives out their addresses, and removes networks
 * that nobody uses any more. It learns from the engine which networks there are, and from the cell who is on them.
 */
import { type Clock, untilAborted, withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { startLoop } from '../base/loop.ts';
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
import type { EngineNetworks, LocalContainer, Newcomer } from './ports.ts';

export interface PlacesOptions {
  readonly engine: EngineNetworks;
  /** How many containers this host may run. */
  readonly containers: number;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Making one network takes about a quarter of a second, and some containers may wait for theirs at the same time. */
const deadlineMs = 60_000;
const sweepMs = 600_000;
const maxTries = 4;

export interface RunningPlaces extends Places {
  /** Why the containers of this host can have no places. Undefined: they can. Throws when the engine does not answer. */
  obstacle(options: { readonly signal: AbortSignal }): Promise<string | undefined>;
  /** Resolves when the signal has aborted. The networks stay. */
  readonly done: Promise<void>;
}

/** Asks the engine for nothing before the first `holds`. */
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
  /** The engine is asked for one thing after the other, so that no answer is outdated. */
  #turn: Promise<unknown> = Promise.resolve();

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
    // Somebody may have removed a network that is empty, so the engine is asked about it first.
    const spot = this.#enter(newcomer, range, isInUse);
    if (spot !== undefined) return spot;
    return await withDeadline(this.#options.clock, deadlineMs, signal, tooLate, async (inner) => {
      await this.#heard.promise;
      return await this.#inTurn(() => this.#makeRoom(newcomer, range, inner));
    });
  }

  #enter(newcomer: Newcomer, range: string, isGood: (room: Room) => boolean): NetworkEndpoint | undefined {
    const { instanceGuid, application, compartment = application } = newcomer;
    for (const room of this.#rooms) {
      if (room.network.application !== compartment || !isInRange(room, range) || !isGood(room)) continue;
      const next = enter(room, instanceGuid, this.#options.clock.monotonic(), newcomer);
      if (next === undefined) continue;
      this.#rooms = this.#rooms.map((one) => (one === room ? next : one));
      const { address = '', mac } = next.guests.get(instanceGuid) ?? {};
      return { network: room.network, address, mac };
    }
    return undefined;
  }

  /** Another newcomer may have had the same request, so there may be room already. */
  async #makeRoom(newcomer: Newcomer, range: string, signal: AbortSignal): Promise<NetworkEndpoint> {
    const refused: AppNetwork[] = [];
    for (;;) {
      signal.throwIfAborted();
      const found =
        this.#enter(newcomer, range, isInUse) ??
        (await this.#look(signal).then(() => this.#enter(newcomer, range, () => true)));
      if (found !== undefined) return found;
      const plan = await this.#plan(newcomer, range, refused, signal);
      try {
        await this.#make(plan, signal);
      } catch (error) {
        if (isNoAnswer(error) || refused.push(plan) === maxTries) throw error;
        this.#options.log.info('network.refused', { ...plan, reason: messageOf(error) });
      }
    }
  }

  async #plan(
    { application, compartment = application }: Newcomer,
    range: string,
    refused: readonly AppNetwork[],
    signal: AbortSignal,
  ): Promise<AppNetwork> {
    const { containers } = this.#options;
    const taken = () => [...this.#others, ...[...refused, ...(this.#networks ?? [])].map(asOther)];
    const plan = planNetwork(compartment, range, containers, taken());
    if (plan !== undefined) return plan;
    // All subnets are taken. The empty ones make room.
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

  /** Compares the networks of the engine with those that are known here. */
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
      // Somebody may have moved in while another one was removed.
      const room = this.#rooms.find((one) => one.network === network);
      if (room === undefined || !isUseless(room)) continue;
      // Nobody may move in while it is removed.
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

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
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

const isInUse = ({ emptySince }: Room): boolean => emptySince === undefined;

/** A network that somebody removed and made again is another one. */
const keyOf = ({ name, application, subnet, bridge }: AppNetwork): string =>
  [name, application, subnet, bridge].join(' ');

const asOther = (network: AppNetwork): OtherNetwork => ({ ...network, subnets: [network.subnet] });

const isNoAnswer = (error: unknown): boolean =>
  error instanceof SkepError && (error.code === 'Unavailable' || error.code === 'Timeout');

const tooLate = (): SkepError =>
  new SkepError(
    'Unavailable',
    `timed out after ${deadlineMs / 1_000} s waiting for the container's network`,
    {
      hint: "check the container engine's log: journalctl -u docker",
    },
  );
