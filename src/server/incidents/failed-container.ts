/** Finds the container whose log explains an incident. */
import type { CrashCause } from '../../model/crash-cause.ts';
import { neverRan } from '../../model/crash-cause.ts';
import { type CellId, instanceName, type Millis, type ProcessGuid, type TaskGuid } from '../../model/ids.ts';
import { hasSecrets } from '../../model/secret-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { unhealthyInstances } from '../workloads/unhealthy.ts';
import type { Incident } from './incident.ts';

export interface FailedContainer {
  /** Undefined if there is no log to fetch. */
  readonly cellId?: CellId | undefined;
  readonly request: {
    readonly instanceGuid: string;
    readonly previous: boolean;
    readonly instance?: { readonly guid: string; readonly index: number };
  };
  /** True if the container has exited and had secrets. */
  readonly hadSecrets?: boolean;
  /** The last lines that the cell saved in the record, with secrets masked. */
  readonly recorded?: string | undefined;
}

export function failedContainerOf(
  state: ClusterState,
  of: NonNullable<Incident['logOf']>,
  now: Millis,
): FailedContainer | undefined {
  if ('task' in of) return ofTask(state, of.task as TaskGuid);
  const guid = of.lrp as ProcessGuid;
  if (of.which === 'update') return ofUpdate(state, guid);
  const worst = of.which === 'serving' ? undefined : unhealthyInstances(state, guid, now)[0];
  const lrp =
    of.which === 'serving' ? state.actual.get(guid)?.values().next().value?.ordinary?.value : worst?.ordinary;
  if (lrp === undefined) return undefined;
  if (worst?.isLooping === true || worst?.trouble === 'crashed')
    return crashed(state, guid, lrp.index, lrp.crashes?.at(-1)?.cellId ?? lrp.cellId, lrp.crashCause);
  const { cellId, instanceGuid } = lrp;
  return instanceGuid && { cellId, request: { instanceGuid, previous: false } };
}

function ofTask(state: ClusterState, guid: TaskGuid): FailedContainer | undefined {
  const task = state.tasks.get(guid)?.value;
  if (task === undefined) return undefined;
  const { cellId, attempt, crashCause } = task;
  return {
    cellId: attempt === undefined ? undefined : cellId,
    request: { instanceGuid: attempt ?? '', previous: false },
    hadSecrets: hasSecrets(task),
    recorded: crashCause?.said,
  };
}

/** A rollback clears the instance's crash history, so find the cell in the event log. */
function ofUpdate(state: ClusterState, guid: ProcessGuid): FailedContainer | undefined {
  const rollout = state.rollouts.get(guid)?.value;
  const index = (rollout?.change?.pause?.problem ?? rollout?.change?.back?.problem ?? rollout?.ended?.problem)
    ?.index;
  if (rollout === undefined || index === undefined) return undefined;
  const name = instanceName(guid, index);
  const crash = [...state.events.values()].findLast(
    ({ type, subject, at }) => type === 'instance.crashed' && subject === name && at >= rollout.at,
  );
  return crash && crashed(state, guid, index, crash.cellId as CellId | undefined, crash.cause);
}

function crashed(
  { secretLrps, definitions }: ClusterState,
  guid: ProcessGuid,
  index: number,
  cellId: CellId | undefined,
  cause: CrashCause | undefined,
): FailedContainer {
  const all = [...(definitions.get(guid)?.values() ?? [])];
  return {
    // If it never ran, the cell might return the log of an earlier crash.
    cellId: neverRan(cause) ? undefined : cellId,
    request: {
      instanceGuid: '',
      previous: true,
      instance: { guid, index },
      ...(cause?.sidecar && { sidecar: cause.sidecar }),
    },
    hadSecrets: secretLrps.has(guid) || all.some(({ value }) => hasSecrets(value)),
    recorded: cause?.said,
  };
}
