/** Which container has the log that explains an incident. */
import { type CellId, type Millis, type ProcessGuid, type TaskGuid } from '../../../model/ids.ts';
import type { ClusterState } from '../../../store/core/state.ts';
import type { Incident } from './incident.ts';

/** The fields of a request for its log, and the cell to ask. */
interface FailedContainer {
  readonly cellId: CellId;
  readonly instanceGuid: string;
  readonly previous: boolean;
  readonly instance?: { readonly guid: string; readonly index: number };
}

export function failedContainerOf(
  state: ClusterState,
  of: NonNullable<Incident['logOf']>,
  _now: Millis,
): FailedContainer | undefined {
  if ('task' in of) {
    const { cellId, attempt } = state.tasks.get(of.task as TaskGuid)?.value ?? {};
    return cellId && attempt ? { cellId, instanceGuid: attempt, previous: false } : undefined;
  }
  for (const [index, { ordinary }] of state.actual.get(of.lrp as ProcessGuid) ?? []) {
    const cellId = ordinary?.value.crashes?.at(-1)?.cellId;
    if (cellId !== undefined)
      return { cellId, instanceGuid: '', previous: true, instance: { guid: of.lrp, index } };
  }
  return undefined;
}
