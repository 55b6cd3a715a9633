/** Keeps Skep's ufw or firewalld rules in sync with the cluster's hosts and routes. */
import type { PeerList } from '../../api/hosts/peer-routes.ts';
import type { EdgeGap } from '../../api/routes/edge-shapes.ts';
import { messageOf } from '../../base/core/errors.ts';
import { type Loop, type LoopOptions, startLoop } from '../../base/loop.ts';
import { type FirewallNeeds, firewallWords } from '../../model/firewall.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { RouteGate } from '../edge.ts';
import { type FirewallMemory, nextPeers } from './core/memory.ts';

export interface FirewallOptions
  extends Pick<LoopOptions, 'clock' | 'rng' | 'log' | 'signal'>,
    Pick<FirewallNeeds, 'ports' | 'mesh'> {
  readonly name: string;
  readonly memory: FirewallMemory;
  remember(memory: FirewallMemory): Promise<void>;
  /** Fetches the peer list from the servers. */
  peers(): Promise<PeerList>;
  /** Runs packaging/firewall.sh. */
  change(words: readonly string[]): Promise<void>;
}

const askEveryMs = 10_000;
/** The periodic check restores deleted rules, and removes those for hosts that never joined. */
const checkEveryMs = 5 * 60_000;

export class FirewallKeeper implements RouteGate {
  readonly #options: FirewallOptions;
  readonly #rules: Loop;
  #memory: FirewallMemory;
  #saved: string;
  #openPorts: readonly number[] = [];
  #failure: string | undefined;
  /** Resolves once the signal aborts. The firewall rules are left in place. */
  readonly done: Promise<unknown>;

  constructor(options: FirewallOptions) {
    this.#options = options;
    this.#memory = options.memory;
    this.#saved = JSON.stringify(options.memory);
    const loop = (name: string, everyMs: number, pass: () => Promise<void>): Loop =>
      startLoop({ ...options, name, everyMs, pass, isOnBeat: true, debounceMs: 0, maxDelayMs: 0 });
    // Use two loops, so an unresponsive server does not delay a new route.
    this.#rules = loop('firewall', checkEveryMs, () => this.#apply());
    this.done = Promise.all([this.#rules.done, loop('firewall-peers', askEveryMs, () => this.#ask()).done]);
  }

  get troubles(): readonly HostProblem[] {
    return this.#failure === undefined ? [] : [{ code: 'network.firewall-rules', reason: this.#failure }];
  }

  open(routePorts: readonly number[]): void {
    this.#learn({ ...this.#memory, routePorts: [...routePorts] });
  }

  gaps(): EdgeGap[] {
    const closed = this.#memory.routePorts.filter((port) => !this.#openPorts.includes(port));
    if (this.#failure !== undefined)
      return closed.map((port) => ({ port, reason: `port ${port} may be blocked: ${this.#failure}` }));
    return closed.length === 0 ? [] : [{ reason: 'updating firewall rules', isUnderWay: true }];
  }

  #learn(memory: FirewallMemory): void {
    if (JSON.stringify(memory) === JSON.stringify(this.#memory)) return;
    this.#memory = memory;
    this.#rules.hurry();
  }

  /** Leaves the rules unchanged if no server responds. Other parts of the agent report that outage. */
  async #ask(): Promise<void> {
    const { name, mesh } = this.#options;
    const listed = await this.#options.peers().catch(() => undefined);
    if (listed === undefined) return;
    const others = { ...listed, rows: listed.rows.filter((peer) => peer.name !== name) };
    this.#learn({ ...this.#memory, peers: nextPeers(this.#memory.peers ?? [], others, mesh !== undefined) });
  }

  async #apply(): Promise<void> {
    const { ports, mesh } = this.#options;
    const memory = this.#memory;
    const { peers, routePorts } = memory;
    const words = firewallWords({ ports, mesh, routePorts, peers: peers?.map((one) => one.address) ?? [] });
    try {
      // Until the other hosts are known, rules are only added, never removed.
      await this.#options.change([peers === undefined ? 'admit' : 'keep', ...words]);
    } catch (error) {
      this.#failure = messageOf(error).slice(0, 256);
      throw error;
    }
    this.#failure = undefined;
    this.#openPorts = routePorts;
    if (JSON.stringify(memory) === this.#saved) return;
    await this.#options.remember(memory);
    this.#saved = JSON.stringify(memory);
  }
}
