/**
 * Keeps the nftables rules in sync with the router's state. Bursts of changes become one transaction, and flushed rules
 * are reloaded immediately.
 */

import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Rng } from '../base/core/rng.ts';
import { allAtOnce } from '../base/core/steps.ts';
import type { Log } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import { inSlices } from '../base/slices.ts';
import { Claims } from './claims.ts';
import { bindingText, isOfBinding } from './core/binding.ts';
import type { Differences } from './core/elements.ts';
import { endedUdpFlows, openedUdpPorts, udpPorts } from './core/flows.ts';
import { type HostFacts, HostRules } from './core/host-rules.ts';
import { DockerRules } from './docker-rules.ts';
import type { Flows, Kernel } from './kernel-port.ts';

export interface RuleKeeperOptions {
  readonly kernel: Kernel;
  readonly hasMesh?: boolean;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Returns undefined until all inputs are known. The previous agent's rules stay in place until then. */
  facts(): HostFacts | undefined;
  /** Called when `off` or `docker.areLost` changes. */
  onTurn(): void;
  /** Called once the rules for these inputs are applied. */
  onInForce(facts: HostFacts): void;
}

/** How long to wait for further changes, so that they are applied together. */
const debounceMs = 5;
const maxDelayMs = 50;
const sweepMs = 30_000;
/** The sweep can be infrequent, because every new interface also triggers a pass. */
const bridgesSweepMs = 300_000;
const saveAfterMs = 1_000;
const saveTries = 3;

export class RuleKeeper {
  readonly #options: RuleKeeperOptions;
  readonly #rules = new HostRules();
  readonly #loop: Loop;
  readonly #saving: Loop;
  readonly #bridges: Loop;
  readonly #claims: Claims;
  readonly #checked = Promise.withResolvers<void>();
  #waiting: (() => void)[] = [];
  #off: string | undefined = 'the agent is starting';
  #unbound: string | undefined;
  /** The range for which this host is prepared. */
  #range: string | undefined;
  /** True if the kernel's table matches `#rules`, barring a flush. */
  #isLoaded = false;
  /** True after an external flush, which may also have removed what network.sh adds. */
  #isFlushed = false;
  #isSaved = true;
  #before: HostFacts | undefined;
  readonly docker: DockerRules;
  readonly done: Promise<void>;

  constructor(options: RuleKeeperOptions) {
    this.#options = options;
    const { clock, rng, log, signal, kernel } = options;
    const common = { clock, rng, log, signal };
    const pass = (cause: { readonly sweep: boolean }): Promise<void> => this.#pass(cause.sweep);
    this.#loop = startLoop({ ...common, name: 'rules', everyMs: sweepMs, debounceMs, maxDelayMs, pass });
    this.#saving = startLoop({
      ...common,
      name: 'saved rules',
      everyMs: sweepMs,
      debounceMs: saveAfterMs,
      maxDelayMs: 5 * saveAfterMs,
      pass: () => this.#save(signal),
    });
    this.#bridges = startLoop({
      ...common,
      name: 'bridges',
      everyMs: bridgesSweepMs,
      debounceMs: 20,
      maxDelayMs: 200,
      pass: () => this.#setUpBridges(),
    });
    this.#claims = new Claims({
      ...common,
      kernel,
      containers: () => (this.#isLoaded && this.#binds ? this.#before?.containers : undefined),
      onChange: () => {
        this.#isSaved = false;
        this.#saving.wake();
      },
    });
    this.docker = new DockerRules(options);
    const links = (): void => {
      this.#bridges.wake();
      this.#claims.wake();
    };
    const watching = kernel.watch({ rules: () => void this.restore(), links }, { signal });
    this.done = this.#retryUntilDone(watching);
  }

  /** Why this host has no rules. */
  get off(): string | undefined {
    return this.#off;
  }

  /** Why the rules of this host cannot bind containers to their addresses. */
  get unbound(): string | undefined {
    return this.#unbound;
  }

  get #binds(): boolean {
    return this.#unbound === undefined;
  }

  /** Resolves when it is known whether this host can have rules. */
  get checked(): Promise<void> {
    return this.#checked.promise;
  }

  /** Call when the result of `facts` has changed. */
  wake(): void {
    this.#loop.wake();
  }

  /** Resolves once rules for the current state are applied, or `off` explains why they are not. */
  async settled(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    this.#waiting.push(resolve);
    this.#loop.wake();
    await promise;
  }

  async #retryUntilDone(watching: Promise<void>): Promise<void> {
    await Promise.all([
      this.#loop.done,
      this.#saving.done,
      this.#bridges.done,
      this.#claims.loop.done,
      this.docker.loop.done,
      watching,
    ]);
    this.#release(this.#waiting);
    this.#checked.resolve();
    const last = new AbortController().signal;
    await this.#save(last).catch((error: unknown) => {
      this.#options.log.warn('network.not_saved', { reason: messageOf(error) });
    });
  }

  #release(waiting: readonly (() => void)[]): void {
    this.#waiting = this.#waiting.filter((one) => !waiting.includes(one));
    for (const resolve of waiting) resolve();
  }

  async #pass(isSweep: boolean): Promise<void> {
    const { kernel, signal, facts } = this.#options;
    const waiting = [...this.#waiting];
    try {
      if (this.#off !== undefined) {
        const obstacle = await kernel.obstacle({ signal });
        if (obstacle !== undefined) return this.#turn(obstacle);
        if (this.#before === undefined) await this.#tryBinding();
      } else if (isSweep && this.#isLoaded) {
        this.#isFlushed = !(await kernel.hasRules(this.#binds, { signal }));
      }
      const now = facts();
      if (now !== undefined) {
        const foreign = await this.#prepare(now.list.range);
        if (foreign !== undefined) return this.#turn(foreign);
        await this.#write(now);
      }
      this.#turn(undefined);
    } catch (error) {
      if (!signal.aborted) this.#turn(messageOf(error));
      throw error;
    } finally {
      this.#checked.resolve();
      // Release waiters even if there is no list to apply yet.
      this.#release(waiting);
    }
  }

  async #tryBinding(): Promise<void> {
    const { kernel, signal, log } = this.#options;
    this.#unbound = await kernel.refusal(bindingText, { signal });
    if (this.#unbound !== undefined) log.warn('network.unbound', { reason: this.#unbound });
  }

  #turn(off: string | undefined): void {
    if (off === this.#off) return;
    this.#off = off;
    if (off === undefined) this.#options.log.info('network.on');
    else this.#options.log.warn('network.off', { reason: off });
    this.#options.onTurn();
  }

  /** Sets up the address range. Returns the reason if this host cannot use it. */
  async #prepare(range: string): Promise<string | undefined> {
    const { kernel, signal } = this.#options;
    if (range === this.#range) return undefined;
    const [route] = await kernel.foreignRoutes(range, { signal });
    if (route !== undefined)
      return `a network route on this host conflicts with the service IP range ${range}: ${route}`;
    await kernel.prepare(range, { signal });
    this.#range = range;
    this.#isLoaded = false;
    return undefined;
  }

  async #write(now: HostFacts): Promise<void> {
    const { kernel, signal, log, onInForce } = this.#options;
    const before = this.#before;
    this.#before = now;
    const differences = await this.#inSlices(this.#rules.updateSteps(now));
    if (differences.size > 0) this.#isSaved = false;
    if (this.#isLoaded && !this.#isFlushed) {
      try {
        if (differences.size > 0) await kernel.load(this.#rules.change(differences), { signal });
      } catch (error) {
        signal.throwIfAborted();
        log.warn('network.change_refused', { reason: messageOf(error) });
        this.#isLoaded = false;
      }
    }
    const isWhole = !this.#isLoaded || this.#isFlushed;
    if (isWhole) {
      await kernel.restoreFences({ signal });
      if (this.#binds) await this.#claims.recall();
      await kernel.load(await this.#inSlices(this.#textSteps()), { signal });
      this.#isLoaded = true;
      this.#isSaved = false;
    }
    if (this.#isFlushed) {
      await kernel.prepare(now.list.range, { signal });
      this.#isFlushed = false;
    }
    onInForce(now);
    if (!this.#isSaved) this.#saving.wake();
    // A new container's interface also wakes this loop.
    if (now.networks !== before?.networks) this.#bridges.wake();
    if (isWhole || [...differences.keys()].some(isOfBinding)) this.#claims.wake();
    // A container may have started, which changes no rule.
    else this.#claims.loop.wake();
    const ports = isWhole ? udpPorts(now.ports) : openedUdpPorts(differences);
    const early = ports.length === 0 ? [] : [{ kind: 'early', ports } as const];
    await this.#forget([...flowsToForget(differences, before, now), ...early]);
  }

  *#textSteps(): Generator<void, string> {
    const text = yield* this.#rules.textSteps(this.#options.hasMesh);
    return this.#binds ? `${bindingText}${text}${this.#claims.text}` : text;
  }

  #inSlices<T>(steps: Generator<void, T>): Promise<T> {
    return inSlices(steps, this.#options.clock, this.#options.signal);
  }

  async #forget(flows: readonly Flows[]): Promise<void> {
    const { kernel, signal, log } = this.#options;
    if (flows.length === 0) return;
    try {
      await kernel.forget(flows, { signal });
    } catch (error) {
      signal.throwIfAborted();
      log.warn('network.flows_kept', { reason: messageOf(error) });
    }
  }

  /** Loads the rules again if some are missing. Never rejects. */
  async restore(): Promise<void> {
    const { kernel, signal, log } = this.#options;
    this.docker.loop.wake();
    if (!this.#isLoaded) return;
    try {
      if ((await kernel.hasRules(this.#binds, { signal })) || this.#isFlushed) return;
      log.warn('network.flushed');
      this.#isFlushed = true;
      this.#loop.wake();
    } catch (error) {
      if (!signal.aborted) log.warn('network.unknown', { reason: messageOf(error) });
    }
  }

  async #setUpBridges(): Promise<void> {
    const { kernel, signal } = this.#options;
    const networks = this.#before?.networks ?? [];
    await kernel.setUpBridges(new Set(networks.map(({ bridge }) => bridge)), { signal });
  }

  async #save(signal: AbortSignal): Promise<void> {
    if (this.#isSaved || !this.#isLoaded) return;
    try {
      await this.#options.kernel.save(await this.#textToSave(signal));
    } catch (error) {
      this.#isSaved = false;
      throw error;
    }
  }

  /**
   * Renders the rules in slices, retrying if they change meanwhile. If they keep changing, renders them synchronously.
   */
  async #textToSave(signal: AbortSignal): Promise<string> {
    for (let tries = 0; tries < saveTries; tries++) {
      this.#isSaved = true;
      const text = await inSlices(this.#textSteps(), this.#options.clock, signal);
      if (this.#isSaved) return text;
    }
    this.#isSaved = true;
    return allAtOnce(this.#textSteps());
  }
}

function flowsToForget(differences: Differences, before: HostFacts | undefined, now: HostFacts): Flows[] {
  const udp = endedUdpFlows(differences).map((flows) => ({ kind: 'udp', ...flows }) as const);
  const present = new Set(now.containers.map((one) => `${one.instanceGuid} ${one.address}`));
  const ended = (before?.containers ?? []).filter(
    (one) => !present.has(`${one.instanceGuid} ${one.address}`),
  );
  const fell = [...now.list.cells.values()].filter(
    ({ cell }) =>
      cell !== now.cellId && isSilent(now, cell) && before !== undefined && !isSilent(before, cell),
  );
  return [
    ...udp,
    ...ended.flatMap(({ address }) => (address === '' ? [] : [{ kind: 'container', address } as const])),
    ...fell.map(({ address }) => ({ kind: 'host', address }) as const),
  ];
}

const isSilent = ({ silent, list }: HostFacts, cell: HostFacts['cellId']): boolean =>
  silent.has(cell) || list.cells.get(cell)?.silent === true;
