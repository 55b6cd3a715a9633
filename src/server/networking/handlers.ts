/** Lists services and traces connections to them. */

import type { ServiceView, TraceStep } from '../../api/networking/service-shapes.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import { hostHas } from '../../model/host-features.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import { edgeHosts } from '../../store/core/edge-hosts.ts';
import { recordsOf } from '../../store/core/lookups.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { type ApiContext, currentState, type Handler } from '../context.ts';
import { meshSteps } from '../mesh/path-handlers.ts';
import { inOrder, pageOf } from '../paging.ts';
import { listeningOf, withConnections } from './connections.ts';
import { portAliasesOf } from './core/client-ports.ts';
import { listedHead, listedInstance } from './core/listed-service.ts';
import { findService, instanceSteps, parseDialled, traceService } from './core/service-trace.ts';
import { serviceLacks } from './service-lacks.ts';

/** Returns undefined if the LRP has no address. */
function viewOf(state: ClusterState, lrp: DesiredLrp): ServiceView | undefined {
  const service = state.services.get(lrp.guid)?.value;
  if (service === undefined) return undefined;
  const instances = [...(state.actual.get(lrp.guid)?.values() ?? [])]
    .flatMap((slots) => recordsOf(slots))
    .flatMap((actual) => listedInstance(actual, service, portAliasesOf(state, service.guid)) ?? [])
    .sort((a, b) => a.index - b.index);
  return { ...listedHead(lrp, service), instances, wanted: lrp.instances };
}

const listServices: Handler<'listServices'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const isAsked = ({ domain, guid }: DesiredLrp): boolean =>
    (query.domain ?? domain) === domain && (query.guid ?? guid) === guid;
  const page = pageOf(inOrder(state.desired, state.order.desired, query.after), query.limit, ({ value }) =>
    isAsked(value) ? viewOf(state, value) : undefined,
  );
  const rows = query.connections
    ? await withConnections(context, page.rows, state.cells, call.signal)
    : page.rows;
  const answer = { ...page, rows, revision: state.revision };
  if (!query.lacks) return answer;
  const lrps = [...state.desired.values()].flatMap(({ value }) => (isAsked(value) ? [value] : []));
  return { ...answer, lacks: serviceLacks(state, lrps, context.dispatcher) };
};

const traceConnection: Handler<'traceConnection'> = async (context, { query }, call) => {
  const dialled = parseDialled(query.to);
  if (dialled === undefined) {
    throw new SkepError('InvalidRequest', `invalid address "${query.to}"`, {
      field: 'to',
      hint: 'use NAME:PORT, such as db:5432',
    });
  }
  const state = await currentState(context, call.signal);
  const services: ServiceView[] = [];
  const portless = new Set<string>();
  const mayReach = new Set<string>();
  for (const [guid, { value }] of state.desired as ReadonlyMap<ProcessGuid, { readonly value: DesiredLrp }>) {
    if (value.domain === query.from) for (const name of value.service?.mayReach ?? []) mayReach.add(name);
    const view = viewOf(state, value);
    if (view === undefined) portless.add(guid);
    else services.push(view);
  }
  const found = findService(dialled.name, { services, from: query.from });
  const traced = traceService(dialled, {
    listening:
      found && dialled.protocol === 'tcp'
        ? await listeningOf(context, found.service, call.signal)
        : new Map(),
    services,
    portless,
    from: query.from,
    mayReach,
    lateCells: context.dispatcher.lateCells().map(({ cellId }) => cellId),
    withoutAddresses: withoutAddresses(state),
    unreached: context.dispatcher.unreached(),
    troubles: new Map([...state.cells].map(([cell, { value }]) => [cell, value.troubles ?? []])),
  });
  return { ...traced, steps: [...traced.steps, ...meshSteps(context, found?.service.instances ?? [])] };
};

const withoutAddresses = (state: ClusterState) =>
  new Set(
    [...state.cells].filter(([, { value }]) => !hostHas(value, 'serviceNetworking')).map(([cell]) => cell),
  );

/** The last steps of a TCP connection: from the address of an LRP to its instances. */
export async function traceInstances(
  context: ApiContext,
  lrp: DesiredLrp,
  port: number,
  signal: AbortSignal,
): Promise<TraceStep[]> {
  const { state } = context.replica;
  const service = viewOf(state, lrp);
  if (service === undefined)
    return [
      {
        ok: false,
        text: `${lrp.guid} has no service address`,
        hint: `skep update ${lrp.guid} --expose ${port}`,
      },
    ];
  const facts = {
    listening: await listeningOf(context, service, signal),
    withoutAddresses: withoutAddresses(state),
    unreached: context.dispatcher.unreached(),
  };
  return [
    ...instanceSteps(service, undefined, { port, protocol: 'tcp' }, facts),
    ...meshSteps(context, service.instances, edgeHosts(state)),
  ];
}

export const serviceHandlers = { listServices, traceConnection };
