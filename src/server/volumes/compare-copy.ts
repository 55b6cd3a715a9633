/** Compares an inactive copy with the active data. The server only relays the home's index to the copy's host. */
import { packFrame } from '../../api/cells/stream-frames.ts';
import { scanTimeoutMs } from '../../api/volumes/copy-checks.ts';
import { type Difference, differenceSchema, indexBatchSchema } from '../../api/volumes/copy-comparison.ts';
import type { VolumeAsk } from '../../api/volumes/volume-asks.ts';
import { withDeadline } from '../../base/clock.ts';
import { SkepError } from '../../base/core/errors.ts';
import { spanOf } from '../../base/core/words.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellId } from '../../model/ids.ts';
import type { Volume } from '../../model/volume.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { answerOn, answersOn } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

interface Copy {
  readonly volumeId: string;
  readonly setId: string;
  readonly cellId: CellId;
}

/** Throws if the two cannot be compared. */
export async function compareCopy(
  { replica, dispatcher, clock }: ApiContext,
  { id: volumeId, data, home, isNew }: Volume,
  { cellId, ...copy }: Copy,
  path: string,
  signal: AbortSignal,
): Promise<Difference> {
  if (home === undefined || isNew === true)
    throw new SkepError('InvalidStateTransition', 'the volume has no active data');
  for (const host of [cellId, home]) requireOnline(replica.state, host);

  const late = () => new SkepError('Timeout', `the comparison took longer than ${spanOf(scanTimeoutMs)}`);
  const sockets: Socket[] = [];
  try {
    return await withDeadline(clock, scanTimeoutMs, signal, late, async (inner) => {
      const open = async (host: CellId, ask: VolumeAsk): Promise<Socket> => {
        const socket = await dispatcher.openStream(host, { kind: 'volume', ask }, { signal: inner });
        sockets.push(socket);
        if (inner.aborted) socket.close(1000, 'request cancelled');
        return socket;
      };

      const holder = await open(cellId, { action: 'compare', ...copy, path });
      await relayIndex(await open(home, { action: 'index', volumeId, setId: data }), holder);
      return await answerOn(holder, differenceSchema);
    });
  } finally {
    for (const socket of sockets) socket.close(1000, 'the comparison has ended');
  }
}

function requireOnline({ cells }: ClusterState, host: CellId): void {
  if (!cells.has(host))
    throw new SkepError('InvalidStateTransition', `host ${host} is down`, { hint: 'bring it back online' });
}

async function relayIndex(from: Socket, to: Socket): Promise<void> {
  for await (const batch of answersOn(from, indexBatchSchema)) {
    await to.send(packFrame('stdout', Buffer.from(JSON.stringify(batch))));
    if (batch.length === 0) return;
  }
  throw new SkepError('Unavailable', "the volume's host disconnected during the comparison");
}
