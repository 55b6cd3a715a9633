/**
 * install.sh sends SIGURG before restarting the agent, which then extends its cell's lease before exiting, so a slow
 * restart loses no instances. It uses a signal because non-server hosts have no API, and SIGURG because older agents
 * ignore it.
 */

import { runShortProgram } from '../base/short-program.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { defaults } from '../model/defaults.ts';

/** The part of a cell that the restart notice uses. */
export interface StayingCell {
  /** Resolves once the lease is extended, or after a few seconds. Never rejects. */
  stayFor(ttlMs: number): Promise<void>;
  readonly failover?: { announceReboot(): Promise<void> } | undefined;
}

export interface RestartNotice {
  /** Sets the cell whose lease to extend. */
  concerns(cell: StayingCell): void;
  /**
   * Resolves when the agent may exit: immediately, unless a restart notice arrived before or together with the stop
   * signal.
   */
  mayEnd(): Promise<void>;
  /** Like SIGURG, for a restart that the agent initiates. Resolves when it may exit. */
  announce(): Promise<void>;
  /** Ignores the signal from now on. */
  close(): void;
}

export function restartNotice(query = querySystemd): RestartNotice {
  let cell: StayingCell | undefined;
  let staying: Promise<void> | undefined;
  const heed = (): void => {
    staying = cell?.stayFor(defaults.upgradePresenceTtlMs);
  };
  const isRestarting = async (): Promise<boolean> =>
    /\srestart\s/.test(await query(['list-jobs', '--no-legend', 'skep.service']));
  const isHostShuttingDown = async (): Promise<boolean> =>
    (await query(['show', '--value', '--property=SystemState'])) === 'stopping';

  process.on('SIGURG', heed);
  return {
    concerns(next) {
      cell = next;
    },
    async mayEnd() {
      // If both signals are pending, the kernel delivers SIGTERM first, so yield to let SIGURG arrive.
      await new Promise(setImmediate);
      // `systemctl restart` sends no notice.
      if (cell !== undefined && (await isRestarting())) heed();
      await staying;
      if (cell?.failover !== undefined && (await isHostShuttingDown())) await cell.failover.announceReboot();
    },
    async announce() {
      heed();
      await staying;
    },
    close: () => void process.off('SIGURG', heed),
  };
}

/** Returns an empty string if systemd is absent or does not respond. */
async function querySystemd(args: string[]): Promise<string> {
  if (!isUnderSystemd()) return '';

  return await runShortProgram('systemctl', args, { deadlineMs: 10_000 }).then(
    ({ stdout }) => stdout.trim(),
    () => '',
  );
}
