/** Fills a new set from an inactive copy or a restore point, which may be on another host. */

import { json } from 'node:stream/consumers';
import { z } from 'zod';
import { packFrame } from '../../../api/cells/stream-frames.ts';
import type { AskOf, BackupAsk } from '../../../api/volumes/backup-asks.ts';
import { dataOf, silenceMaxMs } from '../../../api/volumes/backup-asks.ts';
import { incoming } from '../../../base/incoming.ts';
import type { CellId } from '../../../model/ids.ts';
import { isPointId } from '../../../model/restore-point.ts';
import type { JobOf } from '../../../model/volume-job.ts';
import type { Asker } from '../../volumes/backup-asks.ts';
import { askAboutBackups, openAsk } from '../../volumes/backup-asks.ts';

export async function relayCopy(
  asker: Asker,
  copy: NonNullable<JobOf<'import'>['copy']>,
  to: CellId,
  set: AskOf<'import'>['set'],
): Promise<void> {
  const source = { volumeId: copy.volumeId, setId: copy.id };
  if (isPointId(copy.id) && copy.cellId === to) {
    await askAboutBackups(asker, to, { action: 'cloneCopies', copies: [{ source, set }] }, z.unknown());
    return;
  }

  const { context, signal } = asker;
  const over = new AbortController();
  const open = async (cellId: CellId, ask: BackupAsk) => {
    const socket = await openAsk(context, cellId, ask, AbortSignal.any([signal, over.signal]));
    return { socket, data: dataOf(incoming(socket, `host ${cellId}`, context.clock, silenceMaxMs)) };
  };

  try {
    const receiver = await open(to, { action: 'import', set });
    const sender = await open(copy.cellId, { action: 'exportCopy', source });

    // If the receiver disconnects, its last frame has the reason.
    const send = (frame: Uint8Array) => receiver.socket.send(frame).catch(() => undefined);
    const pump = async (): Promise<void> => {
      for await (const chunk of sender.data) await send(packFrame('stdin', chunk));
      await send(packFrame('control', Buffer.from(JSON.stringify({ kind: 'endInput' }))));
    };
    await Promise.all([json(receiver.data), pump()]);
  } finally {
    over.abort();
  }
}
