/** The instances behind the problem of an LRP. It reads a bounded number of records, however large the LRP is. */

import { firstFew, listedMax } from '../../api/status/problem.ts';
import { appendTo } from '../../base/core/collections.ts';
import { times } from '../../base/core/words.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { stepOn } from '../../model/cell.ts';
import { isInCrashLoop } from '../../model/crash-loop.ts';
import { isWanted } from '../../model/desired-lrp.ts';
import { instanceName, type Millis, type ProcessGuid } from '../../model/ids.ts';
import {
  type IndexRecords,
  type InstanceProblem,
  instanceProblemOf,
  serves,
} from '../../model/instance-problem.ts';
import { lastCrash } from '../../model/old-reason.ts';
import { nextStartOf } from '../../model/restart-policy.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { crashText } from '../../wording/workloads/crash-text.ts';
import { valuesOf } from '../views/source.ts';

export interface UnhealthyInstance extends IndexRecords {
  readonly index: number;
  readonly trouble: InstanceProblem | undefined;
  readonly isLooping: boolean;
  /** What a starting instance is running or waiting for. */
  readonly step: string | undefined;
}

/** Returns instances that are not serving or are crash-looping. Crash loops sort first, then other crashes. */
export function unhealthyInstances(state: ClusterState, guid: ProcessGuid, now: Millis): UnhealthyInstance[] {
  const desired = state.desired.get(guid)?.value;
  if (desired === undefined) return [];
  const { troubled, crashedOften } = state.lrpWatch.indexes(guid);
  const indexes = new Set([...firstFew(crashedOften), ...firstFew(troubled)]);
  // The watch omits instances that are merely starting or stopping.
  if (state.lrpWatch.missing(guid) > 0)
    for (let index = 0; index < Math.min(desired.instances, listedMax); index++) indexes.add(index);
  const held = state.actual.get(guid);
  const rank = ({ isLooping, trouble }: UnhealthyInstance) => (isLooping ? 0 : trouble === 'crashed' ? 1 : 2);
  return [...indexes]
    .filter((index) => isWanted(desired, index))
    .map((index): UnhealthyInstance => {
      const records = valuesOf(held?.get(index));
      const isLooping =
        records.ordinary !== undefined && isInCrashLoop(records.ordinary, now, desired.restart);
      const step = stepOn(state.cells, records.ordinary?.cellId, records.ordinary?.instanceGuid);
      return { ...records, index, trouble: instanceProblemOf(records), isLooping, step };
    })
    .filter((one) => one.isLooping || !serves(one))
    .sort((a, b) => rank(a) - rank(b) || a.index - b.index);
}

/** Omits the container's output, which may contain variable values. */
export function crashWords(record: Parameters<typeof lastCrash>[0]): string {
  const cause = lastCrash(record);
  if (cause === undefined) return 'unknown reason';
  const { said: _said, line: _line, ...brief } = cause;
  return crashText(brief);
}

/** Why the instance does not serve: `web/0 has crashed 4 times (last: exit 3)`. */
export function reasonOf(guid: ProcessGuid, instance: UnhealthyInstance): string {
  const { index, ordinary, suspect, trouble, isLooping, step } = instance;
  const name = instanceName(guid, index);
  if (ordinary !== undefined && (isLooping || trouble === 'crashed')) {
    const isGivenUp = ordinary.state === 'CRASHED' && nextStartOf(ordinary) === undefined;
    const end = isGivenUp ? ', and will not be restarted' : '';
    return `${name} has crashed ${times(ordinary.crashCount)} (last error: ${crashWords(ordinary)})${end}`;
  }
  if (ordinary?.placementError !== undefined)
    return `${name} cannot be scheduled (${ordinary.placementError.message})`;
  if (suspect !== undefined) return `${name} was on ${suspect.cellId}, which is down`;
  if (ordinary?.retire !== undefined) return `${name} is stopping`;
  if (trouble === 'unready')
    return `${name} is running on ${ordinary?.cellId}, but its readiness check is failing`;
  if (step !== undefined) return `${name} has not started yet on ${ordinary?.cellId} (${step})`;
  return `${name} has not started yet${ordinary?.cellId === undefined ? '' : ` on ${ordinary.cellId}`}`;
}

/** Each instance's crash times from the event log, oldest first. */
export function crashTimes({ events }: ClusterState): ReadonlyMap<string, readonly Millis[]> {
  const all = new Map<string, Millis[]>();
  for (const { type, subject, at } of events.values()) {
    if (type !== 'instance.crashed') continue;
    appendTo(all, subject, at);
  }
  return all;
}

/** The time of the first crash in `crashCount`, or undefined if neither the record nor the event log has it. */
export function firstCrashAt(
  { guid, index, crashCount, crashes = [] }: ActualLrp,
  journal: () => ReturnType<typeof crashTimes>,
): Millis | undefined {
  return crashes.at(-crashCount)?.at ?? journal().get(instanceName(guid, index))?.at(-crashCount);
}
