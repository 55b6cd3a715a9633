/** Calls the real handlers on a random server. Every error must be from the catalogue, and every call must finish. */

import { SkepError } from '../../src/base/core/errors.ts';
import { intBetween, type Rng } from '../../src/base/core/rng.ts';
import { defaults } from '../../src/model/defaults.ts';
import type { ApiContext, Call } from '../../src/server/context.ts';
import type { Cluster } from './cluster.ts';

/** Every handler must finish within this time. */
const callMaxMs = defaults.changeCallMs;

export interface CallStats {
  calls: number;
  acknowledged: number;
  refused: number;
  unanswered: number;
}

export class Client {
  readonly stats: CallStats = { calls: 0, acknowledged: 0, refused: 0, unanswered: 0 };
  readonly cluster: Cluster;
  readonly rng: Rng;
  /** Calls in flight. */
  readonly open = new Set<AbortController>();

  constructor(cluster: Cluster, rng: Rng) {
    this.cluster = cluster;
    this.rng = rng;
  }

  /** Calls a running server. If it dies or stops in the meantime, the response never arrives. */
  call(what: string, work: (context: ApiContext, call: Call) => Promise<unknown>): void {
    const { world, servers, fail } = this.cluster;
    const server = this.oneOf(servers.filter(({ running }) => running !== undefined));
    const running = server?.running;
    if (server === undefined || running === undefined) return;
    this.stats.calls += 1;
    const tell = (outcome: string): void => world.log.add('client', `${server.name}: ${what}: ${outcome}`);
    const hangUp = new AbortController();
    this.open.add(hangUp);
    const { process } = running;
    const disturbances = process.isPaused ? -1 : process.disturbances;
    const late = world.clock.after(callMaxMs, () => {
      this.open.delete(hangUp);
      this.stats.unanswered += 1;
      hangUp.abort(new SkepError('Cancelled', 'the client hung up'));
      tell('no answer');
      if (process.disturbances > disturbances) return;
      fail(`the API did not answer "${what}" within ${callMaxMs} ms`);
    });
    const end = (): void => {
      late.cancel();
      this.open.delete(hangUp);
    };
    process.deliver(() => {
      work(running.api, { actor: 'operator', signal: hangUp.signal }).then(
        () => {
          end();
          this.stats.acknowledged += 1;
          tell('done');
        },
        (error: unknown) => {
          end();
          this.stats.refused += 1;
          const isKnown = error instanceof SkepError && error.code !== 'Internal';
          tell(isKnown ? `${error.code}: ${error.message}` : String(error));
          if (!isKnown)
            fail(`the API broke on "${what}": ${error instanceof Error ? error.stack : String(error)}`);
        },
      );
    });
  }

  oneOf<T>(all: readonly T[]): T | undefined {
    return all.length === 0 ? undefined : all[intBetween(this.rng, 0, all.length - 1)];
  }
}
