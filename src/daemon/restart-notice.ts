/**
 * install.sh sends SIGURG before it restarts this agent. The agent then makes its cell's lease longer, and ends only
 * when the servers know that. So a host that starts the next agent slowly loses no instance. It is a signal because a
 * cell without a server has no API. It is SIGURG because an older agent ignores that.
 */

import { runShortProgram } from '../base/short-program.ts';
import { isUnderSystemd } from '../base/systemd.ts';
import { defaults } from '../model/defaults.ts';

/** The part of a cell that this needs. */
export interface StayingCell {
  /** Resolves when the cell's lease is that long, or after a few seconds. Never rejects. */
  stayFor(ttlMs: number): Promise<void>;
  readonly failover?: { announceReboot(): Promise<void> } | undefined;
}

export interface RestartNotice {
  /** Sets the cell whose lease becomes longer. */
  concerns(cell: StayingCell): void;
  /**
   * Resolves when this agent may end: at once, unless a restart was announced. That counts even if it was announced
   * in the same moment.
   */
  mayEnd(): Promise<void>;
  /** The same as the signal, for an agent that ends by itself. Resolves when it may end. */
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
      // If both signals wait for a busy process, the kernel delivers SIGTERM first.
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
