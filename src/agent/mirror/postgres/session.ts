/** A psql session inside a database's container. It works before Skep has changed anything about that container. */

import { within } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { spanOf } from '../../../base/core/words.ts';
import type { ProcessStream } from '../../runtime.ts';
import type { MirrorHost } from '../ports.ts';
import type { SqlQuery } from './core/queries.ts';
import { sessionScript } from './core/scripts.ts';

type Host = Pick<MirrorHost, 'runtime' | 'clock' | 'signal'>;

const queryTimeoutMs = 20_000;
const responseMaxChars = 2 ** 20;
/** psql exits at the end of its input, unless a query hangs. */
const exitGraceMs = 5_000;

/** The values of libpq's `replication` parameter. Replication connections do not count towards max_connections. */
const connections = { ordinary: 'false', logical: 'database', physical: 'true' } as const;
type Connection = keyof typeof connections;

export class PsqlSession {
  readonly #host: Host;
  readonly #containerId: string;
  readonly #connection: Connection;
  #open: { readonly psql: ProcessStream; readonly lines: AsyncGenerator<string, never> } | undefined;
  #stop = new AbortController();

  constructor(host: Host, containerId: string, connection: Connection = 'ordinary') {
    this.#connection = connection;
    this.#host = host;
    this.#containerId = containerId;
  }

  /**
   * Runs one query at a time. Any failure ends the session, and the next query opens a new one.
   * Throws `InvalidConfig` if a running server or its container rejects the session.
   */
  query<T>(query: SqlQuery<T>, timeoutMs = queryTimeoutMs): Promise<T> {
    return this.#run(query, timeoutMs, this.#connection).catch((error: unknown) => {
      // The pool may be full. The server's error message is localized, so retry on any rejection.
      if (this.#connection !== 'ordinary' || !isRejection(error)) throw error;
      return this.#run(query, timeoutMs, 'logical');
    });
  }

  async #run<T>({ sql, schema }: SqlQuery<T>, timeoutMs: number, connection: Connection): Promise<T> {
    const late = () => new SkepError('Timeout', `a query timed out after ${spanOf(timeoutMs)}`);
    try {
      return schema.parse(
        JSON.parse(await within(this.#host.clock, timeoutMs, late, this.#send(sql, connection))),
      );
    } catch (error) {
      this.close();
      throw error;
    }
  }

  close(): void {
    const stop = this.#stop;
    this.#open?.psql.endInput();
    this.#host.clock.after(this.#open ? exitGraceMs : 0, () => stop.abort());

    this.#open = undefined;
    this.#stop = new AbortController();
  }

  async #send(sql: string, connection: Connection): Promise<string> {
    if (this.#open === undefined) {
      const signal = AbortSignal.any([this.#host.signal, this.#stop.signal]);
      const command = {
        args: ['sh', '-c', sessionScript, 'sh', connections[connection]],
        tty: false,
        stdin: true,
        signal,
      };
      const psql = await this.#host.runtime.exec(this.#containerId, command);
      this.#open = { psql, lines: responses(psql) };
    }

    // If psql has exited, its output explains why.
    const { psql, lines } = this.#open;
    await psql.write(Buffer.from(`${sql}\n`)).catch(() => undefined);
    return (await lines.next()).value;
  }
}

export const isRejection = (error: unknown): boolean =>
  error instanceof SkepError && error.code === 'InvalidConfig';

async function* responses({ output }: ProcessStream): AsyncGenerator<string, never> {
  const decoder = new TextDecoder();
  let [line, errors] = ['', ''];

  for await (const { stream, data } of output) {
    if (stream === 'stderr') errors = (errors + Buffer.from(data).toString()).slice(-1_000);
    else line += decoder.decode(data, { stream: true });

    if (line.length > responseMaxChars) throw new SkepError('TooLarge', 'psql printed too much output');
    if (!line.endsWith('\n')) continue;
    yield line;
    [line, errors] = ['', ''];
  }

  const reason = /(?:FATAL|ERROR): +(.*)/.exec(errors)?.[1] ?? errors.trim().split('\n')[0];
  const isTransient =
    !reason || /database system|terminating|no server socket|Connection refused|server closed/.test(errors);
  throw new SkepError(isTransient ? 'Unavailable' : 'InvalidConfig', reason || 'psql exited unexpectedly');
}
