/** Asks a host to read or write backups and volume files, and follows its progress. */

import { json } from 'node:stream/consumers';
import type { z } from 'zod';
import { type BackupAsk, dataOf, silenceMaxMs } from '../../api/volumes/backup-asks.ts';
import { incoming } from '../../base/incoming.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellId } from '../../model/ids.ts';
import type { ApiContext } from '../context.ts';

export async function openAsk(
  { dispatcher }: ApiContext,
  cellId: CellId,
  backup: BackupAsk,
  signal: AbortSignal,
): Promise<Socket> {
  const socket = await dispatcher.openStream(
    cellId,
    { kind: 'volume', ask: { action: 'backup', backup } },
    { signal },
  );
  const stop = (): void => socket.close(1000, 'the request was cancelled');
  if (signal.aborted) stop();
  signal.addEventListener('abort', stop, { once: true });
  void socket.closed.then(() => signal.removeEventListener('abort', stop));
  return socket;
}

export interface Asker {
  readonly context: ApiContext;
  readonly signal: AbortSignal;
  progress?(text: string): void;
}

/** Waits for as long as the cell reports progress. The cell enforces the operation's deadlines. */
export async function askAboutBackups<T>(
  asker: Asker,
  cellId: CellId,
  ask: BackupAsk,
  answer: z.ZodType<T>,
): Promise<T> {
  const { context, signal } = asker;
  const socket = await openAsk(context, cellId, ask, signal);
  try {
    const from = incoming(socket, `host ${cellId}`, context.clock, silenceMaxMs);
    return answer.parse(await json(dataOf(from, (text) => asker.progress?.(`${cellId} ${text}`))));
  } catch (error) {
    signal.throwIfAborted();
    throw error;
  } finally {
    socket.close(1000, 'the stream has ended');
  }
}
