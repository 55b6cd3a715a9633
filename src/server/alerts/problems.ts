/** Reports problems with alert delivery. */

import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { justRun } from '../../base/core/advice.ts';
import { capabilities } from '../../model/capabilities.ts';
import { olderServer } from '../../store/core/older-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isClosed } from './core/health.ts';
import { alertStateOf, channelsOf } from './records.ts';

export function alertProblems(state: ClusterState): FoundProblem[] {
  const channels = channelsOf(state);
  const alerts = alertStateOf(state);
  const failing = channels.flatMap(({ id, name, shown }) => {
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
  const older = channels.length === 0 ? undefined : olderServer(state, capabilities.alerts);
  if (older === undefined) return failing;
  const text = `server ${older} is running an older Skep version, so no alerts are sent while it is the leader`;
  const draft = {
    subject: older,
    short: `server ${older} cannot send alerts`,
    text,
    ...justRun('upgrade the hosts', 'upgrade'),
  };
  return [...failing, problem('alert.server', draft)];
}
