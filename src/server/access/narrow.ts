/** The cluster state as an application-scoped user sees it. It starts empty, so anything not listed here is hidden. */

import type { EdgeGap } from '../../api/routes/edge-shapes.ts';
import { withParts } from '../../base/core/with-parts.ts';
import type { CellPresence } from '../../model/cell.ts';
import { imagesToRun } from '../../model/image-name.ts';
import { MutableState } from '../../store/core/fold.ts';
import { knownNetworks } from '../../store/core/networks.ts';
import type { ClusterState } from '../../store/core/state.ts';
import type { ApiContext } from '../context.ts';
import { isGranted } from './core/granted.ts';
import { isOwnEvent, isOwnLrp, leadsOnlyTo, ownSecrets } from './core/owners.ts';

const only = <K, V>(all: ReadonlyMap<K, V>, isOwn: (one: V, key: K) => boolean): Map<K, V> =>
  new Map([...all].filter(([key, one]) => isOwn(one, key)));

const inner = <K, L, V>(all: ReadonlyMap<K, ReadonlyMap<L, V>>, isOwn: (one: V) => boolean) =>
  new Map([...all].map(([key, some]) => [key, only(some, isOwn)]));

const among = <K, V>(all: ReadonlyMap<K, ReadonlySet<V>>, own: ReadonlyMap<V, unknown>) =>
  new Map([...all].map(([key, some]) => [key, new Set([...some].filter((one) => own.has(one)))]));

/** Returns a cell's presence without details of other applications. */
function narrowCell(
  cell: CellPresence,
  own: Pick<ClusterState, 'desired'>,
  application: string,
): CellPresence {
  const images = new Set([...own.desired.values()].flatMap(({ value }) => imagesToRun(value)));
  const {
    slowImages: _slow,
    keptData: _kept,
    hostMounts: _mounts,
    addresses: _addresses,
    volumeDisk,
    ...rest
  } = cell;
  const guids: ReadonlyMap<string, unknown> = own.desired;
  return {
    ...rest,
    ...(volumeDisk && {
      volumeDisk: { ...volumeDisk, found: volumeDisk.found?.filter(({ domain }) => domain === application) },
    }),
    pulls: cell.pulls?.filter(({ image }) => images.has(image)),
    steps: undefined,
    troubles: cell.troubles?.filter(({ code, reason = '' }) =>
      code === 'network.restart' ? guids.has(reason) : true,
    ),
  };
}

function narrowState(state: ClusterState, application: string): ClusterState {
  const isOfDomain = ({ value }: { readonly value: { readonly domain: string } }) =>
    value.domain === application;
  const ofLrp = (_one: unknown, guid: string): boolean => isOwnLrp(state, application, guid);
  const isNamed = (_one: unknown, name: string): boolean => name === application;
  const desired = only(state.desired, isOfDomain);
  const tasks = only(state.tasks, isOfDomain);
  const volumes = only(state.volumes.all, isOfDomain);
  const routes = only(state.edge.routes, ({ value }) => leadsOnlyTo(state, application, value));
  const hosts = new Set([...routes.values()].map(({ value }) => value.host));
  const isOwnSecret = ownSecrets(state, application);
  const grants = state.grants.get(application)?.value;
  const networks = knownNetworks(state).filter((name) => isGranted(grants, { kind: 'networks', name }));
  return withParts<ClusterState>(new MutableState(), {
    revision: state.revision,
    // Contains only keys, which resolve to nothing without their records.
    order: state.order,
    applications: only(state.applications, isNamed),
    follows: only(state.follows, isNamed),
    grants: only(state.grants, isNamed),
    rehearsals: only(state.rehearsals, ({ value }) => value.application === application),
    desired,
    definitions: only(state.definitions, ofLrp),
    actual: only(state.actual, ofLrp),
    rollouts: only(state.rollouts, ofLrp),
    imageWatches: only(state.imageWatches, ofLrp),
    services: only(state.services, ofLrp),
    schedules: only(state.schedules, ({ value: { job } }) => job.kind !== 'image' && ofLrp(job, job.service)),
    secrets: only(
      state.secrets,
      ({ value }) => isOwnSecret(value) || isGranted(grants, { kind: 'secrets', name: value.name }),
    ),
    secretLrps: new Set([...state.secretLrps].filter((guid) => desired.has(guid))),
    tasks,
    volumes: withParts(state.volumes, {
      all: volumes,
      byCell: among(state.volumes.byCell, volumes),
      discards: new Map(),
    }),
    edge: {
      routes,
      routesTo: among(only(state.edge.routesTo, ofLrp), routes),
      certificates: only(state.edge.certificates, (_one, name) => hosts.has(name)),
      https: state.edge.https,
      settings: state.edge.settings,
      addresses: undefined,
    },
    get events() {
      return only(state.events, (event) => isOwnEvent(state, application, event));
    },
    cells: new Map(
      [...state.cells].map(([id, cell]) => [
        id,
        { ...cell, value: narrowCell(cell.value, { desired }, application) },
      ]),
    ),
    claimsByCell: inner(state.claimsByCell, ({ guid }) => desired.has(guid)),
    tasksByCell: among(state.tasksByCell, tasks),
    cellSpecs: state.cellSpecs,
    servers: state.servers,
    leader: state.leader,
    roster: state.roster,
    settings: state.settings && { ...state.settings, value: { ...state.settings.value, networks } },
  });
}

/** For read-only handlers. The state is a snapshot taken now. */
export function narrowed(context: ApiContext, application: string): ApiContext {
  const state = narrowState(context.replica.state, application);
  const { edge } = context.dispatcher;
  const isOwn = ({ route, certificate }: EdgeGap): boolean =>
    (route === undefined || state.edge.routes.has(route)) &&
    (certificate === undefined || state.edge.certificates.has(certificate));
  const reports = () =>
    new Map([...edge.reports()].map(([id, one]) => [id, { ...one, gaps: one.gaps?.filter(isOwn) }]));
  const dispatcher = withParts(context.dispatcher, { edge: withParts(edge, { reports }) });
  // Disable the explainer, which would treat other applications' capacity as free.
  return {
    ...context,
    dispatcher,
    replica: withParts(context.replica, { state }),
    explainer: undefined,
    unrestricted: context,
  };
}
