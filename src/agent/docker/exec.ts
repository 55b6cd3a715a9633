/** Runs another process in a container, with its streams, terminal size, signals and exit status. */

import { lstatSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import type Docker from 'dockerode';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { onceSized } from '../core/console-args.ts';
import type { ExecOptions, ProcessStream, TerminalSize } from '../runtime.ts';
import { openConsole } from './console.ts';
import type { Engine } from './engine.ts';
import { type ExecSignaller, execSignaller, inspectUntil } from './exec-processes.ts';
import type { Frame } from './frames.ts';
import { noteLeft, refuseMoreLeft } from './left-execs.ts';

// When the engine cannot start a command, it writes the reason as if the command had written it, and reports status
// 126.

/** Docker's message, then Podman 4.3's. */
const refusal =
  /^OCI runtime exec failed: |^Error: .*: OCI (?:runtime attempted to invoke a command that was not found|permission denied|runtime error)/;
const missing = /executable file (?:\S+ )?not found|no such file or directory/i;
/** Extra text that Podman adds. */
const plumbing = /^Error: read unixpacket .*\r?\n?/gm;
const cannotRun = 126;
const notFound = 127;

interface RefusalReader {
  /** The same output, but with the engine's error on stderr. A terminal has only one stream. */
  read(output: AsyncIterable<Frame>): AsyncGenerator<Frame>;
  /** Maps 126 to 127 if the command does not exist, as POSIX requires. */
  statusOf(status: number | undefined): number | undefined;
}

const isPlumbing = ({ data }: Frame): boolean => new TextDecoder().decode(data).replace(plumbing, '') === '';

export function refusalReader(): RefusalReader {
  let reason = '';
  return {
    async *read(output) {
      let isFirst = true;
      for await (const frame of output) {
        const text = isFirst ? new TextDecoder().decode(frame.data) : '';
        isFirst = false;
        if (refusal.test(text)) {
          reason = text;
          yield { stream: 'stderr', data: new TextEncoder().encode(text.replace(plumbing, '')) };
        } else if (reason === '' || !isPlumbing(frame)) {
          yield frame;
        }
      }
    },
    statusOf: (status) => (status === cannotRun && missing.test(reason) ? notFound : status),
  };
}

/** Gives a shell time to save its history. */
const hangUpGraceMs = 1_000;
/**
 * The engine's detach key sequence. The engine buffers the first key until the next arrives. The default starts with
 * Ctrl-P, which recalls the previous command. Ctrl-@ only sets a mark, so the delay goes unnoticed.
 */
export const detachKeys = 'ctrl-@,ctrl-^';

/**
 * Starts a process. It exits with 127 if the command is missing, or 126 if it cannot be run, with the reason on stderr.
 * Aborting the signal kills the process, because nothing else would stop it.
 * @throws NotRunning if the container has exited; ResourceNotFound if it does not exist
 */
export async function execIn(engine: Engine, id: string, options: ExecOptions): Promise<ProcessStream> {
  const { signal, tty } = options;
  const what = `run a command in container ${id.slice(0, 12)}`;
  if (options.isRepeated === true) await refuseMoreLeft(engine, id, options.args, signal);
  const mustWait = tty && options.size !== undefined && (await startsWithoutSize(engine, id, signal));
  const args = mustWait ? onceSized(options.args) : options.args;
  const exec = await engine.call({ what, signal }, (docker, abortSignal) =>
    docker.getContainer(id).exec({ ...processOptions({ ...options, args }), abortSignal }),
  );
  const connection = await start(engine, exec, what, id, options);
  // Resizes run in order. The engine delays the first until the process has started.
  let sized: Promise<void> =
    options.size === undefined ? Promise.resolve() : setSize(engine, exec, options.size);
  const refusal = refusalReader();
  const signaller = execSignaller(engine, exec, id);
  const console = openConsole({
    engine,
    what,
    connection,
    tty,
    signal,
    resize(size) {
      sized = sized.then(() => setSize(engine, exec, size));
      return sized;
    },
    kill: signaller.send,
    exitCode: async () => signaller.forcedStatus() ?? refusal.statusOf(await exitCode(engine, exec, signal)),
    onLeft: () =>
      void endExec(engine, signaller, id, tty).then((isEnded) => {
        if (!isEnded && options.isRepeated === true) noteLeft(id, options.args, exec);
      }),
  });
  return { ...console, output: refusal.read(console.output) };
}

async function start(
  engine: Engine,
  exec: Docker.Exec,
  what: string,
  id: string,
  options: ExecOptions,
): Promise<Duplex> {
  const { signal, tty } = options;
  const how = { hijack: true, stdin: false, Detach: false, Tty: tty, ...consoleSize(options) };
  try {
    return await engine.call({ what, signal }, (_, abortSignal) => exec.start({ ...how, abortSignal }));
  } catch (error) {
    // The engine may have started the process anyway, with nothing reading its output.
    if (signal.aborted) void endExec(engine, execSignaller(engine, exec, id), id, tty);
    throw error;
  }
}

function processOptions(options: ExecOptions): Docker.ExecCreateOptions {
  return {
    Cmd: [...options.args],
    Tty: options.tty,
    AttachStdin: options.stdin,
    AttachStdout: true,
    AttachStderr: true,
    DetachKeys: detachKeys,
    Env: (options.env ?? []).map(({ name, value }) => `${name}=${value}`),
    ...(options.user === undefined ? {} : { User: options.user }),
    ...(options.dir === undefined ? {} : { WorkingDir: options.dir }),
    ...consoleSize(options),
  };
}

/** Since this API version (Docker 23), an exec can start with a terminal size. */
const sizedApiMinor = 42;

/** Whether the terminal size can only be set after the start, and the container has a shell to wait for it. */
async function startsWithoutSize(engine: Engine, id: string, signal: AbortSignal): Promise<boolean> {
  const what = `prepare a terminal in container ${id.slice(0, 12)}`;
  const { ApiVersion: version } = await engine.getJson<{ ApiVersion: string }>({ what, signal }, '/version');
  const [major = 0, minor = 0] = version.split('.').map(Number);
  if (major > 1 || minor >= sizedApiMinor) return false;
  const { State: state } = await engine.call({ what, signal }, (docker, abortSignal) =>
    docker.getContainer(id).inspect({ abortSignal }),
  );
  // Do not follow a symlink, which would resolve outside the container.
  return lstatSync(`/proc/${state.Pid}/root/bin/sh`, { throwIfNoEntry: false }) !== undefined;
}

/** The initial terminal size, for engines that support it. */
function consoleSize({ size, tty }: ExecOptions): { ConsoleSize?: [number, number] } {
  return tty && size !== undefined ? { ConsoleSize: [size.rows, size.columns] } : {};
}

/** A failed resize probably means the process has just exited, so it does not close the console. */
async function setSize(engine: Engine, exec: Docker.Exec, size: TerminalSize): Promise<void> {
  const signal = new AbortController().signal;
  try {
    await engine.call({ what: 'resize the terminal', signal }, (_, abortSignal) =>
      exec.resize({ h: size.rows, w: size.columns, abortSignal }),
    );
  } catch (error) {
    engine.log.debug('exec.resize_failed', { reason: messageOf(error) });
  }
}

async function exitCode(engine: Engine, exec: Docker.Exec, signal: AbortSignal): Promise<number | undefined> {
  const { ExitCode: status } = await inspectUntil(engine, exec, signal, (info) => !info.Running);
  return status ?? undefined;
}

/**
 * Kills an exec. A shell gets SIGHUP first, as on any disconnect. A process without a terminal is usually a timed-out
 * check, which can be frequent and must not leave zombies. Returns false if it may still be running.
 */
async function endExec(engine: Engine, signaller: ExecSignaller, id: string, tty: boolean): Promise<boolean> {
  try {
    if (tty) {
      await signaller.send('SIGHUP');
      await engine.clock.sleep(hangUpGraceMs, new AbortController().signal);
    }
    await signaller.send('SIGKILL');
    return true;
  } catch (error) {
    // If the container is gone, the process is gone too.
    if (error instanceof SkepError && error.code === 'ResourceNotFound') return true;
    engine.log.warn('exec.left_running', { container: id, reason: messageOf(error) });
    return false;
  }
}
