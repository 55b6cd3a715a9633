/**
 * Keeps the agent's process alive on a busy host: its priority, errors that nobody caught, and stalls.
 */

import { writeFileSync } from 'node:fs';
import { setPriority } from 'node:os';
import { type Clock, pause, toNextBeat } from '../base/clock.ts';
import { errnoOf } from '../base/core/errno.ts';
import { messageOf, stackOf } from '../base/core/errors.ts';
import { favourProcess } from '../base/cpu-share.ts';
import type { Log } from '../base/log.ts';

const niceness = -10;
/** As in the systemd unit: the kernel kills this process nearly last when memory runs out. */
const oomScore = -900;

/**
 * Raises the priority of the agent and of the etcd that it starts. A cell that has no time to send its heartbeat
 * counts as lost. Workloads do not inherit the priority, because the container engine starts them. All this needs
 * rights; without them the agent works as well as it can, and the log says so.
 */
export function raisePriority(log: Log): void {
  const attempts: [string, () => void][] = [
    ['nice', () => setPriority(niceness)],
    ['autogroup', () => favourProcess(process.pid)],
    ['oom_score_adj', () => writeFileSync('/proc/self/oom_score_adj', String(oomScore))],
  ];
  for (const [what, attempt] of attempts) {
    try {
      attempt();
    } catch (error) {
      log.info('agent.priority_not_raised', { what, reason: messageOf(error) });
    }
  }
}

// A failed system call that nobody caught (no descriptors, a full disk, a broken connection) does not harm the rest
// of the agent: it is logged, and the agent lives on. Any other error is a fault in the program: the agent logs it
// and ends, and its supervisor starts it again.

export function outliveSystemErrors(log: Log): void {
  process.on('uncaughtException', (error: unknown) => {
    const code = errnoOf(error);
    const stack = stackOf(error);
    if (code !== undefined) return log.error('agent.uncaught', { code, reason: messageOf(error), stack });
    log.error('agent.crashed', { reason: messageOf(error), stack });
    process.exit(1);
  });
}

// Logs when this process got no CPU time. For the cluster, a host that starves its agent looks like a lost host. The
// log must show which it was.

const everyMs = 2_000;
const warnAboveMs = 1_000;

/** Checks every two seconds until the signal aborts. `ownMs` is how much of the gap this process used itself. */
export async function watchStalls(clock: Clock, log: Log, signal: AbortSignal): Promise<void> {
  let usedBefore = usedMs();
  while (!signal.aborted) {
    const waitMs = toNextBeat(clock, everyMs);
    const dueAt = clock.monotonic() + waitMs;
    await pause(clock, waitMs, signal);
    const used = usedMs();
    const lateMs = clock.monotonic() - dueAt;
    if (lateMs > warnAboveMs) log.warn('agent.stalled', { lateMs, ownMs: used - usedBefore });
    usedBefore = used;
  }
}

function usedMs(): number {
  const { user, system } = process.cpuUsage();
  return Math.round((user + system) / 1_000);
}

/**
 * Ends the process if it still runs after this time, and logs what holds it. Node waits for every open socket, and gRPC
 * does not close one that still connects to a silent server. The kernel gives that up only after two minutes.
 */
export function exitWithin(ms: number, status: number, log: Log | undefined): void {
  const exit = (): void => {
    log?.[status === 0 ? 'info' : 'warn']('agent.exit_forced', {
      waitedMs: ms,
      open: [...new Set(process.getActiveResourcesInfo())],
    });
    process.exit(status);
  };
  setTimeout(exit, ms).unref();
}
