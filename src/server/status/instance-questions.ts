/**
 * Queries cells for their instances' current activity, with a short timeout so that an unresponsive cell causes no
 * delay.
 */

import { type ActivityAnswer } from '../../api/workloads/instance-activity.ts';
import type { CellQuestion } from '../../wording/status/why-groups.ts';
import { type Asking, askCells } from '../ask-cell.ts';

/** Returns responses by instance guid, with a note for unresponsive cells. Throws only on abort. */
export async function askWhatCellsDo(
  asking: Asking,
  questions: readonly CellQuestion[],
  signal: AbortSignal,
): Promise<ReadonlyMap<string, ActivityAnswer>> {
  const asked = questions.map((question) => {
    const { instanceGuid, crashed } = question;
    return {
      ...question,
      params: crashed === undefined ? { instanceGuid } : { instanceGuid: '', instance: crashed },
    };
  });
  const { answers, silent } = await askCells(asking, 'doing', asked, signal);
  const told = new Map<string, ActivityAnswer>();
  for (const { instanceGuid, answer } of answers) told.set(instanceGuid, { doing: answer });
  for (const { cellId, instanceGuid, crashed, why } of silent) {
    if (crashed === undefined)
      told.set(instanceGuid, { silence: `could not get details from host ${cellId}: ${why}` });
  }
  return told;
}
