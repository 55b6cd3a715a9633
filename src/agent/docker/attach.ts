/**
 * Attaches a client to a container's main process. The client sees only new output, and detaching does not stop the
 * process.
 */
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
 * Keeps stdin open for the next client, except for an interactive container, which has only one.
 * @throws NotRunning if the container has exited, or InvalidRequest for input to a container whose stdin is closed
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
      // A read-only client must not resize the process's terminal.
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
  // Ignore `endInput`, because the engine would end the output too.
  return { ...console, hasTerminal: config.Tty, endInput: () => undefined };
}

/** Sends no request body. dockerode's method would send one, which Podman passes on as input. */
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

/** Returns the exit status, or undefined if the container is still running or was removed. */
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
