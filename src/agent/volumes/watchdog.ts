/**
 * The port for the watchdog, a separate process that ends a pause and runs the post-backup command if the agent cannot.
 */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { HostProblem } from '../../model/host-problem.ts';
import type { Container, Runtime } from '../runtime.ts';
import { backupVariable, runBackupCommand } from './backups/command.ts';

export type Duty =
  /** Also runs at the limit, in case the agent hangs. */
  | { readonly kind: 'unpause'; readonly containerIds: readonly string[]; readonly limitMs: number }
  | {
      readonly kind: 'after';
      readonly containerIds: readonly [string];
      readonly volumeId: string;
      readonly command: string;
    };

export interface Watchdog {
  /**
   * Registers a duty to run if this agent exits, after waiting for a previous agent's pending duties in the same
   * containers. Returns a function that cancels the duty.
   */
  arm(duty: Duty, signal: AbortSignal): Promise<() => void>;
  /** Containers in which a previous agent's post-backup command failed. Cleared by their next backup. */
  failedIn(): readonly string[];
}

/** Reports only containers that are still running, because a new container does not inherit the old one's locks. */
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

/** Performs a duty in the watchdog process. */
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

  // The pre-backup command may still be running and could take its lock afterwards.
  const matches = (value: string): boolean => value === duty.volumeId;
  await runtime.endExecs(id, { variable: backupVariable, matches, signal });
  const { status } = await runBackupCommand(tools, id, duty, signal);
  // Omit the output: it may contain secrets, which only the agent can redact.
  if (status !== 0)
    throw new SkepError('Unavailable', `the --after backup command exited with status ${status}`);
}
