/** Describes a data rollback plan for the CLI and the terminal UI. */

import type { AppPoint } from '../../api/volumes/point-routes.ts';
import type { UndoPlan } from '../../api/volumes/undo-routes.ts';
import { calmSpan, spanOf } from '../../base/core/words.ts';
import { volumeText } from '../../model/volume-use.ts';

/** The lines to show before the confirmation prompt. Escape them before display. */
export function undoLines({ guid, from, to, volumes, warnings }: UndoPlan, now: number): string[] {
  const moment = (at: number): string => `${new Date(at).toISOString().slice(0, 19).replace('T', ' ')} UTC`;
  const ofVolumes = volumes.flatMap(({ snapshot, others, ...id }) => [
    snapshot === undefined
      ? `Volume ${volumeText(id)} keeps its data.`
      : `Volume ${volumeText(id)} will be rolled back to ${moment(snapshot.at)}. Writes from the last ${spanOf(now - snapshot.at)} will be removed from the volume and retained only in a separate copy.`,
    ...(others.length === 0
      ? []
      : [
          `  The volume is also used by ${others.join(', ')}, which will be stopped during the rollback${snapshot ? '. Their writes will be rolled back too' : ''}.`,
        ]),
  ]);
  return [
    `${guid} will stop, then restart with version ${to}${from === to ? '' : ` instead of ${from}`}.`,
    ...ofVolumes,
    'A copy of the current data stays on disk until you delete it.',
    ...warnings.map((text) => `Warning: ${text}`),
  ];
}

/** What to do instead of a data rollback that has no snapshot. */
export function pointOffer(application: string, { id, at, volumes }: AppPoint, updatedAt: number): string {
  const names = volumes.map(({ name }) => name).join(', ');
  return `return all of ${application} to its last restore point before the update: skep restore ${application} ${id}. That also discards the last ${calmSpan(updatedAt - at)} of writes before the update, in ${names}. Or roll back without --data`;
}
