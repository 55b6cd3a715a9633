/** The plan of an undo in words, for the command line and the terminal UI. */

import { spanOf } from '../../base/core/words.ts';
import { volumeText } from '../../model/volume-use.ts';
import type { UndoPlan } from './undo-routes.ts';

/** What the operator must know before the question. Escape it before you show it. */
export function undoLines({ guid, from, to, volumes, warnings }: UndoPlan, now: number): string[] {
  const moment = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  const ofVolumes = volumes.flatMap(({ snapshot, others, ...id }) => [
    snapshot === undefined
      ? `Volume ${volumeText(id)} keeps its data.`
      : `Volume ${volumeText(id)} returns to ${moment(snapshot.at)}. All writes of the ${spanOf(now - snapshot.at)} since then stay only in an old copy.`,
    ...(others.length === 0
      ? []
      : [
          `  It is also used by ${others.join(', ')}: they stop meanwhile${snapshot ? ', and their writes are undone too' : ''}.`,
        ]),
  ]);
  return [
    `${guid} stops, and starts again with definition ${to}${from === to ? '' : ` instead of ${from}`}.`,
    ...ofVolumes,
    'The newer data stays on the disk until you remove it.',
    ...warnings.map((text) => `Warning: ${text}`),
  ];
}
