/** Collects an LRP's load on this server, and which metrics are missing. */

import { usageEveryMs } from '../../api/cells/usage-shapes.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { chosenEdgeHosts, edgeHosts } from '../../store/core/edge-hosts.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import { activeRollout } from '../../store/core/rollouts.ts';
import { isAsleep } from '../../wording/workloads/autoscale-text.ts';
import type { ApiContext } from '../context.ts';
import type { Situation } from './core/autoscale-step.ts';

/**
 * During warm-up, an instance's metrics include its startup, and other instances still report the load that it took
 * over.
 */
const warmUpMs = 2 * usageEveryMs;

interface Visits {
  readonly requests: number;
  readonly open: number;
  readonly route: string;
}

interface Traffic {
  /** Only for LRPs that have traffic. */
  readonly visits: ReadonlyMap<string, Visits>;
  readonly silentEdges: readonly string[];
}

export function trafficOf({ dispatcher, replica: { state } }: ApiContext): Traffic {
  const reports = dispatcher.edge.reports();
  const visits = new Map<string, Visits>();
  const heard = new Set<string>();
  for (const [cellId, { rows, problem }] of reports) {
    if (problem === undefined) heard.add(cellId);
    for (const { guid, route, rate, open } of rows) {
      const sum = visits.get(guid) ?? { requests: 0, open: 0 };
      if (rate + open > 0) visits.set(guid, { route, requests: sum.requests + rate, open: sum.open + open });
    }
  }
  // If no edge host can serve traffic, no request could wake an LRP, so count the configured ones as silent.
  const able = edgeHosts(state);
  const hosts = able.length > 0 ? able : chosenEdgeHosts(state);
  return { visits, silentEdges: hosts.filter((cellId) => !heard.has(cellId)) };
}

/** Returns undefined if the LRP is not currently autoscaled. */
export function situationOf(context: ApiContext, lrp: DesiredLrp, traffic: Traffic): Situation | undefined {
  const { guid, autoscale: policy, instances, removedAt } = lrp;
  if (policy === undefined || removedAt !== undefined || (instances === 0 && !isAsleep(lrp)))
    return undefined;
  const { state } = context.replica;
  const actual = state.actual.get(guid);
  const records = [...(actual?.values() ?? [])].flatMap(recordsOf);
  const running = policy.cpuPercent === undefined ? [] : records.filter(runs);
  const cpu = running.flatMap((record) => cpuOf(context, record) ?? []);
  let readyBelow = 0;
  while (recordsOf(actual?.get(readyBelow)).some(isReady)) readyBelow += 1;
  const routes = [...(state.edge.routesTo.get(guid) ?? [])].sort();
  const { requests = 0, open = 0, route } = traffic.visits.get(guid) ?? {};
  return {
    policy,
    instances,
    load: { requests, open, cpuPercent: cpu.reduce((sum, one) => sum + one, 0) },
    routes,
    usedRoute: route,
    silentEdges: routes.length === 0 ? [] : traffic.silentEdges,
    unmeasured: running.length - cpu.length,
    readyBelow,
    unplaced: records.filter((one) => one.state === 'UNCLAIMED' && one.placementError !== undefined).length,
    isReplacing: activeRollout(state, guid) !== undefined,
  };
}

const runs = ({ state, retire }: ActualLrp): boolean => state === 'RUNNING' && retire === undefined;
const isReady = (record: ActualLrp): boolean =>
  runs(record) && record.routable && record.presence !== 'SUSPECT';

function cpuOf({ figures, dispatcher, clock }: ApiContext, { cellId, instanceGuid, since }: ActualLrp) {
  const isKnown = cellId !== undefined && dispatcher.isConnected(cellId) && clock.now() - since >= warmUpMs;
  return isKnown ? figures.of(cellId, instanceGuid)?.cpuPercent : undefined;
}
