/**
 * Turns a raw connection into process streams for `exec` and `attach`. The output must be consumed for anything to
 * progress. The connection closes when the reader stops or the signal aborts.
 */
import type { Duplex } from 'node:stream';
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessStream } from '../runtime.ts';
import type { Engine } from './engine.ts';
import { demultiplex, type Frame } from './frames.ts';

export interface ConsoleOptions {
  readonly engine: Engine;
  /** Describes the operation in messages, such as `run a command in container 3f2a…`. */
  readonly what: string;
  readonly connection: Duplex;
  readonly tty: boolean;
  readonly signal: AbortSignal;
  resize: ProcessStream['resize'];
  kill: ProcessStream['kill'];
  /** Called once, when the process closes its output. */
  exitCode(): Promise<number | undefined>;
  /** Called when this side ended the connection, while the process may still run. */
  onLeft(): void;
}

export function openConsole(options: ConsoleOptions): ProcessStream {
  const { connection, signal, engine, what } = options;
  const exit = Promise.withResolvers<number | undefined>();
  // Avoids an unhandled rejection. Callers that await the exit status still get the error.
  exit.promise.catch(() => undefined);
  let ended = false;

  const leave = (): void => {
    if (ended) return;
    ended = true;
    signal.removeEventListener('abort', leave);
    connection.destroy();
    exit.resolve(undefined);
    options.onLeft();
  };
  /** Called once the process has closed its output. */
  const finish = async (): Promise<void> => {
    ended = true;
    signal.removeEventListener('abort', leave);
    connection.destroy();
    await options.exitCode().then(exit.resolve, exit.reject);
  };
  // Without a listener, an error between two reads would end the agent. The next read reports it.
  connection.on('error', (error) => engine.log.debug('console.error', { what, reason: error.message }));
  if (signal.aborted) leave();
  else signal.addEventListener('abort', leave, { once: true });

  async function* output(): AsyncGenerator<Frame> {
    try {
      yield* options.tty ? raw(connection) : demultiplex(connection);
      if (!ended) await finish();
    } catch (error) {
      if (!signal.aborted) throw engine.translate(error, what);
    } finally {
      leave();
    }
  }

  return {
    output: output(),
    write: (data) => write(connection, data, () => ended),
    endInput: () => void connection.end(),
    resize: options.resize,
    kill: options.kill,
    exitCode: exit.promise,
  };
}

async function* raw(source: AsyncIterable<Uint8Array>): AsyncGenerator<Frame> {
  for await (const data of source) yield { stream: 'stdout', data };
}

function write(connection: Duplex, data: Uint8Array, ended: () => boolean): Promise<void> {
  const gone = (): SkepError => new SkepError('NotRunning', 'cannot send input: the process has exited');
  if (ended() || connection.writableEnded || connection.destroyed) return Promise.reject(gone());
  return new Promise((resolve, reject) => {
    connection.write(data, (error) => (error ? reject(gone()) : resolve()));
  });
}
