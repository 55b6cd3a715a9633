/**
 * Sends continuous HTTP requests to every ready instance of a service. It refreshes the instance list twice a second,
 * as a proxy would, and never retries.
 */

import type { InstanceView } from '../../../src/api/workloads/row-shapes.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';

export interface Served {
  /** Identifies the instance in failure messages. */
  readonly name: string;
  readonly url: string;
}

export interface HttpLoad {
  asked: number;
  readonly failed: string[];
  /** The fewest instances that were ready at one time. */
  least: number;
  stop(): Promise<void>;
}

const listEveryMs = 500;
const askEveryMs = 100;
const never = new AbortController().signal;

/** @param list the instances that are ready now */
export function startHttpLoad(list: () => Promise<readonly Served[]>): HttpLoad {
  const end = new AbortController();
  const load: HttpLoad = {
    asked: 0,
    failed: [],
    least: Number.POSITIVE_INFINITY,
    async stop() {
      end.abort();
      await working;
    },
  };
  let served: readonly Served[] = [];
  async function readList(): Promise<void> {
    served = await list();
    load.least = Math.min(load.least, served.length);
  }
  async function repeat(pauseMs: number, act: () => Promise<unknown>): Promise<void> {
    do {
      await act();
      await systemClock.sleep(pauseMs, never);
    } while (!end.signal.aborted);
  }
  const askAll = () => Promise.all(served.map((one) => askOne(one, load)));
  // Slow responses must not delay the refresh, because an old instance stops 2 s after leaving the list.
  const working = readList().then(() =>
    Promise.all([repeat(listEveryMs, readList), repeat(askEveryMs, askAll)]),
  );
  // A failure to read the list is rethrown by `stop`.
  working.catch(() => undefined);
  return load;
}

async function askOne({ name, url }: Served, load: HttpLoad): Promise<void> {
  load.asked += 1;
  try {
    const answer = await fetch(url, {
      signal: AbortSignal.timeout(10_000),
      headers: { connection: 'close' },
    });
    await answer.arrayBuffer();
    if (!answer.ok) load.failed.push(`${name}: ${answer.status}`);
  } catch (error) {
    const { cause } = error as { cause?: unknown };
    load.failed.push(`${name}: ${String(cause ?? error)}`);
  }
}

/** The ready instances of an LRP, one for each index. */
export function readyOf(rows: readonly InstanceView[], path = '/'): Served[] {
  const ready = rows.filter(({ routable, state }) => routable && state === 'RUNNING');
  return ready.flatMap(({ guid, index, presence, definition = 1, netInfo }) => {
    const port = netInfo?.ports[0]?.hostPort;
    const name = `${guid}/${index} of definition ${definition} (${presence})`;
    return port === undefined ? [] : [{ name, url: `http://${netInfo?.address}:${port}${path}` }];
  });
}
