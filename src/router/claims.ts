/**
 * Follows the claims that the kernel makes for bound containers (core/binding.ts). A flush of the rules would lose them,
 * and neighbours know the MAC addresses by then. So the saved rules have them too.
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
  /** Those for which the rules are in force. Undefined: the kernel has no rules that bind. */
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

  /** For the end of all rules. */
  get text(): string {
    return claimsText('add', this.#known);
  }

  /** A container or an interface has come or gone. */
  wake(): void {
    this.#isDue = true;
    this.loop.wake();
  }

  /** Learns the claims from before this agent. If the kernel has no table, those that are known stay. */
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
    // Its kernel answers, and so claims the port, whatever its programs do.
    await kernel.greet(silent, { signal });
    await clock.sleep(answerMs, signal);
    await this.#read();
  }

  /**
   * The addresses of bound containers that run and have sent nothing yet. After an earlier greeting, the kernel would wait
   * for its unanswered ARP request, and would delay or refuse the first clients.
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
