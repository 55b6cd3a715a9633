/**
 * Raises a daemon's CPU share. With sched_autogroup, Linux divides the CPU among sessions (setsid(2)) and applies
 * niceness only within each, so a daemon would otherwise get the same share as any terminal.
 */

import { existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { getPriority } from 'node:os';
import { type Clock, pause } from './clock.ts';
import { statField } from './core/proc-stat.ts';
import { runShortProgram } from './short-program.ts';

/**
 * Applies a process's niceness to its session's autogroup. Does nothing if the kernel has no autogroups or the process
 * is not the session leader. Throws if permission is denied.
 */
export function favourProcess(pid: number): void {
  const file = `/proc/${pid}/autogroup`;
  if (!existsSync(file) || sessionOf(pid) !== pid) return;
  writeFileSync(file, String(getPriority(pid)));
}

function sessionOf(pid: number): number {
  return Number(statField(readFileSync(`/proc/${pid}/stat`, 'utf8'), 'session'));
}

const ownGroups = (): string =>
  existsSync('/proc/self/cgroup') ? readFileSync('/proc/self/cgroup', 'utf8') : '';

/**
 * After one second, moves a child and its descendants out of skep.service into a scope with the default CPU weight. At
 * the agent's weight, a backup would starve containers. Errors from systemd are ignored.
 * @param ended aborts when the child exits
 */
export async function yieldToContainers(
  pid: number | undefined,
  clock: Pick<Clock, 'sleep'>,
  ended: AbortSignal,
  groups = ownGroups(),
): Promise<void> {
  if (pid === undefined || !groups.includes('/skep.service') || !(await pause(clock, 1_000, ended))) return;
  const manager = [
    'org.freedesktop.systemd1',
    '/org/freedesktop/systemd1',
    'org.freedesktop.systemd1.Manager',
  ];
  const unit = ['StartTransientUnit', 'ssa(sv)a(sa(sv))', `skep-work-${pid}.scope`, 'fail'];
  const pids = familyOf(String(pid));
  const settings = [
    '2',
    'PIDs',
    'au',
    String(pids.length),
    ...pids,
    'CollectMode',
    's',
    'inactive-or-failed',
    '0',
  ];
  await runShortProgram('busctl', ['call', ...manager, ...unit, ...settings], { deadlineMs: 30_000 }).catch(
    () => undefined,
  );
}

/** A process and its descendants. Without Linux's /proc, it is only the process. */
export function familyOf(pid: string): string[] {
  // Each thread lists the children that it has started.
  const childrenOf = (thread: string): string[] =>
    orNone(() => readFileSync(`/proc/${pid}/task/${thread}/children`, 'utf8').split(' ').filter(Boolean));
  const threads = orNone(() => readdirSync(`/proc/${pid}/task`));
  return [pid, ...threads.flatMap(childrenOf).flatMap(familyOf)];
}

function orNone(read: () => string[]): string[] {
  try {
    return read();
  } catch {
    return [];
  }
}
