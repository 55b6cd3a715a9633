/** Connects a client to the main process of a container. The client sees only new output. Leaving ends nothing. */
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import { SkepError } from '../../base/core/errors.ts';
import type { ProcessStream, Runtime } from '../runtime.ts';
import { openConsole } from './console.ts';
import { engineStatus } from './docker-errors.ts';
import type { Engine } from './engine.ts';
import { detachKeys } from './exec.ts';

/** The engine closes the streams a moment before it knows that the process has ended. */
const settleDeadlineMs = 2_000;
const settlePollMs = 10;

/**
 * Input never ends, so that the next client can still type. Only an interactive container has no next client.
 * @throws NotRunning when the container has ended. InvalidRequest for input to a container that takes none
 */
export async function attachTo(
  engine: Engine,
  id: string,
  options: Parameters<Runtime['attach']>[1],
): Promise<ProcessStream> {
  const { signal, stdin, beforeStart = false } = options;
  const what = `attach to container ${id.slice(0, 12)}`;
  const { State: state, Config: config } = await engine.call({ what, signal }, (docker, abortSignal) =>
    docker.getContainer(id).inspect({ abortSignal }),
  );
  if (!state.Running && !beforeStart)
    throw new SkepError('NotRunning', `cannot ${what}: it is ${state.Status}, not running`);
  if (stdin && !config.OpenStdin) {
    throw new SkepError('InvalidRequest', `cannot ${what} with input: its stdin is closed`, {
      hint: "attach without input, or use 'skep exec'. To keep stdin open for a Compose service, set stdin_open: true",
    });
  }
  const connection = await engine.call({ what, signal }, (docker, abortSignal) =>
    connect(docker, id, stdin, abortSignal),
  );
  const console = openConsole({
    engine,
    what,
    connection,
    tty: config.Tty,
    signal,
    async resize({ rows: h, columns: w }) {
      // Somebody who only watches must not change what the process draws.
      if (!config.Tty || !stdin) return;
      await engine.call({ what, signal }, (docker, abortSignal) =>
        docker.getContainer(id).resize({ h, w, abortSignal }),
      );
    },
    async kill(signalName) {
      await engine.call(
        { what: `send ${signalName} to container ${id.slice(0, 12)}`, signal },
        (docker, abortSignal) => docker.getContainer(id).kill({ signal: signalName, abortSignal }),
      );
    },
    exitCode: () => exitCode(engine, id, signal),
    onLeft: () => undefined,
  });
  if (beforeStart) return { ...console, hasTerminal: config.Tty };
  // The engine ends the output when the client ends its input, so that does nothing here.
  return { ...console, hasTerminal: config.Tty, endInput: () => undefined };
}

/** Sends no body. The method of dockerode would send one, and Podman would pass it on as input. */
function connect(docker: Docker, id: string, stdin: boolean, abortSignal: AbortSignal): Promise<Duplex> {
  return new Promise((resolve, reject) => {
    docker.modem.dial(
      {
        path: `/containers/${id}/attach?`,
        method: 'POST',
        options: { stream: true, stdin, stdout: true, stderr: true, logs: false, detachKeys },
        file: Buffer.alloc(0),
        headers: { 'Content-Type': 'text/plain' },
        abortSignal,
        isStream: true,
        hijack: true,
        openStdin: false,
        statusCodes: { 101: true, 200: true, 404: 'no such container', 500: 'server error' },
      },
      (error, stream) => (error ? reject(error) : resolve(stream as Duplex)),
    );
  });
}

/** Undefined when the container still runs, or was removed. */
async function exitCode(engine: Engine, id: string, signal: AbortSignal): Promise<number | undefined> {
  const what = `get the exit status of container ${id.slice(0, 12)}`;
  for (const giveUpAt = engine.clock.monotonic() + settleDeadlineMs; ; ) {
    const state = await engine.call({ what, signal }, async (docker, abortSignal) => {
      try {
        return (await docker.getContainer(id).inspect({ abortSignal })).State;
      } catch (error) {
        if (engineStatus(error) === 404) return undefined;
        throw error;
      }
    });
    if (state === undefined) return undefined;
    if (!state.Running) return state.ExitCode;
    if (engine.clock.monotonic() >= giveUpAt) return undefined;
    await engine.clock.sleep(settlePollMs, signal);
  }
}
