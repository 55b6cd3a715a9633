/**
 * Watches, signals and kills exec processes. The engine can only start them, so this module uses host PIDs, after
 * checking that each process belongs to the container.
 */

import { constants } from 'node:os';
import type Docker from 'dockerode';
import type { Clock } from '../../base/clock.ts';
import { ignoreNotFound, messageOf, SkepError } from '../../base/core/errors.ts';
import { signalPid } from '../../base/signal-pid.ts';
import type { EndedExecs, Runtime } from '../runtime.ts';
import { CommandProcesses } from './command-processes.ts';
import type { Engine } from './engine.ts';
import { isInContainer, readProc, sessionOf } from './host-processes.ts';

/** The engine opens the streams before the process has started, and closes them before it knows the exit status. */
const settleDeadlineMs = 5_000;
const settlePollMs = 10;

/** Polls an exec until `wanted` returns true or the deadline passes. Returns the last result. */
export async function inspectUntil(
  engine: Engine,
  exec: Docker.Exec,
  signal: AbortSignal,
  wanted: (info: Docker.ExecInspectInfo) => boolean,
): Promise<Docker.ExecInspectInfo> {
  for (const giveUpAt = engine.clock.monotonic() + settleDeadlineMs; ; ) {
    const info = await engine.call({ what: 'inspect an exec session', signal }, (_, abortSignal) =>
      exec.inspect({ abortSignal }),
    );
    if (wanted(info) || engine.clock.monotonic() >= giveUpAt) return info;
    await engine.clock.sleep(settlePollMs, signal);
  }
}

/**
 * Whether the process is running or has run. Before it starts, Docker reports a null exit code and Podman reports 0.
 * After it exits, Podman reports it as removable, with no PID.
 */
export function hasStarted({ Pid: pid, ExitCode: status, CanRemove: isOver }: ExecState): boolean {
  return pid > 0 || isOver === true || (status !== null && status !== 0);
}

type ExecState = Pick<Docker.ExecInspectInfo, 'Pid' | 'ExitCode'> & { readonly CanRemove?: boolean };

export interface ExecSignaller {
  /**
   * Signals the process if it is still running. Terminating signals go to all of the command's processes, even if the
   * first has exited. SIGKILL resolves once they have exited.
   * @throws InvalidRequest for an unknown signal; Unavailable when a process is unreachable
   */
  send(signalName: string): Promise<void>;
  /** The exit status that overrides the engine's when a signal terminated the command. */
  forcedStatus(): number | undefined;
}

export function execSignaller(engine: Engine, exec: Docker.Exec, id: string): ExecSignaller {
  const { signal } = new AbortController();
  let known: { readonly pid: number; readonly processes: CommandProcesses } | undefined;

  /** Returns undefined if the process has exited. */
  async function find(signalName: string): Promise<typeof known> {
    if (known !== undefined) return known;
    const { Pid: pid, Running: running } = await inspectUntil(engine, exec, signal, hasStarted);
    if (pid <= 0) return undefined;
    if (running && !isInContainer(pid, id)) {
      await refuseIfRunning(engine, exec, signalName);
      return undefined;
    }
    known ??= { pid, processes: new CommandProcesses(engine, sessionOf(pid, id)) };
    return known;
  }

  return {
    async send(signalName) {
      const found = await find(signalName);
      if (found === undefined) return;
      const { pid, processes } = found;
      if (signalName === 'SIGKILL') await processes.kill();
      else if (['SIGTERM', 'SIGHUP'].includes(signalName)) processes.askToEnd(signalName);
      else if (['SIGINT', 'SIGQUIT'].includes(signalName)) processes.signalAll(signalName);
      else if (isInContainer(pid, id)) signalPid(pid, signalName);
    },
    forcedStatus() {
      const name = known?.processes.endedBy as NodeJS.Signals | undefined;
      return name && 128 + constants.signals[name];
    },
  };
}

/** A process that is not visible has either exited or runs on another host. */
async function refuseIfRunning(engine: Engine, exec: Docker.Exec, signalName: string): Promise<void> {
  const { signal } = new AbortController();
  const { Running: running } = await inspectUntil(engine, exec, signal, () => true);
  if (!running) return;
  throw new SkepError(
    'Unavailable',
    `cannot send ${signalName} to the command: its process is not visible from the host, so it keeps running`,
    {
      hint: "under gVisor, run 'kill' from another 'skep exec' session. Otherwise, run the agent directly on the container engine's host, not in a container",
    },
  );
}

// A killed agent leaves exec processes behind, with nothing reading their output. The next agent finds them by an
// environment variable.

/** Gives a shell time to save its history. */
const hangUpGraceMs = 1_000;
/** The interval and number of attempts for reading a process's environment. */
const stepMs = 20;
const stepsMax = 25;

type Options = Parameters<Runtime['endExecs']>[1];

export async function endLeftExecs(engine: Engine, id: string, options: Options): Promise<EndedExecs> {
  const { variable, signal } = options;
  const left: CommandProcesses[] = [];
  let unknown = 0;
  for (const pid of await execPids(engine, id, signal)) {
    const environment = pid > 0 ? await readEnvironment(pid, id, engine.clock, signal) : undefined;
    if (environment === undefined) unknown++;
    const value = environment?.find((line) => line.startsWith(`${variable}=`))?.slice(variable.length + 1);
    if (value !== undefined && options.matches(value))
      left.push(new CommandProcesses(engine, sessionOf(pid, id)));
  }

  for (const processes of left) processes.askToEnd('SIGHUP');
  if (left.length > 0) await engine.clock.sleep(hangUpGraceMs, signal);
  const warn = (error: unknown): void =>
    engine.log.warn('exec.left_running', { container: id, reason: messageOf(error) });
  await Promise.all(left.map((processes) => processes.kill().catch(warn)));
  return { ended: left.length, unknown };
}

/** Returns the PIDs of running execs, with 0 where the engine does not know the PID yet. */
async function execPids(engine: Engine, id: string, signal: AbortSignal): Promise<number[]> {
  const call = { what: `list the exec sessions of container ${id.slice(0, 12)}`, signal };
  const execs = await engine
    .call(call, async (docker, abortSignal) => {
      const info = await docker.getContainer(id).inspect({ abortSignal });
      return ((info as { ExecIDs?: string[] | null }).ExecIDs ?? []).map((exec) => docker.getExec(exec));
    })
    .catch(ignoreNotFound);
  // Docker learns the PID shortly after the process starts.
  const isKnown = ({ Running, Pid }: Docker.ExecInspectInfo): boolean => !Running || Pid > 0;
  const states = await Promise.all(
    (execs ?? []).map((exec) => inspectUntil(engine, exec, signal, isKnown).catch(ignoreNotFound)),
  );
  return states.flatMap((state) => (state?.Running === true ? state.Pid : []));
}

/**
 * Returns a process's environment, or an empty list if it has exited or is not visible from this host. The kernel shows
 * an empty environment during execve, so this retries, and returns undefined if it stays empty.
 */
async function readEnvironment(
  pid: number,
  containerId: string,
  clock: Pick<Clock, 'sleep'>,
  signal: AbortSignal,
): Promise<string[] | undefined> {
  for (let step = 0; step < stepsMax; step++) {
    const text = readProc(`${pid}/environ`);
    if (!isInContainer(pid, containerId)) return [];
    if (text !== '') return text.split('\0');
    await clock.sleep(stepMs, signal);
  }
  return undefined;
}
