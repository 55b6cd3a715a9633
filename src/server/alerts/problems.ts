/** Reports problems with alert delivery. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { justRun } from '../../base/core/advice.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isClosed } from './core/health.ts';
import { alertStateOf, channelsOf } from './records.ts';

export function alertProblems(state: ClusterState): FoundProblem[] {
  const channels = channelsOf(state);
  const alerts = alertStateOf(state);
  return channels.flatMap(({ id, name, shown }) => {
    const failure = alerts.health[id]?.failure;
    if (failure === undefined) return [];
    return problem('alert.channel', {
      subject: name,
      since: failure.since,
      short: `alert channel ${name} is failing`,
      text: `alert channel ${name} (${shown}) is failing: ${failure.reason}`,
      ...(isClosed(alerts, id)
        ? { hint: `skep alert add URL --name ${name} --replace` }
        : justRun('test it', 'alert', 'test', name)),
    });
  });
}
