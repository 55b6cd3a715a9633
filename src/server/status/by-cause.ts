/** Adds root causes to each problem, using the same rules as alerts. */
import { type FoundProblem, problemLines } from '../../api/status/problem.ts';
import type { Problem } from '../../api/status/status-shapes.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isInstanceCount, problemGroups, problemKey } from '../../wording/status/problem-groups.ts';
import { Causes } from '../incidents/causes.ts';
import { lostWork } from '../incidents/incidents.ts';
import { unhealthyInstances } from '../workloads/unhealthy.ts';

export function withCauses(state: ClusterState, found: readonly FoundProblem[], now: Millis): FoundProblem[] {
  const failing = new Map(
    found
      .filter(({ code, count }) => code === 'lrp.unhealthy' && count === undefined)
      .map((one) => [one, unhealthyInstances(state, one.subject as ProcessGuid, now)]),
  );
  const causes = new Causes({ state, now, failing, ranOn: lostWork(state) }, found);
  return found.map((one) => {
    const roots = causes.rootsOf(one).filter((root) => root !== one);
    return roots.length === 0
      ? one
      : { ...one, causedBy: roots.map(({ code, subject }) => ({ code, subject })) };
  });
}

/** The PROBLEM lines that are left when each cause is printed with its effects. */
export function singleLines(found: readonly FoundProblem[], listed: readonly Problem[]): string[] {
  const grouped = new Set(
    problemGroups(listed)
      .flatMap(({ cause, effects }) => (effects.length === 0 ? [] : [cause, ...effects]))
      .map(problemKey),
  );
  const lrps = found.filter(({ code }) => code === 'lrp.unhealthy');
  const areLrpsTold = lrps.length > 0 && lrps.every((one) => grouped.has(problemKey(one)));
  return problemLines(
    found.filter((one) => !grouped.has(problemKey(one)) && !(areLrpsTold && isInstanceCount(one))),
  );
}
