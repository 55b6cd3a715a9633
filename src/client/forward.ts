/**
 * Listens on a port of this machine, and opens a stream to a container for each connection. The server chooses the
 * instance each time, so a forward outlives instances and servers. A connection does not.
 */
import { once } from 'node:events';
import { type AddressInfo, createServer, type Server, type Socket } from 'node:net';
import { freeing } from '../base/buffers.ts';
import { type Clock, untilAborted } from '../base/clock.ts';
import { errnoOf } from '../base/core/errno.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import { tcpPipe } from '../base/tcp-pipe.ts';
import type { Client } from './client.ts';
import { type DataStream, openDataStream } from './copy-forward.ts';
import type { PortPair } from './core/port-pair.ts';

export const forwardHost = '127.0.0.1';
/** How long a new connection waits for an instance or server. Long enough for a restart or an election. */
const patienceMs = 60_000;
const firstRetryMs = 200;
const maxRetryMs = 2_000;
const answerDeadlineMs = 5_000;
const connectionsMax = 512;

export interface ForwardOptions extends PortPair {
  /** `db`, `db/1`, or with `task` the name of a task. */
  readonly target: string;
  readonly task?: boolean | undefined;
  /** One client per available server. */
  clients(): readonly [Client, ...Client[]];
  readonly clock: Clock;
  /** Ends the forward and resets its connections. */
  readonly signal: AbortSignal;
  /** Called when the error or the instance changes. `trouble` is '' while connections work. */
  onState(state: { readonly trouble: string; readonly instance: string }): void;
}

export interface Forward {
  readonly local: number;
  /** The instance that got the last connection. */
  readonly instance: string;
  /** How many connections are open. */
  readonly connections: number;
}

/** Throws when the cluster refuses the forward now, or when the local port cannot be used. */
export async function startForward(options: ForwardOptions): Promise<Forward> {
  const forward = new RunningForward(options);
  await forward.start();
  return forward;
}

const textOf = ({
  message,
  hint,
}: {
  readonly message: string;
  readonly hint?: string | undefined;
}): string => (hint === undefined ? message : `${message} (${hint})`);

class RunningForward implements Forward {
  local = 0;
  instance = '';
  readonly #options: ForwardOptions;
  readonly #open = new Set<AbortController>();
  #trouble = '';
  /** The server to use. Defaults to the first client. */
  #server: Client | undefined;

  constructor(options: ForwardOptions) {
    this.#options = options;
  }

  get connections(): number {
    return this.#open.size;
  }

  async start(): Promise<void> {
    const { signal } = this.#options;
    const check = await this.#openStream(signal, true);
    this.instance = check.opened.instance ?? '';
    await check.done().finally(() => check.close());
    const settings = { allowHalfOpen: true, pauseOnConnect: true, noDelay: true };
    const server = createServer(settings, (socket) => void this.#serve(socket));
    server.maxConnections = connectionsMax;
    this.local = await listen(server, this.#options);
    server.on('error', (error) => this.#report(messageOf(error)));
    untilAborted(signal).catch(() => {
      server.close();
      for (const connection of this.#open) connection.abort();
    });
  }

  #report(trouble: string, instance = this.instance): void {
    if (trouble === this.#trouble && instance === this.instance) return;
    [this.#trouble, this.instance] = [trouble, instance];
    this.#options.onState({ trouble, instance });
  }

  #openStream(signal: AbortSignal, check?: true): Promise<DataStream> {
    const { target, task = false, remote: port } = this.#options;
    const client = this.#server ?? this.#options.clients()[0];
    const query = { kind: 'forward' as const, target, task, port, check };
    return openDataStream(client, query, { signal, onNotice: (notice) => this.#report(textOf(notice)) });
  }

  async #openPatiently(signal: AbortSignal): Promise<DataStream> {
    const { clock } = this.#options;
    const giveUpAt = clock.monotonic() + patienceMs;
    for (let waitMs = firstRetryMs; ; waitMs = Math.min(2 * waitMs, maxRetryMs)) {
      try {
        return await this.#openStream(signal);
      } catch (error) {
        if (!(error instanceof SkepError && error.retryable) || clock.monotonic() > giveUpAt) {
          this.#server = undefined;
          throw error;
        }
        // Report only the first failure, because the message may include a time that changes on each retry.
        if (waitMs === firstRetryMs) this.#report(`${error.message}; queuing new connections`);
        if (error.code === 'Unavailable') this.#server = await this.#answeringServer(signal);
      }
      await clock.sleep(waitMs, signal);
    }
  }

  async #answeringServer(signal: AbortSignal): Promise<Client | undefined> {
    const clients = this.#options.clients();
    if (clients.length === 1) return undefined;
    const limits = { signal, deadlineMs: answerDeadlineMs };
    const asked = clients.map((client) => client.call('version', {}, limits).then(() => client));
    return await Promise.any(asked).catch(() => undefined);
  }

  async #serve(socket: Socket): Promise<void> {
    const pipe = tcpPipe(socket);
    const connection = new AbortController();
    const { signal } = connection;
    this.#open.add(connection);
    try {
      const stream = await this.#openPatiently(signal);
      this.#report('', stream.opened.instance);
      const receive = async (): Promise<void> => {
        for await (const chunk of freeing(stream.read())) await pipe.write(chunk);
        pipe.end();
        await stream.done();
      };
      await Promise.race([Promise.all([receive(), stream.send(pipe.output)]), untilAborted(signal)]);
    } catch (error) {
      pipe.reset();
      // A reset by either program is normal.
      const isUsual = signal.aborted || (error instanceof SkepError && error.code === 'Cancelled');
      if (!isUsual) this.#report(error instanceof SkepError ? textOf(error) : messageOf(error));
    } finally {
      connection.abort();
      this.#open.delete(connection);
    }
  }
}

/** Starts listening and returns the bound port. */
async function listen(server: Server, { local, remote }: PortPair): Promise<number> {
  try {
    await once(server.listen(local, forwardHost), 'listening');
    return (server.address() as AddressInfo).port;
  } catch (error) {
    const other = local < 55_536 ? local + 10_000 : local - 10_000;
    const hint = `use a different local port, as in ${other}:${remote}, or use :${remote} to pick a free port automatically`;
    if (errnoOf(error) === 'EADDRINUSE')
      throw new SkepError('ResourceExists', `local port ${local} is already in use`, { hint });
    const why = errnoOf(error) === 'EACCES' ? 'it requires root' : messageOf(error);
    throw new SkepError('InvalidRequest', `cannot listen on local port ${local}: ${why}`, { hint });
  }
}
