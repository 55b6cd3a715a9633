/** Keeps the agent running on a busy host: process priority, uncaught errors and stall detection. */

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
 * Raises the priority of the agent and its etcd, because a cell too starved to send heartbeats is declared lost.
 * Workloads do not inherit it, since the engine starts them. Without the required privileges, this only logs the
 * failure.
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

// Logs uncaught system errors (out of descriptors, full disk, broken connection) and keeps running. Any other uncaught
// error is a bug: the agent logs it and exits, and its supervisor restarts it.

export function outliveSystemErrors(log: Log): void {
  process.on('uncaughtException', (error: unknown) => {
    const code = errnoOf(error);
    const stack = stackOf(error);
    if (code !== undefined) return log.error('agent.uncaught', { code, reason: messageOf(error), stack });
    log.error('agent.crashed', { reason: messageOf(error), stack });
    process.exit(1);
  });
}

// Stall check interval. A CPU-starved agent looks like a lost host to the cluster, so stalls are logged to tell them
// apart.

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
 * Forces an exit after `ms` and logs the open handles. Node waits for open sockets, and gRPC does not close one that is
 * still connecting, which the kernel only times out after two minutes.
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
