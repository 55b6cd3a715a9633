/** The incidents that this server sees now, for the leader's loop and for `skep alert ls`. */

import { atText } from '../../api/moments.ts';
import { restoredCode } from '../../api/status/problem-codes.ts';
import type { AlertFacts } from '../../model/alert.ts';
import type { Millis, ProcessGuid } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import type { ApiContext } from '../context.ts';
import { type Incident, incidentsOf, mayLast } from '../incidents/incidents.ts';
import { eventNewsMs } from '../incidents/policy.ts';
import type { ServerHealth } from '../quorum/server-health.ts';
import { findProblems } from '../status/problems.ts';

export function lookAt(context: ApiContext, state: ClusterState, health: ServerHealth, now: Millis) {
  // majority.ts sends these two. A current replica proves quorum, even if members respond slowly.
  const problems = findProblems(context, state, health, now).filter(
    ({ code }) => code !== 'quorum.lost' && code !== 'store.full',
  );
  const incidents = [...incidentsOf(state, problems, now), ...restoreOf(state, now)];
  const isUnknown = (key: string): boolean =>
    mayLast(state, incidents, key, now) || (health.reason !== '' && key.startsWith('server.'));
  return { incidents, isUnknown };
}

function restoreOf({ restored }: ClusterState, now: Millis): Incident[] {
  if (restored?.value.from !== 'backup' || now - restored.value.at >= eventNewsMs) return [];
  const { at, asOf } = restored.value;
  const incident: Incident = {
    key: `${restoredCode} ${at}`,
    code: restoredCode,
    severity: 'warning',
    applications: [],
    title: 'the cluster state was restored from a backup',
    text: `The backup was taken ${atText(asOf)}. Earlier alerts will not be marked as resolved, and any ongoing problems will be reported again`,
    hint: 'skep status',
    affected: [],
    covers: [],
    since: at,
    afterMs: 0,
    isEvent: true,
  };
  return [incident];
}

/**
 * Retitles a resolution where the original would mislead: "Resolved: web is down" implies that web is running again.
 */
export function endTitle(state: ClusterState, { code, subject = '', title }: AlertFacts): string | undefined {
  // A failover's countdown would make no sense in the message about the host's return.
  if (code === 'cell.lost' && title.startsWith(`${subject} is down. `)) return `host ${subject} is down`;
  if (code === 'engine.down' && title.startsWith('Docker is down')) return `Docker is down on ${subject}`;
  if (code.startsWith('schedule.'))
    return state.schedules.has(subject) ? undefined : `schedule ${subject} was removed`;
  if (code !== 'lrp.unhealthy' || subject.startsWith('*:')) return undefined;
  const lrp = state.desired.get(subject as ProcessGuid)?.value;
  if (lrp === undefined || lrp.removedAt !== undefined) return `${subject} was removed`;
  return lrp.instances === 0 && !isAsleep(lrp) ? `${subject} was stopped` : undefined;
}
