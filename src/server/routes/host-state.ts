/** Determines whether an edge host is serving the latest routes. */

import type { EdgeView } from '../../api/routes/edge-routes.ts';
import type { EdgeGap } from '../../api/routes/edge-shapes.ts';
import { hostProblemText } from '../../api/status/status-text.ts';
import { capabilities, cellKnows } from '../../model/capabilities.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { hasLaterFields } from '../../model/route.ts';
import { canBeEdge, edgeHosts } from '../../store/core/edge-hosts.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { EdgeReport } from './feed.ts';

type HostState = Pick<EdgeView['hosts'][number], 'state' | 'problem' | 'gaps'>;

export function hostState(state: ClusterState, cellId: CellId, report: EdgeReport | undefined): HostState {
  if (!state.cells.has(cellId)) return { state: 'away', problem: 'its agent is down' };
  if (!canBeEdge(state, cellId)) return { state: 'unable', problem: 'service networking is unavailable' };
  if (report?.isCurrent === false)
    return { state: 'behind', problem: 'the host has not loaded the latest routes yet' };
  // Without routes, a host reports only when its list changes.
  if (state.edge.routes.size === 0 && state.edge.settings?.value.front === undefined)
    return { state: 'current' };
  if (report === undefined) return { state: 'behind', problem: 'the host is not reporting to this server' };
  const gaps = [...(report.gaps ?? gapsOfOlderHost(state, cellId)), ...unknownRoutes(state, cellId)];
  const whole = gaps.find(({ route, port, certificate }) => (route ?? port ?? certificate) === undefined);
  if (whole !== undefined) return { state: whole.isUnderWay ? 'behind' : 'failed', problem: whole.reason };
  if (report.problem !== undefined) return { state: 'behind', problem: report.problem };
  return { state: 'current', problem: gaps.find((gap) => gap.isUnderWay !== true)?.reason, gaps };
}

export const tooOld =
  'a route is disabled on this host because its options require a newer Skep version. Run: skep upgrade';

/** Routes that an older host disables without knowing why. See `closedForOlder`. */
function unknownRoutes({ cells, edge }: ClusterState, cellId: CellId): EdgeGap[] {
  if (cellKnows(cells.get(cellId)?.value, capabilities.routeOptions)) return [];
  return [...edge.routes].flatMap(([route, { value }]) =>
    hasLaterFields(value) ? { route, reason: tooOld } : [],
  );
}

/** Release 0.1.0 reports gaps only as host problems. */
const gapsOfOlderHost = (state: ClusterState, cellId: CellId): EdgeGap[] =>
  (state.cells.get(cellId)?.value.troubles ?? []).flatMap((problem): EdgeGap[] => {
    if (problem.code === 'network.proxy') return [{ reason: hostProblemText(problem).what }];
    return problem.code === 'network.route-port'
      ? [{ port: problem.figure, reason: hostProblemText(problem).what }]
      : [];
  });

/** Warnings for an update plan. HAProxy keeps running without its agent, but knows only the old instances. */
export function awayEdgeWarnings(state: ClusterState, guid: ProcessGuid): string[] {
  const away = state.edge.routesTo.has(guid) ? edgeHosts(state).filter((one) => !state.cells.has(one)) : [];
  return away.map(
    (cellId) =>
      `the agent on edge host ${cellId} is down. If that host still receives traffic, requests in flight will be interrupted and clients will get 503 errors until the agent is back. Start the agent first, or direct traffic away from that host`,
  );
}
