/** Fetches doctor results from cells through a server. */

import { type CellDoctor, cellDoctorSchema, check } from '../api/status/doctor-shapes.ts';
import { closeOnAbort, withDeadline } from '../base/clock.ts';
import { mapConcurrently } from '../base/core/collections.ts';
import { messageOf, SkepError } from '../base/core/errors.ts';
import type { CellId } from '../model/ids.ts';
import type { Asking } from './console-sessions.ts';
import { readData } from './stream.ts';

/** The number of cells queried concurrently. */
const askedAtOnce = 16;
const answerDeadlineMs = 15_000;

/** Returns results in the order of `cells`. An unresponsive cell gets a failed check. Throws only on abort. */
export const askCellDoctors = (asking: Asking, cells: readonly CellId[]): Promise<CellDoctor[]> =>
  mapConcurrently(cells, askedAtOnce, (cell) => askOne(asking, cell));

async function askOne({ client, clock, signal }: Asking, cell: CellId): Promise<CellDoctor> {
  const late = (): SkepError =>
    new SkepError('Unavailable', `no response within ${answerDeadlineMs / 1_000} s`);
  try {
    return await withDeadline(clock, answerDeadlineMs, signal, late, async (within) => {
      const socket = await client.openStream({ kind: 'doctor', cell }, { signal: within });
      const close = closeOnAbort(within, () => socket.close());
      try {
        for await (const answer of readData(socket, cellDoctorSchema)) return answer;
        throw new SkepError('Unavailable', 'empty response');
      } finally {
        close();
      }
    });
  } catch (error) {
    signal.throwIfAborted();
    const remedy = "run 'skep doctor' and 'systemctl status skep' on that host";
    return { cellId: cell, checks: [check('agent', 'bad', messageOf(error), remedy)] };
  }
}
