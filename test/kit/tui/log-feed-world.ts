/** The feed of a logs page, with a fake client whose cells and instances the test controls. */

import { type Control, packFrame } from '../../../src/api/cells/stream-frames.ts';
import type { WatchMessage } from '../../../src/api/endpoints.ts';
import { pause } from '../../../src/base/clock.ts';
import { SkepError } from '../../../src/base/core/errors.ts';
import type { Socket } from '../../../src/base/socket.ts';
import type { Client } from '../../../src/client/client.ts';
import type { StreamOptions } from '../../../src/client/urls.ts';
import type { ActualLrp } from '../../../src/model/actual-lrp.ts';
import type { ClusterConnection } from '../../../src/tui/connection.ts';
import type { LogLine } from '../../../src/tui/core/log-buffer.ts';
import type { LogRequest } from '../../../src/tui/core/log-request.ts';
import { openLogs } from '../../../src/tui/log-feed.ts';
import { buildActual } from '../builders.ts';
import { socketPair } from '../socket-pair.ts';
import { virtualClock } from '../virtual-clock.ts';

const encode = (value: unknown): Uint8Array => new TextEncoder().encode(JSON.stringify(value));

class CellLog {
  readonly query: StreamOptions;
  readonly cut: () => void;
  readonly #socket: Socket;
  constructor(query: StreamOptions, socket: Socket, cut: () => void) {
    this.query = query;
    this.#socket = socket;
    this.cut = cut;
  }
  async opens(): Promise<void> {
    await this.says({ kind: 'opened' });
  }
  async says(control: Control): Promise<void> {
    await this.#socket.send(packFrame('control', encode(control)));
  }
  async line(at: number, text: string, channel: 'stdout' | 'stderr' = 'stdout'): Promise<void> {
    await this.#socket.send(packFrame(channel, encode({ at, text })));
  }
}

export const instance = (index: number): ActualLrp =>
  buildActual({ guid: 'web', index, cellId: 'cell-1', instanceGuid: `guid-${index}`, state: 'RUNNING' });

export class World {
  readonly clock = virtualClock();
  readonly stop = new AbortController();
  readonly logs: CellLog[] = [];
  readonly batches: (readonly LogLine[])[] = [];
  /** Sends a message on the watch, or fails it with an error. */
  #tell: (message: WatchMessage | Error) => void = () => undefined;
  taskState = 'RUNNING';
  exists = true;
  sidecars: { name: string }[] | undefined;
  done: Promise<void> | undefined;

  begin(request: Partial<LogRequest> = {}): this {
    const client: Partial<Client> = {
      openStream: async (query) => {
        const pair = socketPair();
        this.logs.push(new CellLog(query, pair.right, pair.cut));
        return pair.left;
      },
      watch: (_query, { signal }) => this.#watch(signal),
      call: (async (route: string) => {
        if (route === 'getTask') return { guid: 'night', state: this.taskState, cellId: 'cell-2' };
        if (route === 'getLrp' && !this.exists)
          throw new SkepError('ResourceNotFound', 'the service does not exist');
        if (route === 'getLrp' && this.sidecars)
          return { desired: { generation: 1, sidecars: this.sidecars } };
        return { rows: [instance(0), instance(1)], revision: 1 };
      }) as unknown as Client['call'],
    };
    const connection: ClusterConnection = {
      client: client as Client,
      suspect: () => undefined,
      change: async (ms, signal) => void (await pause(this.clock, ms, signal)),
    };
    const options = {
      connection,
      clock: this.clock,
      signal: this.stop.signal,
      timeOf: (at: number) => `at ${at}`,
      request: { target: { lrp: 'web' }, tail: 100, previous: false, ...request },
    };
    this.done = (async () => {
      for await (const lines of openLogs(options)) this.batches.push(lines);
    })();
    return this;
  }

  async *#watch(signal: AbortSignal): AsyncGenerator<WatchMessage> {
    const queue: (WatchMessage | Error)[] = [];
    let wake = (): void => undefined;
    this.#tell = (message) => {
      queue.push(message);
      wake();
    };
    signal.addEventListener('abort', () => wake());
    while (!signal.aborted) {
      const next = queue.shift();
      if (next instanceof Error) throw next;
      if (next !== undefined) yield next;
      else await new Promise<void>((resolve) => (wake = resolve));
    }
  }

  async instances(...rows: ActualLrp[]): Promise<void> {
    await this.clock.settle();
    this.#tell({
      type: 'snapshot',
      revision: 1,
      rows: rows.map((row) => ({ key: `web/${row.index}`, row })),
    });
    await this.clock.settle();
  }
  stale(reason: string): void {
    this.#tell({ type: 'stale', reason });
  }
  breakWatch(): void {
    this.#tell(new SkepError('Unavailable', 'the server has gone'));
  }
  log(at: number): CellLog {
    const log = this.logs[at];
    if (log === undefined) throw new Error(`no log ${at} was opened`);
    return log;
  }
  get lines(): readonly LogLine[] {
    return this.batches.flat();
  }
  texts(): string[] {
    return this.lines.map(({ source, text }) => (source === '' ? text : `${source}: ${text}`));
  }
  async end(): Promise<void> {
    this.stop.abort();
    await this.done;
  }
}
