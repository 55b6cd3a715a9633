/** Reports where service ports and access rules are not in effect, and why. */

import type { Lack } from '../../api/status/in-force.ts';
import { type FoundProblem, problem } from '../../api/status/problem.ts';
import { isLoopback } from '../../model/address.ts';
import { type CellPresence } from '../../model/cell.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { hostHas } from '../../model/host-features.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { hostProblemText, loopbackText } from '../../wording/status/status-text.ts';
import type { Dispatcher } from '../context.ts';
import { noAddresses } from './admit-service.ts';

export function serviceLacks(
  state: ClusterState,
  lrps: readonly DesiredLrp[],
  dispatcher: Pick<Dispatcher, 'cellsBehind'>,
): Lack[] {
  const ports = new Set(
    lrps.flatMap(({ service }) => service?.publish ?? []).map(({ hostPort }) => hostPort),
  );
  const cells = [...state.cells.values()].map(({ value }) => value);
  if (!cells.some((cell) => hostHas(cell, 'serviceNetworking')))
    return ports.size > 0 && cells.length > 0 ? [{ text: noAddresses, isUnderWay: false }] : [];
  const guids = new Set<string>(lrps.map(({ guid }) => guid));
  const outside = cells.flatMap(({ cellId, troubles = [] }) =>
    troubles
      .filter(({ code, reason = '' }) => code === 'network.restart' && guids.has(reason))
      .map(hostProblemText)
      .map(({ what, remedy }) => ({ text: `${cellId}: ${what}`, isUnderWay: false, remedy })),
  );
  const taken = cells.flatMap(({ cellId, troubles = [] }) =>
    troubles
      .filter(({ code, figure = 0 }) => code === 'network.port' && ports.has(figure))
      .map((problem) => ({ text: `${cellId}: ${hostProblemText(problem).what}`, isUnderWay: false })),
  );
  const revision = lrps.reduce(
    (most, { guid }) =>
      Math.max(most, state.desired.get(guid)?.revision ?? 0, state.services.get(guid)?.revision ?? 0),
    0,
  );
  const behind = dispatcher.cellsBehind(revision).map((cellId) => ({
    text: `${cellId}: firewall rules are out of date. For details, log in to that host and run: skep doctor`,
    isUnderWay: true,
  }));
  return [...outside, ...taken, ...behind];
}

/** For `skep status`. Hosts with a non-loopback address report their own reason for lacking service addresses. */
export function loopbackProblems({ cells, desired, edge }: ClusterState): FoundProblem[] {
  const hosts = [...cells.values()].map(({ value }) => value);
  const [first] = hosts;
  const isOff = (host: CellPresence): boolean =>
    isLoopback(host.address) && !hostHas(host, 'serviceNetworking');
  if (first === undefined || !hosts.every(isOff)) return [];
  const isNeeded =
    edge.routes.size > 0 || [...desired.values()].some(({ value }) => value.service?.publish?.length);
  const { what, remedy } = loopbackText(first.cellId, first.address);
  const short = 'routes and ports are unreachable';
  return isNeeded ? [problem('network.loopback', { short, text: what, hint: remedy })] : [];
}
