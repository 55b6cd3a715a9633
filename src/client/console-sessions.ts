/** Lists and ends the console sessions that cells keep. */

import { type ConsoleList, consoleListSchema } from '../api/cells/console-shapes.ts';
import { type Clock, closeOnAbort, withDeadline } from '../base/clock.ts';
import { mapConcurrently } from '../base/core/collections.ts';
import { SkepError } from '../base/core/errors.ts';
import type { CellId } from '../model/ids.ts';
import type { Client } from './client.ts';
import { readData, readStream, sendControl } from './stream.ts';

/** The number of cells queried concurrently. */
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

/** Queries each cell, listing those that do not respond within 5 s as failures. Throws only on abort. */
export async function listConsoles(asking: Asking, cells: readonly CellId[]): Promise<ConsoleLists> {
  const lists: ConsoleList[] = [];
  const failures: { cell: CellId; error: unknown }[] = [];
  await mapConcurrently(cells, askedAtOnce, async (cell) => {
    try {
      lists.push(await askCell(asking, cell));
    } catch (error) {
      asking.signal.throwIfAborted();
      failures.push({ cell, error });
    }
  });
  return { lists, failures };
}

function askCell({ client, clock, signal }: Asking, cell: CellId): Promise<ConsoleList> {
  const late = (): SkepError =>
    new SkepError('Unavailable', `${cell} did not respond within ${answerDeadlineMs / 1_000} s`);
  return withDeadline(clock, answerDeadlineMs, signal, late, async (within) => {
    const socket = await client.openStream({ kind: 'consoles', cell }, { signal: within });
    const close = closeOnAbort(within, () => socket.close());
    try {
      for await (const answer of readData(socket, consoleListSchema)) return answer;
      throw new SkepError('Unavailable', 'empty response from the host');
    } finally {
      close();
    }
  });
}

/**
 * Closes a session and its program, even if it is in use, and waits for it to end. Throws `ResourceNotFound` for an
 * unknown session, and `Unavailable` if the connection is lost first.
 */
export async function closeConsole(
  { client, signal }: Pick<Asking, 'client' | 'signal'>,
  session: string,
): Promise<void> {
  const socket = await client.openStream({ kind: 'console', session }, { signal });
  const close = closeOnAbort(signal, () => socket.close());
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
    close();
  }
  signal.throwIfAborted();
  throw new SkepError('Unavailable', `the connection was lost while closing console ${session}`, {
    hint: 'check whether it is still open: skep console ls',
  });
}
