/** Notices when a package update has replaced the executable or a library of a running process. */
import { readFileSync } from 'node:fs';
import type { Clock } from '../base/clock.ts';
import { messageOf } from '../base/core/errors.ts';
import type { Log } from '../base/log.ts';
import { replacedFilesIn } from './core/running-program.ts';

export const updateCheckMs = 30_000;

/** Synchronous, because /proc never waits for a disk, and the thread pool would cost more than the read. */
export const readReplacedFiles = (pid: number): string[] =>
  replacedFilesIn(readFileSync(`/proc/${pid}/maps`, 'utf8'));

interface UpdateWatcherOptions {
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

/** Has no timer of its own: the loop that supervises the process polls it, so that restarts never overlap. */
export class UpdateWatcher {
  readonly #program: string;
  readonly #options: UpdateWatcherOptions;
  #dueAt: number;
  #failure: string | undefined;

  constructor(program: string, options: UpdateWatcherOptions) {
    this.#program = program;
    this.#options = options;
    this.#dueAt = options.clock.monotonic() + updateCheckMs;
  }

  /** Calls `apply` if a check is due and the process is outdated, and returns whether it succeeded. Never rejects. */
  async poll(findPid: () => Promise<number | undefined>, apply: () => Promise<void>): Promise<boolean> {
    const { clock, log, signal } = this.#options;
    if (clock.monotonic() < this.#dueAt) return false;
    this.#dueAt = clock.monotonic() + updateCheckMs;

    const program = this.#program;
    try {
      const pid = await findPid();
      const files = pid === undefined ? [] : readReplacedFiles(pid);
      if (files.length === 0) return false;

      if (this.#failure === undefined) log.info('program.updating', { program, files: files.join(' ') });
      await apply();
      this.#failure = undefined;
      return true;
    } catch (error) {
      const reason = messageOf(error);
      if (reason !== this.#failure && !signal.aborted) log.warn('program.update_failed', { program, reason });
      this.#failure = reason;
      return false;
    }
  }
}
