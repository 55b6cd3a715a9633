/**
 * Watches, signals and ends the processes that exec started in a container. The engine can only start them. So this
 * file uses the process numbers of the host, after it has checked that a process belongs to the container.
 */

import { constants } from 'node:os';
import type Docker from 'dockerode';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { EndedExecs, Runtime } from '../runtime.ts';
import { CommandProcesses } from './command-processes.ts';
import type { Engine } from './engine.ts';
import { isInContainer, readProc, sessionOf, signalPid } from './host-processes.ts';

/** The engine opens the streams before the process has started, and closes them before it knows the exit status. */
const settleDeadlineMs = 5_000;
const settlePollMs = 10;

/** Asks about a process until `wanted` is true or the time is over. Returns the last answer. */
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
 * Whether the process runs or has run. Before the start, Docker reports the status null, and Podman 0. Podman reports
 * an ended process as removable and without a number.
 */
export function hasStarted({ Pid: pid, ExitCode: status, CanRemove: isOver }: ExecState): boolean {
  return pid > 0 || isOver === true || (status !== null && status !== 0);
}

type ExecState = Pick<Docker.ExecInspectInfo, 'Pid' | 'ExitCode'> & { readonly CanRemove?: boolean };

export interface ExecSignaller {
  /**
   * Sends a signal to the process, if it still runs. Those that end a command go to all its processes, even when the
   * first one has ended. SIGKILL returns when they have ended.
   * @throws InvalidRequest for a signal that does not exist; Unavailable when a process is out of reach
   */
  send(signalName: string): Promise<void>;
  /** The exit status that counts in place of the engine's, because a signal has cut the command short. */
  forcedStatus(): number | undefined;
}

export function execSignaller(engine: Engine, exec: Docker.Exec, id: string): ExecSignaller {
  const { signal } = new AbortController();
  let known: { readonly pid: number; readonly processes: CommandProcesses } | undefined;

  /** Undefined when the process has ended. */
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

/** If the process cannot be seen, it has ended or runs on another host. */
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

// An agent that was killed leaves processes of exec behind. Nobody can read their output any more. The next agent finds
// them by an environment variable.

/** The time for a shell to save its history. */
const hangUpGraceMs = 1_000;
/** How often, and how many times, it looks for the variables of a process. */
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

/** The numbers of the commands that run. 0: the engine does not know it yet. */
async function execPids(engine: Engine, id: string, signal: AbortSignal): Promise<number[]> {
  const call = { what: `list the exec sessions of container ${id.slice(0, 12)}`, signal };
  const execs = await engine
    .call(call, async (docker, abortSignal) => {
      const info = await docker.getContainer(id).inspect({ abortSignal });
      return ((info as { ExecIDs?: string[] | null }).ExecIDs ?? []).map((exec) => docker.getExec(exec));
    })
    .catch(unlessGone);
  // Docker learns the number of a process a moment after the process has started.
  const isKnown = ({ Running, Pid }: Docker.ExecInspectInfo): boolean => !Running || Pid > 0;
  const states = await Promise.all(
    (execs ?? []).map((exec) => inspectUntil(engine, exec, signal, isKnown).catch(unlessGone)),
  );
  return states.flatMap((state) => (state?.Running === true ? state.Pid : []));
}

function unlessGone(error: unknown): undefined {
  if (!(error instanceof SkepError && error.code === 'ResourceNotFound')) throw error;
}

/**
 * The variables of a process; none when it has ended, or this host cannot see it. While a process starts another program,
 * the kernel shows an empty environment. So that is no answer, and gives undefined if it lasts.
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
