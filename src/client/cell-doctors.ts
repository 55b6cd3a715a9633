/** Fetches doctor results from cells through a server. */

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

/** The number of cells queried concurrently. */
const askedAtOnce = 16;
const answerDeadlineMs = 15_000;

/** Returns results in the order of `cells`. An unresponsive cell gets a failed check. Throws only on abort. */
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
