/** Loads the log forwarding code only once the cluster has a sink. */

import type { SinkList, SinkTest } from '../../api/log-sinks/sink-protocol.ts';
import { isNewerList } from '../../api/routes/edge-shapes.ts';
import { type Clock, whenAborted } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import { sendData } from '../links/send.ts';
import type { SinkHost } from './host.ts';

/**
 * Resolves when the signal has aborted and each sink has saved its position.
 * @param directory where positions are stored. If undefined, this cell forwards nothing
 */
export async function followSinks(cell: SinkHost, directory: string | undefined): Promise<void> {
  const { links, logs, log, signal } = cell;
  if (directory === undefined || logs === undefined) return;
  let newest: SinkList | undefined;
  let running: Promise<void> | undefined;
  const run = async (): Promise<void> => {
    const { runSinks } = await import('./run.ts');
    await runSinks({ ...cell, logs }, directory, () => newest);
  };
  links.onSinks = (sinks) => {
    if (isNewerList(sinks, newest)) newest = sinks;
    if (running !== undefined || !newest?.list.length || signal.aborted) return;
    running = run().catch((error: unknown) => {
      log.error('sinks.stopped', { reason: messageOf(error) });
      running = undefined;
    });
  };
  await whenAborted(signal);
  await running;
}

export async function serveSinkTest(
  cell: { readonly cellId: string; readonly clock: Clock },
  socket: Socket,
  request: SinkTest,
  signal: AbortSignal,
): Promise<void> {
  const { testTarget } = await import('./senders.ts');
  await sendData(socket, await testTarget(request, cell, signal));
}
