/** Inspects and signals container processes by their host PIDs. */
import { existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';
import { constants } from 'node:os';
import { basename } from 'node:path';
import { statField } from '../../base/core/proc-stat.ts';
import { runShortProgram } from '../../base/short-program.ts';
import { cgroupDirectories, parseCgroupMounts, parseCgroupPaths } from '../core/cgroup-directories.ts';
import { type CommandProcess, type ProcessTraits, withDescendants } from '../core/command-ending.ts';

/** A command's processes belong to the session started by its first process; see setsid(2). */
export interface ProcessSession {
  /** The first process, which may have exited. */
  readonly leader: number;
  /** Includes zombies that a member has not reaped yet. */
  list(): CommandProcess[];
  /** The host PID of the container's PID 1. */
  init(): number | undefined;
}

export function sessionOf(leader: number, containerId: string): ProcessSession {
  const listFile = listFileOf(leader, containerId);
  const isInside = (pid: number): boolean => isInContainer(pid, containerId);
  // On Podman 4, a command without a terminal starts no session. Its descendants are included either way.
  const isFirst = ({ pid, session, state }: Member): boolean =>
    (session === leader || pid === leader) && state !== 'Z' && isInside(pid);
  return {
    leader,
    list() {
      // A cgroup does not list zombies, and some kernels do not list a process's children.
      const isListed = listFile !== undefined && existsSync('/proc/thread-self/children');
      const pids = isListed
        ? pidsIn(listFile).flatMap((pid) => [pid, ...childrenOf(pid)])
        : pidsIn(undefined);
      const all = [...new Set(pids)].flatMap((pid) => memberOf(pid) ?? []);
      return withDescendants(all.filter(isFirst), all);
    },
    init: () =>
      pidsIn(listFile).find((pid) => isInside(pid) && /^NSpid:.*\s1$/m.test(readProc(`${pid}/status`))),
  };
}

interface Member extends CommandProcess {
  readonly session: number;
}

/** Reads a process's parent and session from /proc. Returns undefined if it has exited. */
function memberOf(pid: number): Member | undefined {
  const stat = readProc(`${pid}/stat`);
  if (stat === '') return undefined;
  const [parent, session] = [Number(statField(stat, 'parent')), Number(statField(stat, 'session'))];
  return { pid, parent, session, state: statField(stat, 'state') };
}

const childrenOf = (pid: number): number[] =>
  orElse(() => readdirSync(`/proc/${pid}/task`), []).flatMap((thread) =>
    numbers(readProc(`${pid}/task/${thread}/children`).split(' ')),
  );

export function traitsOf(pid: number): ProcessTraits {
  const status = readProc(`${pid}/status`);
  const signalsIn = (field: string): string[] => {
    const mask = BigInt(`0x${new RegExp(`^${field}:\\s*(\\w+)`, 'm').exec(status)?.[1] ?? 0}`);
    return Object.entries(constants.signals).flatMap(([name, number]) =>
      (mask >> BigInt(number - 1)) & 1n ? name : [],
    );
  };
  const program = basename(orElse(() => readlinkSync(`/proc/${pid}/exe`), ''));
  return { program, catches: signalsIn('SigCgt'), ignores: signalsIn('SigIgn') };
}

export const waitsForChild = (pid: number): boolean => readProc(`${pid}/wchan`) === 'do_wait';

/** Sets the named resource limits to 0. Requires CAP_SYS_RESOURCE for another user's process. */
export async function confine(pid: number, names: readonly string[]): Promise<void> {
  const limits = names.map((name) => `--${name}=0`);
  await runShortProgram('prlimit', [`--pid=${pid}`, ...limits], { deadlineMs: 10_000 });
}

/** Also false if the process has just exited or the engine is remote. */
export function isInContainer(pid: number, containerId: string): boolean {
  return readProc(`${pid}/cgroup`).includes(containerId);
}

/**
 * Returns the container's cgroup.procs path, or undefined if the leader has exited. Callers then scan all host
 * processes.
 */
function listFileOf(leader: number, containerId: string): string | undefined {
  const paths = parseCgroupPaths(readProc(`${leader}/cgroup`));
  const folder = cgroupDirectories(parseCgroupMounts(readProc('self/mountinfo')), paths)?.pids;
  return folder?.includes(containerId) === true ? `${folder}/cgroup.procs` : undefined;
}

const pidsIn = (listFile: string | undefined): number[] =>
  numbers(listFile === undefined ? readdirSync('/proc') : read(listFile).split('\n'));

const numbers = (words: readonly string[]): number[] =>
  words.map(Number).filter((pid) => Number.isInteger(pid) && pid > 0);

export const readProc = (name: string): string => read(`/proc/${name}`);

/** Returns '' if the file is gone. The kernel generates these files on demand, so a synchronous read is cheaper. */
const read = (path: string): string => orElse(() => readFileSync(path, 'utf8'), '');

function orElse<T>(get: () => T, whenGone: T): T {
  try {
    return get();
  } catch {
    return whenGone;
  }
}
