/** Queries all cells for Docker's own volumes. */

import { type Survey } from '../../api/applications/foreign-shapes.ts';
import type { QuestionParams } from '../../api/cells/cell-questions.ts';
import type { CellId } from '../../model/ids.ts';
import { askCells, toEach } from '../ask-cell.ts';
import type { ApiContext } from '../context.ts';

const deadlineMs = 15_000;

/** An offline cell is reported as unresponsive until it is removed from the cluster. */
export async function surveyCells(
  context: ApiContext,
  request: QuestionParams<'engineSurvey'>,
  signal: AbortSignal,
): Promise<Survey> {
  const { cells, roster } = context.replica.state;
  const known = Object.keys(roster?.value.cells ?? {}) as CellId[];
  const away = known.filter((cellId) => !cells.has(cellId));
  const { answers, silent } = await askCells(
    context,
    'engineSurvey',
    toEach(cells.keys(), request),
    signal,
    deadlineMs,
  );
  const survey: Survey = {
    cells: answers.map(({ cellId, answer }) => ({ ...answer, cellId })),
    silent: [
      ...away.map((cellId) => ({ cellId, why: 'it is down' })),
      ...silent.map(({ cellId, why }) => ({ cellId, why })),
    ],
  };
  for (const all of [survey.cells, survey.silent]) all.sort((a, b) => (a.cellId < b.cellId ? -1 : 1));
  return survey;
}
