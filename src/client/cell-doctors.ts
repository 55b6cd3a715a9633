/** Asks cells, through a server, what their doctors find. */

import { type CellDoctor, cellDoctorSchema, check } from '../api/status/doctor-shapes.ts';
import { type Clock, withDeadline } from '../base/clock.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { CellId } from '../model/ids.ts';
import type { Client } from './client.ts';
import { readData } from './stream.ts';

export interface AskCells {
  readonly client: Client;
  readonly clock: Clock;
  readonly signal: AbortSignal;
}

/** How many cells are asked at once. */
const askedAtOnce = 16;
const answerDeadlineMs = 15_000;

/**
 * The answers in the order of `cells`. A cell that does not answer gets a finding that says so. Throws only the reason
 * of the signal.
 */
export async function askCellDoctors(asking: AskCells, cells: readonly CellId[]): Promise<CellDoctor[]> {
  const found: CellDoctor[] = [];
  let next = 0;
  async function worker(): Promise<void> {
    while (next < cells.length) {
      const place = next++;
      found[place] = await askOne(asking, cells[place] as CellId);
    }
  }
  await Promise.all(Array.from({ length: askedAtOnce }, worker));
  return found;
}

async function askOne({ client, clock, signal }: AskCells, cell: CellId): Promise<CellDoctor> {
  const late = (): SkepError =>
    new SkepError('Unavailable', `no response within ${answerDeadlineMs / 1_000} s`);
  try {
    return await withDeadline(clock, answerDeadlineMs, signal, late, async (within) => {
      const socket = await client.openStream({ kind: 'doctor', cell }, { signal: within });
      const stop = (): void => socket.close();
      within.addEventListener('abort', stop, { once: true });
      try {
        for await (const answer of readData(socket, cellDoctorSchema)) return answer;
        throw new SkepError('Unavailable', 'empty response');
      } finally {
        within.removeEventListener('abort', stop);
        socket.close();
      }
    });
  } catch (error) {
    signal.throwIfAborted();
    const remedy = "run 'skep doctor' and 'systemctl status skep' on that host";
    return { cellId: cell, checks: [check('agent', 'bad', messageOf(error), remedy)] };
  }
}
