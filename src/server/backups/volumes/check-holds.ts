/**
 * A service that depends on a paused database fails its own health checks, wherever it runs. During a long pause, the
 * leader therefore asks every host not to restart instances for that.
 */

import { z } from 'zod';
import { longPauseText } from '../../../api/volumes/backup-asks.ts';
import { type Asker, askAboutBackups } from '../../volumes/backup-asks.ts';

/** Runs `backUp`, and holds the liveness checks whenever its host reports a long pause. */
export async function holdingChecks<T>(job: Asker, backUp: (asker: Asker) => Promise<T>): Promise<T> {
  const { context, signal } = job;
  let hold: AbortController | undefined;
  const release = (): void => {
    hold?.abort();
    hold = undefined;
  };
  const progress = (text: string): void => {
    job.progress?.(text);
    if (!text.endsWith(longPauseText)) release();
    else hold ??= holdChecks(job);
  };
  return await backUp({ context, signal, progress }).finally(release);
}

function holdChecks({ context, signal }: Asker): AbortController {
  const hold = new AbortController();
  const asker = { context, signal: AbortSignal.any([signal, hold.signal]) };
  // The request ends only by being aborted, and a host that misses it is no reason to fail the backup.
  for (const cellId of context.replica.state.cells.keys())
    askAboutBackups(asker, cellId, { action: 'holdChecks' }, z.unknown()).catch(() => undefined);
  return hold;
}
