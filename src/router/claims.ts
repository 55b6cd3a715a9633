/**
 * Tracks the kernel's port claims for bound containers (core/binding.ts) and includes them in the saved rules. A rule
 * flush would otherwise lose them after neighbours have learned the MAC addresses.
 */
import type { Clock } from '../base/clock.ts';
import type { Rng } from '../base/core/rng.ts';
import type { Log } from '../base/log.ts';
import { type Loop, startLoop } from '../base/loop.ts';
import { type Claim, claimsText } from './core/binding.ts';
import type { HostContainer } from './core/service-elements.ts';
import type { Kernel } from './kernel-port.ts';

export interface ClaimsOptions {
  readonly kernel: Pick<Kernel, 'claims' | 'greet' | 'load'>;
  readonly clock: Clock;
  readonly rng: Rng;
  readonly log: Log;
  readonly signal: AbortSignal;
  /** Returns the containers covered by the loaded rules, or undefined if there are no binding rules. */
  containers(): readonly HostContainer[] | undefined;
  onChange(): void;
}

const answerMs = 200;

export class Claims {
  readonly #options: ClaimsOptions;
  readonly loop: Loop;
  #known: readonly Claim[] = [];
  #isDue = false;

  constructor(options: ClaimsOptions) {
    this.#options = options;
    const times = { everyMs: 30_000, debounceMs: 500, maxDelayMs: 2_000 };
    this.loop = startLoop({ ...options, ...times, name: 'claims', pass: () => this.#pass() });
  }

  /** The claims as nft commands, to append to the full ruleset. */
  get text(): string {
    return claimsText('add', this.#known);
  }

  /** Call when a container or interface is added or removed. */
  wake(): void {
    this.#isDue = true;
    this.loop.wake();
  }

  /** Loads the claims that predate this agent. Keeps the known claims if the kernel has no table. */
  async recall(): Promise<void> {
    await this.#read().catch(() => this.#options.signal.throwIfAborted());
  }

  async #pass(): Promise<void> {
    const { kernel, clock, signal, containers } = this.#options;
    if (containers() === undefined || (!this.#isDue && this.#silent().length === 0)) return;
    this.#isDue = false;
    await this.#read();
    const silent = this.#silent();
    if (silent.length === 0) return;
    // The container's network stack replies and thereby claims its port, whatever its programs do.
    await kernel.greet(silent, { signal });
    await clock.sleep(answerMs, signal);
    await this.#read();
  }

  /**
   * Returns the addresses of running, bound containers that have sent nothing yet. Probing one that is still starting
   * would leave an ARP request pending, which delays or fails its first clients.
   */
  #silent(): string[] {
    const claimed = new Set(this.#known.map(({ mac }) => mac));
    const all = (this.#options.containers() ?? []).filter(({ isStarting }) => isStarting !== true);
    return all.flatMap(({ mac, address }) => (mac === undefined || claimed.has(mac) ? [] : [address]));
  }

  async #read(): Promise<void> {
    const { kernel, signal, onChange } = this.#options;
    const { present, gone } = await kernel.claims({ signal });
    const before = this.text;
    this.#known = present.toSorted((a, b) => a.port.localeCompare(b.port));
    if (this.text !== before) onChange();
    if (gone.length > 0) await kernel.load(claimsText('delete', gone), { signal });
  }
}
