/** Finds the `VOLUME` data of stopped LRPs by querying the cells, because no record lists it. */

import { SkepError } from '../../base/core/errors.ts';
import { type DesiredLrp, definitionOf } from '../../model/desired-lrp.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askable } from '../images/images.ts';
import type { InstancePlace } from './data-places.ts';

/**
 * Returns the data that a stopped LRP's instances get back when they start. Throws if a cell with retained data does
 * not respond.
 */
export async function keptPlaces(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<InstancePlace[]> {
  const { state } = context.replica;
  if (lrp.completes === 'must' || lrp.instances > 0) return [];
  const keepers = [...state.cells].flatMap(([cellId, { value }]) => (value.keptData ? cellId : []));

  // Presence records lag behind container removal, so query the other cells too.
  const others = askable(context, state);
  const questions = toEach(new Set([...keepers, ...others]), { action: 'list' } as const);
  const { answers, silent } = await askCells(context, 'keptData', questions, signal);
  const unknown = silent.find(({ cellId }) => keepers.includes(cellId));
  if (unknown !== undefined) {
    const message = `could not check whether host ${unknown.cellId} has data for ${lrp.guid}: ${unknown.why}`;
    throw new SkepError('Unavailable', message, { hint: `for details: skep host show ${unknown.cellId}` });
  }

  return answers.flatMap(({ cellId, answer }) =>
    answer.flatMap(({ heir, path }): InstancePlace[] => {
      if (heir?.guid !== lrp.guid || heir.definition !== definitionOf(lrp)) return [];
      const { sidecar, index } = heir;
      return [{ kind: 'image', sidecar, path, source: path, isWritten: true, cellId, index }];
    }),
  );
}
