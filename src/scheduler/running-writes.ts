/**
 * Runs some writes while the next one is being prepared. If a write fails, the next call throws its error, so nothing new
 * begins after a failure.
 */
export class RunningWrites {
  readonly #max: number;
  /** The writes in flight, oldest first. These promises never reject. */
  readonly #running: Promise<void>[] = [];
  readonly #errors: unknown[] = [];

  /** @param max how many writes run at once */
  constructor(max: number) {
    this.#max = max;
  }

  /** Waits for a free slot, then starts the write. */
  async begin(write: () => Promise<void>): Promise<void> {
    if (this.#running.length >= this.#max) await this.#running.shift();
    if (this.#errors.length > 0) await this.end();
    this.#running.push(write().catch((error: unknown) => void this.#errors.push(error)));
  }

  /** Waits for all writes. Throws the first error, to the first caller only. */
  async end(): Promise<void> {
    await Promise.all(this.#running.splice(0));
    const errors = this.#errors.splice(0);
    if (errors.length > 0) throw errors[0];
  }
}
