/** How an update affects the TCP ports that routes and published ports send clients to. */

import type { ActualLrp } from '../../../model/actual-lrp.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import { aliasTarget, type PortAlias } from '../../../model/port-alias.ts';
import { imagePort, type RouteSpec, routeName } from '../../../model/route.ts';
import { tcpPortsOf } from '../../../model/service.ts';
import { activeRollout } from '../../../store/core/rollouts.ts';
import type { ClusterState } from '../../../store/core/state.ts';

/** The container port of one route or published port, before and after the update. */
export interface ClientPort {
  readonly from: number;
  readonly to: number;
}

/** @param routes the routes that change together with the service */
export function clientPortsOf(
  { edge }: ClusterState,
  before: DesiredLrp,
  next: Pick<DesiredLrp, 'service'>,
  routes: readonly RouteSpec[] = [],
  ownRoutes: readonly string[] = [],
): ClientPort[] {
  const portIn = (route: RouteSpec | undefined) =>
    route?.targets.find(({ guid }) => guid === before.guid)?.port;
  const routed = [...(edge.routesTo.get(before.guid) ?? [])].map((name) => {
    const from = portIn(edge.routes.get(name)?.value);
    return {
      from,
      to: ownRoutes.includes(name) ? portIn(routes.find((one) => routeName(one) === name)) : from,
    };
  });

  const published = (lrp: typeof next) =>
    (lrp.service?.publish ?? []).filter(({ protocol }) => protocol === 'tcp');
  const republished = published(before).map(({ hostPort, containerPort }) => ({
    from: containerPort,
    to: published(next).find((one) => one.hostPort === hostPort)?.containerPort,
  }));

  return [...routed, ...republished].flatMap(({ from, to }) =>
    from === undefined || to === undefined ? [] : { from, to },
  );
}

type NextPorts = {
  readonly [Field in 'ports' | 'fixedPorts' | 'service']?: DesiredLrp[Field] | null | undefined;
};

/** The ports that need no alias: host ports, and routes or published ports that may be new. */
export function otherClientPorts(
  before: DesiredLrp,
  { ports, fixedPorts, service }: NextPorts,
  routes: readonly RouteSpec[] = [],
): ClientPort[] {
  const isTcp = ({ protocol }: { readonly protocol?: string | undefined }) => protocol !== 'udp';
  const fixed = (fixedPorts ?? []).filter(isTcp);
  const remapped = fixed.flatMap(({ hostPort, containerPort: to }) =>
    before.fixedPorts
      .filter((old) => isTcp(old) && old.hostPort === hostPort)
      .map(({ containerPort: from }) => ({ from, to })),
  );

  const direct = [
    ...(ports ?? []),
    ...[...fixed, ...(service?.publish ?? []).filter(isTcp)].map(({ containerPort }) => containerPort),
    ...routes
      .flatMap(({ targets }) => targets)
      .flatMap(({ guid, port }) => (guid === before.guid ? port : [])),
  ];
  return [...remapped, ...direct.map((port) => ({ from: port, to: port }))];
}

export const portAliasesOf = ({ rollouts }: ClusterState, guid: DesiredLrp['guid']): readonly PortAlias[] =>
  rollouts.get(guid)?.value.change?.portAliases ?? [];

/** A port that a definition declares itself may have other clients, so its traffic is never redirected. */
export function nextPortAliases(
  state: ClusterState,
  before: DesiredLrp,
  next: DesiredLrp,
  ports: readonly ClientPort[],
): PortAlias[] {
  const earlier = portAliasesOf(state, before.guid);
  const isFree = (lrp: DesiredLrp, port: number) => !tcpPortsOf(lrp).includes(port);
  // The update may take over from one that has not finished.
  const replaced = new Set([
    before.generation,
    activeRollout(state, before.guid)?.change?.from ?? before.generation,
  ]);
  replaced.delete(next.generation);

  const aliases = ports.flatMap(({ from, to }) => {
    const isKept = ports.some((one) => one.to === from);
    const isNew = to !== imagePort && isFree(before, to) && !ports.some((one) => one.from === to);
    const ofOld = [...replaced].flatMap((definition) =>
      [from, ...(isNew ? [to] : [])].map((port) => ({
        definition,
        port,
        target: aliasTarget(earlier, definition, from),
      })),
    );
    return isFree(next, from) && !isKept
      ? [...ofOld, { definition: next.generation, port: from, target: to }]
      : ofOld;
  });
  const distinct = new Map(aliases.map((one) => [`${one.definition}/${one.port}`, one]));
  return [...distinct.values()].filter(({ port, target }) => port !== target);
}

export function awaitedPortsOf(
  state: ClusterState,
  { guid, definition = 1 }: ActualLrp,
): number[] | undefined {
  const change = activeRollout(state, guid)?.change;
  return change?.to === definition ? change.awaitedPorts : undefined;
}
