/** The port to a process beside the agent. It ends a pause and runs the command after a backup when the agent cannot. */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { Container, Runtime } from '../runtime.ts';
import { backupVariable, runBackupCommand } from './backups/command.ts';

export type Duty =
  /** It is also due at the limit, because an agent may hang. */
  | { readonly kind: 'unpause'; readonly containerIds: readonly string[]; readonly limitMs: number }
  | {
      readonly kind: 'after';
      readonly containerIds: readonly [string];
      readonly volumeId: string;
      readonly command: string;
    };

export interface Watchdog {
  /**
   * From now on the duty is done when this agent ends. It first waits for what an earlier agent has left to do in the
   * same containers. Returns the function that takes the duty back.
   */
  arm(duty: Duty, signal: AbortSignal): Promise<() => void>;
  /** The containers in which the command after a backup of an earlier agent has failed, until their next backup. */
  failedIn(): readonly string[];
}

/** A new container has none of the locks of the old one, so only those count that still run. */
export function afterProblems(
  watchdog: Watchdog | undefined,
  running: () => readonly Container[],
): HostProblem[] {
  const ids = watchdog?.failedIn() ?? [];
  const failed = ids.length === 0 ? [] : running().filter(({ id }) => ids.includes(id));
  return [...new Set(failed.map(({ identity }) => identity.guid))].map((reason) => ({
    code: 'backup.after',
    reason,
  }));
}

interface Tools {
  readonly runtime: Pick<Runtime, 'unpause' | 'inspect' | 'exec' | 'endExecs'>;
  readonly clock: Clock;
}

const retryMs = 1_000;
const patienceMs = 15 * 60_000;

/** What that process does. */
export async function doDuty(tools: Tools, duty: Duty, signal: AbortSignal): Promise<void> {
  const { runtime, clock } = tools;
  async function insist<T>(work: () => Promise<T>): Promise<T> {
    for (const giveUpAt = clock.monotonic() + patienceMs; ; await clock.sleep(retryMs, signal)) {
      try {
        return await work();
      } catch (error) {
        if (clock.monotonic() > giveUpAt) throw error;
      }
    }
  }
  if (duty.kind === 'unpause') {
    await Promise.all(duty.containerIds.map((id) => insist(() => runtime.unpause(id, { signal }))));
    return;
  }

  const [id] = duty.containerIds;
  const isRunning = await insist(async () => {
    const container = await runtime.inspect(id, { signal });
    if (container?.isPaused === true) throw new SkepError('Timeout', 'the container is still paused');
    return container?.state === 'running';
  });
  if (!isRunning) return;

  // The command before the backup may still run, and would take its lock afterwards.
  const matches = (value: string): boolean => value === duty.volumeId;
  await runtime.endExecs(id, { variable: backupVariable, matches, signal });
  const { status } = await runBackupCommand(tools, id, duty, signal);
  // Its output may hold secrets, which only the agent can hide.
  if (status !== 0)
    throw new SkepError('Unavailable', `the --after backup command exited with status ${status}`);
}
