/** Serves the streams of `skep cp` and `skep forward`. Loaded on first use. */

import type { CopyForwardRequest } from '../../api/cells/copy-forward.ts';
import { untilAborted } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellContext } from '../cell-context.ts';
import type { CellOptions } from '../cell-parts.ts';
import { serveCopy } from '../copy/serve-copy.ts';
import type { Container } from '../core/container.ts';
import { Relays } from '../forward/relays.ts';
import { serveForward } from '../forward/serve-forward.ts';
import { sendControl } from '../links/send.ts';
import type { StreamService } from '../links/stream-service.ts';
import { target } from '../links/stream-target.ts';
import { copyIntoWriter } from '../mirror/writers.ts';
import type { StreamsOptions } from './streams.ts';

/** Leaves half of the cell's streams for logs, consoles and volumes. */
export const streamsMax = 128;

export function copyForwardStreams(
  cell: CellContext,
  {
    spoolDirectory,
    witness,
    find,
  }: Pick<CellOptions, 'spoolDirectory' | 'witness'> & Pick<StreamsOptions, 'find'>,
): StreamService<CopyForwardRequest> {
  const { clock, config, runtime } = cell;
  const relays = new Relays(cell);
  let count = 0;

  async function serve(socket: Socket, request: CopyForwardRequest, signal: AbortSignal): Promise<void> {
    if (count > streamsMax)
      throw new SkepError(
        'Busy',
        `host ${config.cellId} has reached the limit of ${streamsMax} file copies and forwarded connections`,
      );
    const index = request.kind === 'copyOut' ? request.stopped : undefined;
    const stopped = index && find({ ...request, index }, true);
    if (stopped) await openStopped(cell, stopped, signal);
    const container = stopped ?? target({ find }, request);
    if (request.kind === 'forward') {
      const isRootless = cell.engine.status.isRootless === true;
      const ways = { clock, witness, isRootless, relays: cell.steps.isUsable ? relays : undefined };
      return await serveForward(ways, container, socket, request, signal);
    }
    const files = await runtime.files?.(container.id);
    if (files === undefined || spoolDirectory === undefined)
      throw new SkepError('InvalidConfig', `host ${config.cellId} cannot copy files`);
    const { remappedTo } = cell.engine.status;
    const copy = { files, socket, clock, spoolDirectory, remappedTo, signal, agentSignal: cell.signal };
    const volumeIds = (container.identity.volumes ?? []).map(({ volumeId }) => volumeId);
    const run = () => cell.volumes.leases.whileCopying(volumeIds, signal, () => serveCopy(copy, request));
    await (request.kind === 'copyIn' ? copyIntoWriter(cell.mirrors, container, request.path, run) : run());
  }

  return {
    async serve(socket, request, signal) {
      count += 1;
      try {
        await serve(socket, request, signal);
        await sendControl(socket, { kind: 'exit' });
        // If this end closed first, a client that reads slowly could lose the last data.
        await untilAborted(signal).catch(() => undefined);
      } catch (error) {
        throw cell.signal.aborted
          ? new SkepError('Unavailable', `the agent on ${config.cellId} is shutting down`)
          : error;
      } finally {
        count -= 1;
      }
    },
  };
}

/** Throws if the container would show a volume's outdated copy. */
async function openStopped(
  { runtime, mounts }: CellContext,
  { id, identity }: Container,
  signal: AbortSignal,
) {
  if (!(identity.volumes ?? []).every((set) => mounts.isActive(set)))
    throw new SkepError('NotRunning', 'its volumes were moved or restored after the container stopped', {
      hint: 'start the service, then copy the files',
    });
  await (await runtime.layers?.())?.restoreMounts(id, signal);
}
