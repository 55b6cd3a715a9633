/** Handles volume requests from servers. */

import type { VolumeAsk } from '../../api/volumes/volume-asks.ts';
import type { Socket } from '../../base/socket.ts';
import type { CellContext } from '../cell-context.ts';
import type { CellOptions } from '../cell-parts.ts';
import { ownersWarning } from '../core/isolation.ts';
import { sendData } from '../links/send.ts';
import type { StreamService } from '../links/stream-service.ts';
import { mirrorAnswers } from '../mirror/answers.ts';
import { postgresAnswers } from '../mirror/postgres/upgrade/upgrade.ts';
import { BackupService } from '../volumes/backups/service.ts';
import { CellCopies } from '../volumes/cell-copies.ts';
import { checkCopy, requireComplete } from '../volumes/check-copy.ts';
import { compareWithIndex, sendIndex } from '../volumes/compare-copy.ts';
import { answerAboutCompose } from '../volumes/compose-projects.ts';
import type { WritableLayers } from '../workloads/writable-layers.ts';

/** @param options provides the host adapters that a request may need */
export function volumeAsks(
  cell: CellContext,
  options: CellOptions,
  layers: WritableLayers,
): StreamService<VolumeAsk> {
  const doubtOwners = async (path: string) => {
    const owner = await options.hostPaths?.ownerOf(path);
    return owner && ownersWarning(owner, cell.engine.status.remappedTo);
  };
  const postgres = options.findPostgresData && postgresAnswers(cell, options.findPostgresData);
  const backups = new BackupService(cell, options.backupTools, options.imageFiles, doubtOwners, postgres);
  const copies = new CellCopies(cell, options);
  const answerAboutMirror = mirrorAnswers(cell.mirrors);
  const scanning = (signal: AbortSignal) => ({ folders: cell.volumes.folders, clock: cell.clock, signal });

  return {
    async serve(socket, ask, signal) {
      switch (ask.action) {
        case 'backup':
          return await backups.serve(socket, ask.backup, signal);
        case 'send':
          return await copies.serve(socket, ask, signal);
        case 'receive':
          cell.failover.guard?.recordSync(
            ask.sets.map(({ id }) => id),
            (id) => cell.volumes.isUsed(id),
          );
          return await copies.serve(socket, ask, signal);
        case 'probe':
          return await sendData(socket, (await options.failoverPorts?.probe(ask.address)) === true);
        case 'standby':
          return await sendData(socket, (await cell.failover.guard?.answerLeader(ask)) ?? 'unpaired');
        case 'handover':
          return await sendData(socket, await cell.handover.answerLeader(ask));
        case 'mirror':
          return await sendData(socket, await answerAboutMirror(ask.mirror));
        case 'foreign':
          return await sendData(socket, await cell.adopted.answer(ask.foreign, signal));
        case 'compose':
          return await sendData(socket, await answerAboutCompose(cell, ask.compose, signal));
        case 'kept':
          return await sendData(socket, await cell.imageVolumes.answer(ask.kept, signal));
        case 'files':
          return await sendData(socket, await layers.answer(ask.files, signal));
        case 'joined':
          return await sendData(socket, { owner: await cell.imageVolumes.ownerOf(ask) });
        case 'copying':
          return await sendData(socket, cell.volumes.leases.isCopying(ask.volumeIds));
        case 'check':
          return await sendData(socket, await checkCopy(scanning(signal), ask));
        case 'points':
          return await sendData(socket, (await cell.volumes.points?.holding(ask.volumeIds)) ?? []);
        case 'index':
          return await sendIndex(scanning(signal), socket, ask);
        case 'compare':
          return await sendData(socket, await compareWithIndex(scanning(signal), socket, ask));
        case 'ready':
          return await serveReady(cell, socket, ask, signal);
      }
    },
  };
}

async function serveReady(
  { volumes }: CellContext,
  socket: Socket,
  { volumeId, setId, isIdle }: Extract<VolumeAsk, { action: 'ready' }>,
  signal: AbortSignal,
): Promise<void> {
  await volumes[isIdle ? 'whileStopped' : 'inTurn'](volumeId, signal, () =>
    requireComplete(volumes.folders, { volumeId, setId }),
  );
  await sendData(socket, {});
}
