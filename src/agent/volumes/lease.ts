/** Locks for this cell's volumes, used by container starts, pauses, switchovers and file copies. */
import type { Clock } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { type Limit, limit } from '../limit.ts';

export const copyWaitMs = 10 * 60_000;
const lookMs = 200;

export class VolumeLeases {
  readonly #clock: Clock;
  readonly #turns = new Map<string, Limit>();
  /** The volumes mounted by the container of each running `skep cp`. */
  readonly #copies = new Set<{ readonly volumeIds: readonly string[] }>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Runs `work` while holding each volume's lock. Locks are always taken in the same order to avoid deadlocks. */
  inTurn<T>(volumeIds: readonly string[], signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    return [...new Set(volumeIds)].sort().reduce((inner, id) => {
      const turn = this.#turns.get(id) ?? limit(1);
      this.#turns.set(id, turn);
      return () => turn.run(inner, signal);
    }, work)();
  }

  /**
   * Tracks a file copy. The engine locks the container while copying, so it could not be paused or unpaused in time.
   */
  async whileCopying<T>(
    volumeIds: readonly string[],
    signal: AbortSignal,
    work: () => Promise<T>,
  ): Promise<T> {
    const copy = { volumeIds };
    await this.inTurn(volumeIds, signal, async () => this.#copies.add(copy));
    try {
      return await work();
    } finally {
      this.#copies.delete(copy);
    }
  }

  isCopying(volumeIds: readonly string[]): boolean {
    return [...this.#copies].some((copy) => copy.volumeIds.some((id) => volumeIds.includes(id)));
  }

  /** Takes the locks once no file copy is running. Containers can start while it waits. Throws `Busy` on timeout. */
  async alone<T>(volumeIds: readonly string[], signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const clock = this.#clock;
    const attempt = async () => (this.isCopying(volumeIds) ? undefined : { result: await work() });
    for (const giveUpAt = clock.monotonic() + copyWaitMs; ; await clock.sleep(lookMs, signal)) {
      const done = await this.inTurn(volumeIds, signal, attempt);
      if (done !== undefined) return done.result;
      if (clock.monotonic() >= giveUpAt)
        throw new SkepError(
          'Busy',
          "'skep cp' has been running for 10 minutes in a container that mounts the volume",
          {
            hint: 'try again when the copy has finished',
          },
        );
    }
  }
}
