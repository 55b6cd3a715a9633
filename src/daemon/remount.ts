/**
 * systemd gives the agent a private copy of the mounts at startup. A disk that was read-only then stays read-only for
 * the agent, even after a remount, until the agent restarts.
 */
import { realpathSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { type Clock, pause } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { type MountState, mountOf } from './core/mounts.ts';

const lookMs = 2_000;

/**
 * Resolves when a restart would make the data directory writable and a supervisor will perform it. Otherwise never
 * resolves.
 */
export async function untilRemounted(options: {
  readonly dataDir: string;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}): Promise<void> {
  const { dataDir, clock, log, signal } = options;
  const look = async (): Promise<MountState | undefined> =>
    mountOf(await readFile('/proc/self/mountinfo', 'utf8'), realpathSync(dataDir));
  const never = new Promise<never>(() => undefined);
  try {
    let state = await look();
    // If only this mount is read-only, that is intentional and a restart would not help.
    if (state?.isReadOnly !== true || !state.isDiskReadOnly) return await never;
    while (state?.isDiskReadOnly === true && (await pause(clock, lookMs, signal))) state = await look();
    if (signal.aborted || state?.isReadOnly !== true) return await never;
    // systemd sets this variable, and restarts the agent when it exits.
    const isSupervised = process.env['INVOCATION_ID'] !== undefined;
    const reason = `${dataDir} is writable again, but the agent must restart to use it`;
    log.warn(isSupervised ? 'agent.begins_anew' : 'agent.must_begin_anew', { reason });
    if (isSupervised) return;
  } catch (error) {
    log.warn('agent.mounts_unread', { reason: messageOf(error) });
  }
  await never;
}
