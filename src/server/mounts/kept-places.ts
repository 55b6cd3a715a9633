/** The `VOLUME`s of stopped LRPs. No record names them, so the cells are asked. */

import { SkepError } from '../../base/core/errors.ts';
import { capabilities, cellKnows } from '../../model/capabilities.ts';
import { type DesiredLrp, definitionOf } from '../../model/desired-lrp.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';
import { askable } from '../images/images.ts';
import type { InstancePlace } from './data-places.ts';

/** What the instances of a stopped LRP get back when they start. Throws when a cell that keeps data does not answer. */
export async function keptPlaces(
  context: ApiContext,
  lrp: DesiredLrp,
  signal: AbortSignal,
): Promise<InstancePlace[]> {
  const { state } = context.replica;
  if (lrp.completes === 'must' || lrp.instances > 0) return [];
  const keepers = [...state.cells].flatMap(([cellId, { value }]) => (value.keptData ? cellId : []));

  // A presence is written a moment after the container has gone, so other cells are asked too.
  const others = askable(context, state).filter((cellId) =>
    cellKnows(state.cells.get(cellId)?.value, capabilities.imageData),
  );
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
