/** Checks a host's health after a reboot. */
import type { HostHealth } from '../../api/hosts/upkeep-routes.ts';
import { inSlices } from '../../base/slices.ts';
import type { CellId, Millis } from '../../model/ids.ts';
import type { Voter } from '../../model/quorum.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchCell } from '../lookup.ts';
import { seenServers } from '../quorum/servers.ts';
import { addressViews } from '../routes/addresses.ts';
import { hostState } from '../routes/host-state.ts';
import { reasonOf, unhealthyInstances } from '../workloads/unhealthy.ts';
import { isKnown } from './cells.ts';
import { edgeFactsOf } from './on-host.ts';

const unreadyMax = 1_000;

/** Empty with an external etcd, where no server is needed for quorum. */
export async function votersOf(
  context: ApiContext,
  state: ClusterState,
  call: Call,
): Promise<readonly Voter[]> {
  return context.members === undefined ? [] : (await seenServers(context, state, call)).voters;
}

export const getHostHealth: Handler<'getHostHealth'> = async (context, { params: { id } }, call) => {
  const state = await currentState(context, call.signal);
  if (!isKnown(state, id)) throw noSuchCell(state, id);
  const presence = state.cells.get(id)?.value;
  const voter = (await votersOf(context, state, call)).find(({ server }) => server === id);
  const lacks = [
    presence === undefined && 'its agent is not responding',
    presence?.engine.ok === false && `container engine error: ${presence.engine.reason ?? 'no response'}`,
    voter?.isReachable === false && 'its etcd member is not responding or is still syncing',
    state.leader === undefined && 'the cluster has no leader',
    state.cellSpecs.get(id)?.value.drain?.upkeep?.kind === 'reboot' && 'the host is still drained',
    ...(presence === undefined ? [] : clientLacks(context, state, id)),
  ];
  return {
    isPresent: presence !== undefined,
    hostBoot: presence?.hostBoot,
    lacks: lacks.filter((lack) => lack !== false),
    unready: await inSlices(unreadyLrps(state, context.clock.now()), context.clock, call.signal),
  };
};

function clientLacks(context: ApiContext, state: ClusterState, host: CellId): string[] {
  const off = state.cells.get(host)?.value.troubles?.some(({ code }) => code === 'network.off');
  if (off === true) return ['service networking is unavailable on the host'];
  if (!edgeFactsOf(state, host).isEdge) return [];
  const edge = hostState(state, host, context.dispatcher.edge.reports().get(host));
  const isDrained = state.cellSpecs.get(host)?.value.drain !== undefined;
  const unready = addressViews(state).filter(
    ({ holders, standby }) =>
      !isDrained && !standby.includes(host) && !holders.some((one) => one.host === host),
  );
  return [
    ...(edge.state === 'current'
      ? []
      : [`the host is not serving routes${edge.problem ? `: ${edge.problem}` : ''}`]),
    ...unready.map(({ address }) => `the host is not ready to take over floating IP ${address}`),
  ];
}

function* unreadyLrps(state: ClusterState, now: Millis): Generator<void, HostHealth['unready']> {
  const found: HostHealth['unready'] = [];
  for (const guid of state.desired.keys()) {
    const [first] = state.lrpWatch.missing(guid) > 0 ? unhealthyInstances(state, guid, now) : [];
    if (first !== undefined && found.push({ guid, reason: reasonOf(guid, first) }) === unreadyMax) break;
    yield;
  }
  return found;
}
