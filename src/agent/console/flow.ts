/** Limits how fast the program and its clients can send to each other. */
import type { Clock } from '../../base/clock.ts';
import type { ConsoleClient } from './client.ts';

/** How long the program waits for a slow client. A dead connection must not stop it for longer. */
const patienceMs = 1_000;

/**
 * Waits up to one second for slow clients, then makes them skip output. Read-only clients skip immediately. Calls
 * `catchUp` once such a client's queue has drained.
 */
export async function pace(
  clients: readonly ConsoleClient[],
  clock: Clock,
  catchUp: (client: ConsoleClient) => void,
): Promise<void> {
  const slow = clients.filter((client) => client.isSlow && !client.isBehind);
  if (slow.length === 0) return;
  const awaited = slow.filter((client) => !client.isWatching);
  if (awaited.length > 0) {
    const late = Promise.withResolvers<void>();
    const timer = clock.after(patienceMs, () => late.resolve());
    await Promise.race([Promise.all(awaited.map((client) => client.drained())), late.promise]);
    timer.cancel();
  }
  for (const client of slow) {
    if (!client.isSlow) continue;
    client.isBehind = true;
    void client.drained().then(() => catchUp(client));
  }
}

// Keeps what clients typed until the program reads it. If the program reads nothing, the clients must still be able to
// close the console or change its size.

/** A client that sends more than this must wait until the program reads. */
const maxWaitingBytes = 1024 * 1024;

export class ConsoleInput {
  readonly #write: (data: Uint8Array) => Promise<void>;
  readonly #queue: Uint8Array[] = [];
  #waitingBytes = 0;
  #isWriting = false;
  #room: (() => void)[] = [];

  /**
   * @param write resolves when the program has taken the data. Its errors are ignored, because the end of the program
   * is reported anyway
   */
  constructor(write: (data: Uint8Array) => Promise<void>) {
    this.#write = write;
  }

  /** Resolves when the client may send more. */
  push(data: Uint8Array): Promise<void> {
    this.#queue.push(data);
    this.#waitingBytes += data.length;
    if (!this.#isWriting) void this.#writeAll();
    if (this.#waitingBytes <= maxWaitingBytes) return Promise.resolve();
    return new Promise((resolve) => this.#room.push(resolve));
  }

  async #writeAll(): Promise<void> {
    this.#isWriting = true;
    for (let data = this.#queue.shift(); data !== undefined; data = this.#queue.shift()) {
      // Writes fail once the program has exited, which is reported when its output ends.
      await this.#write(data).catch(() => undefined);
      this.#waitingBytes -= data.length;
      for (const resolve of this.#room.splice(0)) resolve();
    }
    this.#isWriting = false;
  }
}
