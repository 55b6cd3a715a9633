/** Ends the connections of clients whose server has vanished. See ../core/stranded.ts. */
import { connect } from 'node:net';
import { type Clock, pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import { establishedFlows, nudgeText, type TcpFlow } from '../core/stranded.ts';
import { runTool } from './program.ts';

/** Idle connections survive a network partition that is shorter than this interval. */
const nudgeEveryMs = 20_000;
/** Enough rounds to outlast an automatic failover. */
const rounds = 6;
const flowsMax = 20_000;
const batchSize = 500;
const sendMs = 100;

export class StrandedClients {
  readonly #clock: Clock;
  readonly #log: Log;
  /** The number of rounds left for each flow. */
  readonly #flows = new Map<TcpFlow, number>();
  /** The clients of each fenced container, by its address. */
  readonly #fenced = new Map<string, Promise<TcpFlow[]>>();
  readonly #blocked: Record<string, readonly string[]> = {};
  #isRunning = false;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  add(flows: readonly TcpFlow[], signal: AbortSignal): void {
    for (const flow of flows.slice(0, flowsMax - this.#flows.size)) this.#flows.set(flow, rounds);
    if (!this.#isRunning) void this.#run(signal);
  }

  /** A fenced container cannot close its connections. They are listed early, because Docker deletes them when it stops. */
  trackFence(blocked: readonly string[], signal: AbortSignal, by: 'fence' | 'gate' = 'fence'): void {
    this.#blocked[by] = blocked;
    const addresses = Object.values(this.#blocked).flat();

    for (const [address, flows] of this.#fenced) {
      if (addresses.includes(address)) continue;
      this.#fenced.delete(address);
      void flows.then((found) => this.add(found, signal));
    }

    for (const address of addresses.filter((one) => !this.#fenced.has(one))) {
      const listed = runTool('conntrack', ['-L', '-p', 'tcp', '-r', address], { signal });
      this.#fenced.set(
        address,
        listed.then(establishedFlows, (error: unknown) => this.#warn(error)),
      );
    }
  }

  #warn(error: unknown): [] {
    this.#log.warn('network.clients_not_reset', { reason: messageOf(error) });
    return [];
  }

  async #run(signal: AbortSignal): Promise<void> {
    this.#isRunning = true;

    while (this.#flows.size > 0) {
      const due = [...this.#flows];
      if (!(await pause(this.#clock, nudgeEveryMs, signal))) break;

      for (const [flow, left] of due) {
        if (left > 1) this.#flows.set(flow, left - 1);
        else this.#flows.delete(flow);
      }
      await this.#nudge(
        due.map(([flow]) => flow),
        signal,
      ).catch((error: unknown) => this.#warn(error));
    }
    this.#isRunning = false;
  }

  async #nudge(flows: readonly TcpFlow[], signal: AbortSignal): Promise<void> {
    for (let start = 0; start < flows.length; start += batchSize) {
      const batch = flows.slice(start, start + batchSize);
      await runTool('nft', ['-f', '-'], { signal, input: nudgeText(batch) });

      const sockets = batch.map(({ client, clientPort }) =>
        connect(clientPort, client).on('error', () => undefined),
      );
      await pause(this.#clock, sendMs, signal);
      for (const socket of sockets) socket.destroy();
    }
    await runTool('nft', ['-f', '-'], { signal, input: nudgeText([]) });
  }
}
