/**
 * Background load that creates, scales and removes LRPs and runs tasks through any available server. Changes to one
 * name are sequential, and every outcome is recorded.
 */

import type { RouteInput, RouteName, RouteOutput } from '../../../src/api/endpoints.ts';
import { pause } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import { intBetween, type Rng } from '../../../src/base/core/rng.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Client } from '../../../src/client/client.ts';
import type { Write } from '../checker/evidence.ts';
import type { Marks } from './marks.ts';
import { must } from './rig.ts';

export const image = 'skep-test/busybox:1';

export interface Load {
  /** In chronological order for each name. */
  readonly writes: Write[];
  /** The start time and duration of each acknowledged write. */
  readonly latencies: readonly { readonly askedAt: number; readonly ms: number }[];
  /** Stops the load and waits for changes in flight. */
  stop(): Promise<void>;
}

export interface LoadOptions {
  readonly clients: readonly Client[];
  readonly rng: Rng;
  readonly marks: Marks;
  /** The prefix of all generated names. */
  readonly prefix: string;
  /** From `measureSlowdown`. Containers are started and stopped this many times less often. */
  readonly slowdown: number;
}

/** Machines on which `docker run` takes at most this long get the full load. */
const referenceRunMs = 300;

/**
 * How much slower this machine starts containers than the reference. All hosts share its cores, so at a fixed rate
 * Docker alone saturates a slow machine, and a scenario measures the backlog instead of the recovery.
 */
export async function measureSlowdown(host: string): Promise<number> {
  const runs = 3;
  const elapsedNs = await must(
    host,
    `from=$(date +%s%N)
    for _ in $(seq ${runs}); do docker run --rm ${image} true; done
    echo $(($(date +%s%N) - from))`,
  );
  return Math.max(1, Number(elapsedNs) / 1e6 / runs / referenceRunMs);
}

/** Keeps using one server, and moves to the next when it is unavailable. */
class Turns {
  readonly #clients: readonly Client[];
  #at: number;

  constructor(clients: readonly Client[], at: number) {
    this.#clients = clients;
    this.#at = at;
  }

  async call<N extends RouteName>(name: N, input: RouteInput<N>): Promise<RouteOutput<N>> {
    const client = this.#clients[this.#at % this.#clients.length] as Client;
    try {
      return await client.call(name, input, { signal: AbortSignal.timeout(8_000), deadlineMs: 6_000 });
    } catch (error) {
      if (!(error instanceof SkepError) || error.code === 'Unavailable') this.#at += 1;
      throw error;
    }
  }
}

export function startLoad({ clients, rng, marks, prefix, slowdown }: LoadOptions): Load {
  const writes: Write[] = [];
  const latencies: { askedAt: number; ms: number }[] = [];
  const stop = new AbortController();
  const ask = async (
    change: Pick<Write, 'guid' | 'kind' | 'instances'>,
    make: () => Promise<{ readonly revision: number }>,
  ): Promise<Write['outcome']> => {
    const askedAt = Date.now();
    try {
      const { revision } = await make();
      writes.push({ ...change, askedAt, outcome: 'acknowledged', revision });
      latencies.push({ askedAt, ms: Date.now() - askedAt });
      return 'acknowledged';
    } catch (error) {
      // Any other error is an explicit rejection, so nothing was written.
      const isUnsure =
        !(error instanceof SkepError) || error.code === 'Unavailable' || error.code === 'Internal';
      writes.push({ ...change, askedAt, outcome: isUnsure ? 'unsure' : 'refused' });
      return isUnsure ? 'unsure' : 'refused';
    }
  };
  const rest = (lowMs: number, highMs: number, factor: number): Promise<boolean> =>
    pause(systemClock, Math.round(intBetween(rng, lowMs, highMs) * factor), stop.signal);

  /** A worker without containers writes at the full rate on any machine. */
  async function lrps(worker: number, hasContainers: boolean): Promise<void> {
    const turns = new Turns(clients, worker);
    const factor = hasContainers ? slowdown : 1;
    const pickInstances = (low: number, high: number): number =>
      hasContainers ? intBetween(rng, low, high) : 0;
    for (let turn = 0; !stop.signal.aborted; turn++) {
      const guid = `${prefix}-load-${worker}-${turn}`;
      const first = pickInstances(1, 2);
      await ask({ guid, kind: 'lrp', instances: first }, () =>
        turns.call('desireLrp', { body: sleeper(guid, first) }),
      );
      await rest(500, 2_000, factor);
      for (let times = intBetween(rng, 1, 3); times > 0 && !stop.signal.aborted; times--) {
        const instances = pickInstances(0, 3);
        const update = { params: { guid }, body: { instances } };
        await ask({ guid, kind: 'lrp', instances }, () => turns.call('updateLrp', update));
        await rest(500, 2_000, factor);
      }
      if (stop.signal.aborted && turn > 0) return;
      await ask({ guid, kind: 'lrp', instances: undefined }, () =>
        turns.call('removeLrp', { params: { guid } }),
      );
    }
  }

  async function tasks(): Promise<void> {
    const turns = new Turns(clients, 0);
    for (let turn = 0; !stop.signal.aborted; turn++) {
      const guid = `${prefix}-task-${turn}`;
      const script = `${marks.command(guid)}; sleep 1`;
      const body = {
        guid,
        image,
        memoryMb: 16,
        action: { kind: 'run' as const, args: ['sh', '-c', script] },
      };
      await ask({ guid, kind: 'task', instances: 1 }, () => turns.call('desireTask', { body }));
      await rest(1_000, 2_500, slowdown);
    }
  }

  const working = [lrps(0, true), lrps(1, true), lrps(2, false), tasks()];
  return {
    writes,
    latencies,
    async stop() {
      stop.abort();
      await Promise.all(working);
    },
  };
}

/** An idle LRP that stops quickly. */
export const sleeper = (guid: string, instances: number, memoryMb = 16) => ({
  guid,
  instances,
  image,
  memoryMb,
  stopGraceMs: 1_000,
  action: { kind: 'run' as const, args: ['sleep', '1000000'] },
});
