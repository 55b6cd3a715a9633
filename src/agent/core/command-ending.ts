/**
 * How the processes of a command inside a container end, without harm to the container's own program.
 *
 * A parent that ends first leaves its children to process 1, also the dead ones that it has not collected. PostgreSQL
 * takes such a child for a crash of its own. But a shell that collects its child starts its next command.
 */

export interface CommandProcess {
  readonly pid: number;
  readonly parent: number;
  /** As in proc(5): `Z` has ended, and `T` is stopped. */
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

/** Whether process 1 is known not to mind when a child that it has adopted is killed. */
export const toleratesOrphans = ({ program, catches }: ProcessTraits): boolean =>
  !catches.includes('SIGCHLD') || shells.includes(program) || inits.test(program);

export interface Collecting {
  /** It gets this signal while it is still stopped. */
  readonly signal?: string;
  /** The limits of prlimit(1) that become 0, so that it can open no file and start no program. */
  readonly limits?: readonly string[];
}

interface Parent extends ProcessTraits {
  /** It was stopped while it waited for a command in the foreground. */
  readonly isWaiting: boolean;
  /** Process 1 of its container tolerates orphans. */
  readonly mayLeaveOrphans: boolean;
}

/** What a parent needs before it continues and collects its dead children. */
export function howToCollect(parent: Parent, signal: string): Collecting {
  const { program, catches, ignores } = parent;
  const isAlmquist = almquistShells.includes(program);
  // An interactive shell returns to its prompt, and must be able to save its history.
  if (shells.includes(program) && signal !== 'SIGKILL' && ignores.includes('SIGTTOU')) return {};
  if (catches.includes(signal)) {
    // Bash may run a trap and end before it collects anything.
    if (isAlmquist || parent.mayLeaveOrphans) return { signal };
    if (program !== 'bash') return {};
  }
  const defersInterrupt = isAlmquist && parent.isWaiting && catches.includes('SIGINT');
  // Only these shells are known to need no new memory while they collect.
  const limits = ['core', 'nofile', 'nproc', isAlmquist ? 'as' : 'stack'];
  return { ...(defersInterrupt && { signal: 'SIGINT' }), limits };
}
