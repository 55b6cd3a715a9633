/** Lists and ends the console sessions that cells keep. */

import { type ConsoleList, consoleListSchema } from '../api/cells/console-shapes.ts';
import { type Clock, withDeadline } from '../base/clock.ts';
import { SkepError } from '../base/core/errors.ts';
import type { CellId } from '../model/ids.ts';
import type { Client } from './client.ts';
import { readData, readStream, sendControl } from './stream.ts';

/** How many cells are asked at once. */
const askedAtOnce = 16;
const answerDeadlineMs = 5_000;

export interface Asking {
  readonly client: Client;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

export interface ConsoleLists {
  readonly lists: readonly ConsoleList[];
  /** Cells that did not answer. */
  readonly failures: readonly { readonly cell: CellId; readonly error: unknown }[];
}

/** Asks each cell. Those that do not answer within 5 s are among the failures. Throws only the reason of the signal. */
export async function listConsoles(asking: Asking, cells: readonly CellId[]): Promise<ConsoleLists> {
  const waiting = [...cells];
  const lists: ConsoleList[] = [];
  const failures: { cell: CellId; error: unknown }[] = [];
  async function worker(): Promise<void> {
    for (let cell = waiting.shift(); cell !== undefined; cell = waiting.shift()) {
      try {
        lists.push(await askCell(asking, cell));
      } catch (error) {
        asking.signal.throwIfAborted();
        failures.push({ cell, error });
      }
    }
  }
  await Promise.all(Array.from({ length: askedAtOnce }, worker));
  return { lists, failures };
}

function askCell({ client, clock, signal }: Asking, cell: CellId): Promise<ConsoleList> {
  const late = (): SkepError =>
    new SkepError('Unavailable', `${cell} did not respond within ${answerDeadlineMs / 1_000} s`);
  return withDeadline(clock, answerDeadlineMs, signal, late, async (within) => {
    const socket = await client.openStream({ kind: 'consoles', cell }, { signal: within });
    const stop = (): void => socket.close();
    within.addEventListener('abort', stop, { once: true });
    try {
      for await (const answer of readData(socket, consoleListSchema)) return answer;
      throw new SkepError('Unavailable', 'empty response from the host');
    } finally {
      within.removeEventListener('abort', stop);
      socket.close();
    }
  });
}

/**
 * Ends a session and the program in it, even if somebody uses it. Resolves when it has ended. Throws `ResourceNotFound`
 * when there is no such session, and `Unavailable` when the connection was lost before.
 */
export async function closeConsole(
  { client, signal }: Pick<Asking, 'client' | 'signal'>,
  session: string,
): Promise<void> {
  const socket = await client.openStream({ kind: 'console', session }, { signal });
  const stop = (): void => socket.close();
  signal.addEventListener('abort', stop, { once: true });
  try {
    for await (const message of readStream(socket)) {
      if (message.kind === 'data') continue;
      const { control } = message;
      if (control.kind === 'opened') await sendControl(socket, { kind: 'close' });
      if (control.kind === 'error')
        throw new SkepError('ResourceNotFound', control.message, { hint: control.hint });
      if (control.kind === 'exit') return;
    }
  } finally {
    signal.removeEventListener('abort', stop);
    socket.close();
  }
  signal.throwIfAborted();
  throw new SkepError('Unavailable', `the connection was lost while closing console ${session}`, {
    hint: 'check whether it is still open: skep console ls',
  });
}
