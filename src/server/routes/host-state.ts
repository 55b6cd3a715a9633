/** Determines whether an edge host is serving the latest routes. */

import type { EdgeView } from '../../api/routes/edge-routes.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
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
  const gaps = [...(report.gaps ?? [])];
  const whole = gaps.find(({ route, port, certificate }) => (route ?? port ?? certificate) === undefined);
  if (whole !== undefined) return { state: whole.isUnderWay ? 'behind' : 'failed', problem: whole.reason };
  if (report.problem !== undefined) return { state: 'behind', problem: report.problem };
  return { state: 'current', problem: gaps.find((gap) => gap.isUnderWay !== true)?.reason, gaps };
}

/** Warnings for an update plan. HAProxy keeps running without its agent, but knows only the old instances. */
export function awayEdgeWarnings(state: ClusterState, guid: ProcessGuid): string[] {
  const away = state.edge.routesTo.has(guid) ? edgeHosts(state).filter((one) => !state.cells.has(one)) : [];
  return away.map(
    (cellId) =>
      `the agent on edge host ${cellId} is down. If that host still receives traffic, requests in flight will be interrupted and clients will get 503 errors until the agent is back. Start the agent first, or direct traffic away from that host`,
  );
}
