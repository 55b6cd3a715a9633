/** Rereads copies in the background after a reboot, remount or upgrade, since a crash may have lost their timestamps. */
import { pause } from '../../base/clock.ts';
import { errnoOf } from '../../base/core/errno.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { CellContext } from '../cell-context.ts';
import { limit } from '../limit.ts';
import type { Copier, CopyFiles } from './copier.ts';

/** The sync that starts a reread waits this long for it, so a small volume is correct at once. */
const headStartMs = 1_000;

type Cell = Pick<CellContext, 'clock' | 'log' | 'signal'>;

export class Rereads {
  readonly #cell: Cell;
  readonly #turns = limit(2);
  /** The latest location of each copy that is queued or being read, keyed by the result of `findOldDigests`. */
  readonly #pending = new Map<string, CopyFiles>();
  readonly #failed = new Set<string>();

  constructor(cell: Cell) {
    this.#cell = cell;
  }

  /**
   * Whether a transfer may rely on timestamps, or must read every file itself. Only a standby sync goes ahead during a
   * reread, because a later sync sends what that finds.
   */
  async mayTrustTimestamps(copier: Copier, files: CopyFiles, isStandby: boolean): Promise<boolean> {
    const key = await copier.findOldDigests(files);
    if (key === undefined) return true;
    if (!isStandby || this.#failed.has(key)) return false;

    const [isFirst, isQueued] = [this.#pending.size === 0, this.#pending.has(key)];
    this.#pending.set(key, files);
    if (isQueued) return true;

    const ended = new AbortController();
    void this.#reread(copier, key).finally(() => ended.abort());
    if (isFirst) await pause(this.#cell.clock, headStartMs, ended.signal);
    return !this.#failed.has(key);
  }

  async #reread(copier: Copier, key: string): Promise<void> {
    const { log, signal } = this.#cell;
    const files = () => this.#pending.get(key) as CopyFiles;
    try {
      const changedFiles = await this.#turns.run(() => copier.reread(files(), signal), signal);
      log.info('volume.reread', { path: files().path, changedFiles });
    } catch (error) {
      // If the copy was renamed or deleted just now, its next sync starts over.
      if (signal.aborted || errnoOf(error) === 'ENOENT') return;
      log.warn('volume.reread_failed', { path: files().path, reason: messageOf(error) });
      this.#failed.add(key);
    } finally {
      this.#pending.delete(key);
    }
  }
}
