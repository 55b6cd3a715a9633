/** The incidents that this server sees now, for the leader's loop and for `skep alert ls`. */
import type { Millis } from '../../model/ids.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import type { ServerHealth } from '../quorum/server-health.ts';
import { findProblems } from '../status/problems.ts';
import { incidentsOf, mayLast } from './incidents/incidents.ts';

export function lookAt(context: ApiContext, state: ClusterState, health: ServerHealth, now: Millis) {
  // majority.ts sends these two. A copy that is current proves a majority, even if the members answer late.
  const problems = findProblems(context, state, health, now).filter(
    ({ code }) => code !== 'quorum.lost' && code !== 'store.full',
  );
  const incidents = incidentsOf(state, problems, now);
  const isUnknown = (key: string): boolean =>
    mayLast(state, incidents, key, now) || (health.reason !== '' && key.startsWith('server.'));
  return { incidents, isUnknown };
}
