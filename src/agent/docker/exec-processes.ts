/**
 * Watches, signals and ends the processes that exec started in a container. The engine can only start them. So this
 * file uses the process numbers of the host, after it has checked that a process belongs to the container.
 */
import { readdirSync, readFileSync } from 'node:fs';
import type Docker from 'dockerode';
import type { Clock } from '../../base/clock.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { statField } from '../../base/core/proc-stat.ts';
import { cgroupDirectories, parseCgroupMounts, parseCgroupPaths } from '../core/cgroup-directories.ts';
import type { EndedExecs, Runtime } from '../runtime.ts';
import type { Engine } from './engine.ts';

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
    const info = await engine.call({ what: 'ask about a command', signal }, (_, abortSignal) =>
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

// All processes of one command belong to the process session that its first process began; see setsid(2).

/** How often, and how many times, it checks whether the processes have ended. */
const stepMs = 20;
const stepsMax = 25;

interface ProcessSession {
  /** Sends the signal to all processes of it. */
  signal(name: string): void;
  /**
   * Kills the last children first, so that each parent can still clean up after its child. Otherwise zombies could
   * remain in the container.
   */
  end(clock: Pick<Clock, 'sleep'>): Promise<void>;
}

interface Member {
  readonly pid: number;
  readonly parent: number;
  readonly session: number;
  readonly isZombie: boolean;
}

/** @param leader the number of the first process on this host. It may have ended */
function processSession(leader: number, containerId: string): ProcessSession {
  const listFile = listFileOf(leader, containerId);
  // Under Podman 4 a command without a terminal begins no session. Its descendants count then.
  const hasSession = (memberOf(leader)?.session ?? leader) === leader;

  function members(): Member[] {
    const all = pidsIn(listFile).flatMap((pid) => memberOf(pid) ?? []);
    const found = hasSession ? all.filter(({ session }) => session === leader) : familyOf(leader, all);
    const inContainer =
      listFile === undefined ? found.filter(({ pid }) => isInContainer(pid, containerId)) : found;
    const pids = new Set(inContainer.map(({ pid }) => pid));
    // A zombie counts while its parent can still clean it up.
    return inContainer.filter(({ isZombie, parent }) => !isZombie || pids.has(parent));
  }

  const signalAll = (name: string): void => {
    for (const { pid } of members()) signalPid(pid, name);
  };
  return {
    signal: signalAll,
    async end(clock) {
      for (let step = 0; step < stepsMax; step++) {
        const living = members();
        if (living.length === 0) return;
        const parents = new Set(living.map(({ parent }) => parent));
        for (const { pid } of living) if (!parents.has(pid)) signalPid(pid, 'SIGKILL');
        await clock.sleep(stepMs, new AbortController().signal);
      }
      signalAll('SIGKILL');
    },
  };
}

/** Does nothing when the process has ended. Throws `InvalidRequest` for an unknown signal. */
function signalPid(pid: number, name: string): void {
  try {
    process.kill(pid, name as NodeJS.Signals);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ESRCH') return;
    throw new SkepError('InvalidRequest', `cannot send ${name} to the command: ${messageOf(error)}`, {
      hint: 'name a signal such as SIGTERM',
      cause: error,
    });
  }
}

/** Also false when the process has just ended, or the engine runs on another host. */
function isInContainer(pid: number, containerId: string): boolean {
  return readProc(`${pid}/cgroup`).includes(containerId);
}

/**
 * The file in which the kernel lists the processes of the container. Undefined when the first process has ended. Then
 * all processes of the host are read.
 */
function listFileOf(leader: number, containerId: string): string | undefined {
  const paths = parseCgroupPaths(readProc(`${leader}/cgroup`));
  const folder = cgroupDirectories(parseCgroupMounts(readProc('self/mountinfo')), paths)?.pids;
  return folder?.includes(containerId) === true ? `${folder}/cgroup.procs` : undefined;
}

function pidsIn(listFile: string | undefined): number[] {
  const names = listFile === undefined ? readdirSync('/proc') : read(listFile).split('\n');
  return names.map(Number).filter((pid) => Number.isInteger(pid) && pid > 0);
}

/** Undefined when the process has ended. */
function memberOf(pid: number): Member | undefined {
  const stat = readProc(`${pid}/stat`);
  if (stat === '') return undefined;
  const [parent, session] = [Number(statField(stat, 'parent')), Number(statField(stat, 'session'))];
  return { pid, parent, session, isZombie: statField(stat, 'state') === 'Z' };
}

function familyOf(first: number, all: readonly Member[]): Member[] {
  const family = new Set(all.filter(({ pid }) => pid === first));
  for (const { pid } of family) for (const one of all) if (one.parent === pid) family.add(one);
  return [...family];
}

const readProc = (name: string): string => read(`/proc/${name}`);

/** '' when the file is gone. The kernel makes these files when they are read, so it is cheaper to read them at once. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}

export interface ExecSignaller {
  /**
   * Sends a signal to the process, if it still runs. SIGKILL and the signals of Ctrl-C and Ctrl-\ go to all processes
   * of its process session, even when the first one has ended, because a shell only waits for its child.
   * @throws InvalidRequest for a signal that does not exist; Unavailable when this host cannot see the process
   */
  send(signalName: string): Promise<void>;
  /** Kills all these processes, and leaves as few zombies as possible. */
  end(): Promise<void>;
}

const toSession: readonly string[] = ['SIGKILL', 'SIGINT', 'SIGQUIT'];

export function execSignaller(engine: Engine, exec: Docker.Exec, id: string): ExecSignaller {
  const { signal } = new AbortController();
  let known: { readonly pid: number; readonly session: ProcessSession } | undefined;

  /** Undefined when the process has ended. */
  async function find(signalName: string): Promise<typeof known> {
    if (known !== undefined) return known;
    const { Pid: pid, Running: running } = await inspectUntil(engine, exec, signal, hasStarted);
    if (pid <= 0) return undefined;
    if (running && !isInContainer(pid, id)) {
      await refuseIfRunning(engine, exec, signalName);
      return undefined;
    }
    known = { pid, session: processSession(pid, id) };
    return known;
  }

  return {
    async send(signalName) {
      const found = await find(signalName);
      if (toSession.includes(signalName)) found?.session.signal(signalName);
      else if (found !== undefined && isInContainer(found.pid, id)) signalPid(found.pid, signalName);
    },
    end: async () => (await find('SIGKILL'))?.session.end(engine.clock),
  };
}

/** If the process cannot be seen, it has ended or runs on another host. */
async function refuseIfRunning(engine: Engine, exec: Docker.Exec, signalName: string): Promise<void> {
  const { signal } = new AbortController();
  const { Running: running } = await inspectUntil(engine, exec, signal, () => true);
  if (!running) return;
  throw new SkepError(
    'Unavailable',
    `cannot send ${signalName} to the command: this host cannot see its process, so it continues`,
    {
      hint: "gVisor hides processes: end it with kill in another skep exec. Otherwise run the agent on the engine's own host, outside of any container",
    },
  );
}

// An agent that was killed leaves processes of exec behind. Nobody can read their output any more. The next agent finds
// them by an environment variable.

/** The time for a shell to save its history. */
const hangUpGraceMs = 1_000;

type Options = Parameters<Runtime['endExecs']>[1];

export async function endLeftExecs(engine: Engine, id: string, options: Options): Promise<EndedExecs> {
  const { variable, signal } = options;
  const left: ProcessSession[] = [];
  let unknown = 0;
  for (const pid of await execPids(engine, id, signal)) {
    const environment = pid > 0 ? await readEnvironment(pid, id, engine.clock, signal) : undefined;
    if (environment === undefined) unknown++;
    const value = environment?.find((line) => line.startsWith(`${variable}=`))?.slice(variable.length + 1);
    if (value !== undefined && options.matches(value)) left.push(processSession(pid, id));
  }

  for (const session of left) session.signal('SIGHUP');
  if (left.length > 0) await engine.clock.sleep(hangUpGraceMs, signal);
  for (const session of left) session.signal('SIGKILL');
  return { ended: left.length, unknown };
}

/** The numbers of the commands that run. 0: the engine does not know it yet. */
async function execPids(engine: Engine, id: string, signal: AbortSignal): Promise<number[]> {
  const call = { what: `look for commands in container ${id.slice(0, 12)}`, signal };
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
