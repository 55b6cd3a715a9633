/** The notes of this cell on its one-shot instances. model/one-shot-run.ts says why it keeps them. */
import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import type { Clock } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Log } from '../../base/log.ts';
import type { CellPresence } from '../../model/cell.ts';
import type { KnownCause } from '../../model/crash-cause.ts';
import { type Run, withRun } from '../../model/one-shot-run.ts';
import type { Assigned } from '../core/assignments.ts';
import { limit } from '../limit.ts';

export interface RunFile {
  /** Never throws. A file that cannot be read has no notes. */
  read(): readonly Run[];
  write(runs: readonly Run[]): Promise<void>;
}

interface Options {
  readonly runFile?: RunFile | undefined;
  readonly clock: Pick<Clock, 'now'>;
  readonly log: Log;
  readonly signal: AbortSignal;
  assigned(): Assigned;
  /** The presence has changed. */
  onChange(): void;
}

export class RunNotes {
  readonly #options: Options;
  readonly #writes = limit(1);
  #runs: readonly Run[];

  constructor(options: Options) {
    this.#options = options;
    this.#runs = options.runFile?.read() ?? [];
  }

  forPresence(): Pick<CellPresence, 'runs'> {
    return this.#runs.length === 0 ? {} : { runs: [...this.#runs] };
  }

  /** What to report of an instance without a container, in place of a start. Undefined: it may start. */
  earlierEnd({ actual, run }: AssignedLrp): { reason: string; cause: KnownCause } | undefined {
    const own = this.#runs.find((one) => one.instanceGuid === actual.instanceGuid && one.hasCompleted);
    const endedAt = own?.at ?? run?.completedAt;
    if (endedAt !== undefined)
      return {
        reason: 'It has completed earlier',
        cause: { code: 'exited', status: 0, endedAt, isEarlier: true },
      };
    if (run?.isHeld !== true) return undefined;
    return { reason: 'It may have run before the store was restored', cause: { code: 'vanished' } };
  }

  /** A full disk loses the note, and holds up no instance. */
  async note(
    assigned: AssignedLrp | undefined,
    hasCompleted: boolean,
    at = this.#options.clock.now(),
  ): Promise<void> {
    if (assigned?.run === undefined) return;
    const { runFile, log, signal } = this.#options;
    const { guid, index, instanceGuid = '' } = assigned.actual;
    const { restoredAt } = this.#options.assigned();
    const { hash } = assigned.run;
    this.#runs = withRun(this.#runs, { guid, index, instanceGuid, hash, hasCompleted, at, restoredAt });
    this.#options.onChange();
    await this.#writes
      .run(async () => await runFile?.write(this.#runs), signal)
      .catch((error: unknown) => log.warn('instance.run_not_noted', { of: guid, reason: messageOf(error) }));
  }
}
