/** The confirmations for deleting a volume or one of its copies. */
import { comparisonLines, notComparedText } from '../../../api/volumes/copy-comparison.ts';
import type { VolumeView } from '../../../api/volumes/volume-routes.ts';
import type { Millis } from '../../../model/ids.ts';
import type { DataSet } from '../../../model/volume.ts';
import { standbyCopyOf } from '../../../rules/standby.ts';
import { removalLines, setName, setText } from '../../../wording/volumes/volume-text.ts';
import { askFirst } from '../dialogs/ask-first.ts';
import { type Line, say } from '../dialogs/plan-lines.ts';
import { question } from '../dialogs/question.ts';
import { call, type Page } from '../page.ts';
import { idOf, warnings } from './volume-dialogs.ts';

/** Finds the files that exist only in the copy, then shows the confirmation. */
function afterComparison(
  volume: VolumeView,
  set: DataSet | undefined,
  next: (findings: readonly Line[]) => Page,
): Page {
  if (set === undefined) return next([]);

  const name = setName(volume, set);
  return askFirst({
    title: `Compare ${name} with the active data`,
    route: 'compareVolumeCopy',
    input: { params: idOf(volume), query: { set: set.id } },
    answered(comparison) {
      const lines = comparisonLines(name, comparison);
      return { page: next(comparison.missing.files > 0 ? warnings(lines) : say(...lines)) };
    },
    failed: ({ message }) => ({ page: next(warnings([notComparedText(name, message)])) }),
  });
}

/** @param set the copy to delete, instead of the whole volume */
export function removeDialog(volume: VolumeView, now: Millis, set?: DataSet): Page {
  const name = set === undefined ? volume.text : setName(volume, set);
  const query = { ifId: volume.id, ...(set && { set: set.id }) };
  return afterComparison(volume, set, (findings) =>
    question({
      title: `Remove ${name}`,
      verb: 'Remove',
      danger: true,
      typed: () => volume.text,
      parts: {
        changes: [
          ...say(
            ...(set ? [`This deletes ${name}: ${setText(set, now)}.`] : removalLines(volume, false, now)),
          ),
          ...findings,
        ],
        undo: say('not possible'),
      },
      call: call('remove', 'removeVolume', { params: idOf(volume), query }, true),
      command: `skep volume rm ${name}`,
      done: `removed ${name}`,
    }),
  );
}

export function standbyOffDialog(volume: VolumeView): Page {
  const { text, homeState, home } = volume;
  const copy = standbyCopyOf(volume);
  const isLast = copy !== undefined && homeState === 'away';
  return afterComparison(volume, copy, (findings) =>
    question({
      title: `Disable the standby copy of ${text}`,
      verb: 'Disable',
      danger: true,
      typed: () => (isLast ? text : undefined),
      parts: {
        changes: [
          ...say(
            copy
              ? `This deletes the standby copy of ${text} on ${copy.cellId}`
              : 'No standby copy will be created',
          ),
          ...warnings(
            isLast ? [`The volume's host ${home} is down. This may be the only remaining copy`] : [],
          ),
          ...findings,
        ],
        undo: say(`to create a new copy: skep volume standby ${text}`),
      },
      call: call('off', 'removeStandby', { params: idOf(volume) }, true),
      command: `skep volume standby ${text} --off`,
      done: `standby copy disabled for ${text}`,
    }),
  );
}
