/**
 * Terminates a command's processes inside a container without harming its main program. A parent that exits first
 * leaves its children to PID 1, including unreaped ones, and PostgreSQL treats those as its own crashes. But a shell
 * that reaps its child goes on to run its next command.
 */

export interface CommandProcess {
  readonly pid: number;
  readonly parent: number;
  /** As in proc(5): `Z` is a zombie, and `T` is stopped. */
  readonly state: string;
}

export interface ProcessTraits {
  /** The name of its executable file. */
  readonly program: string;
  /** The signals for which it has a handler. */
  readonly catches: readonly string[];
  readonly ignores: readonly string[];
}

/** These processes and their descendants, parents first. */
export function withDescendants<P extends CommandProcess>(first: readonly P[], all: readonly P[]): P[] {
  const family = new Set(first);
  for (const { pid } of family) for (const one of all) if (one.parent === pid) family.add(one);
  return [...family];
}

export const rootsOf = <P extends CommandProcess>(all: readonly P[]): P[] =>
  all.filter(({ parent }) => all.every(({ pid }) => pid !== parent));

const almquistShells: readonly string[] = ['sh', 'dash', 'ash', 'busybox'];
const shells: readonly string[] = [...almquistShells, 'bash'];
const inits = /^(docker-init|podman-init|catatonit|tini(-static)?|dumb-init|s6-svscan|runsvdir|systemd)$/;

/** Whether PID 1 is known to tolerate an adopted child being killed. */
export const toleratesOrphans = ({ program, catches }: ProcessTraits): boolean =>
  !catches.includes('SIGCHLD') || shells.includes(program) || inits.test(program);

export interface Collecting {
  /** The signal to send while the parent is still stopped. */
  readonly signal?: string;
  /** The prlimit(1) limits to set to 0, so that the parent cannot open files or start programs. */
  readonly limits?: readonly string[];
}

interface Parent extends ProcessTraits {
  /** The process was suspended while waiting for a foreground command. */
  readonly isWaiting: boolean;
  /** Process 1 of its container tolerates orphans. */
  readonly mayLeaveOrphans: boolean;
}

/** Decides how to prepare a stopped parent before it resumes and reaps its dead children. */
export function howToCollect(parent: Parent, signal: string): Collecting {
  const { program, catches, ignores } = parent;
  const isAlmquist = almquistShells.includes(program);
  // An interactive shell returns to its prompt, and must be able to save its history.
  if (shells.includes(program) && signal !== 'SIGKILL' && ignores.includes('SIGTTOU')) return {};
  if (catches.includes(signal)) {
    // Bash may run a trap and exit before reaping anything.
    if (isAlmquist || parent.mayLeaveOrphans) return { signal };
    if (program !== 'bash') return {};
  }
  const defersInterrupt = isAlmquist && parent.isWaiting && catches.includes('SIGINT');
  // Only Almquist shells are known to reap without allocating memory.
  const limits = ['core', 'nofile', 'nproc', isAlmquist ? 'as' : 'stack'];
  return { ...(defersInterrupt && { signal: 'SIGINT' }), limits };
}
