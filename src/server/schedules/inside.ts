/** Pure helpers that find jobs running inside instances. */

import type { CellId, ProcessGuid } from '../../model/ids.ts';
import type { Task } from '../../model/task.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { endedJobText } from '../../wording/schedules/schedule-text.ts';

export function jobInside(
  { tasks, tasksByCell }: ClusterState,
  cellId: CellId | undefined,
  instanceGuid: string,
): Task | undefined {
  const open = [...((cellId && tasksByCell.get(cellId)) ?? [])].map((guid) => tasks.get(guid)?.value);
  return open.find((task) => task?.inside?.instanceGuid === instanceGuid);
}

/** Warns about the running jobs that replacing this LRP's instances would terminate. */
export const endedJobWarnings = ({ tasks }: ClusterState, guid: ProcessGuid): string[] =>
  [...tasks.values()].flatMap(({ value }) =>
    value.inside?.instance.startsWith(`${guid}/`) ? (endedJobText(value) ?? []) : [],
  );
