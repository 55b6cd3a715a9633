/** The notes in `skep status`, which need no action. */

import type { AwayCell } from '../../api/cells/cell-shapes.ts';
import type { FoundProblem } from '../../api/status/problem.ts';
import { problemLines, withFewLines } from '../../api/status/problem.ts';
import type { Status } from '../../api/status/status-shapes.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import { straysOf } from '../../store/core/restore-plan.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { imageDataNotes } from '../mounts/image-data.ts';
import { mirrorNotes } from '../volumes/failover-problems.ts';
import { poolNotes } from '../volumes/pools.ts';
import { oldCopyNotes } from '../volumes/problems.ts';
import { notesOf } from './core/notes.ts';

const straysMax = 1_000;

export function statusNotes(
  state: ClusterState,
  away: readonly AwayCell[],
  now: Millis,
  notices: readonly FoundProblem[],
  first: readonly string[],
): Pick<Status, 'notes' | 'strays'> {
  const strays = straysOf(state, now).map((stray) =>
    state.cells.has(stray.cellId) ? stray : { ...stray, isAway: true },
  );
  const notes = notesOf({
    drainedOff: away.flatMap(({ cellId, drained }) =>
      drained === undefined ? [] : [{ cellId, ...drained }],
    ),
    restoredAt: state.restored?.value.at,
    // Skips containers on disconnected cells, since it is unknown whether they are still running.
    strays: strays
      .filter(({ cellId }) => state.cells.has(cellId))
      .map(({ guid, index }) => ({ guid, index, isWanted: state.desired.has(guid as ProcessGuid) })),
  });
  notes.unshift(...first);
  notes.push(...mirrorNotes(state), ...oldCopyNotes(state), ...imageDataNotes(state), ...poolNotes(state));
  const lists = Map.groupBy(notices, ({ code }) =>
    code.startsWith('certificate.') ? 'cert ls' : 'image watched',
  );
  for (const [list, some] of lists)
    notes.push(...problemLines(withFewLines(some, 5, (count) => `${count} more: skep ${list}`)));
  return { notes, ...(strays.length === 0 ? {} : { strays: strays.slice(0, straysMax) }) };
}
