/**
 * The containers of one instance. They start one after the other, and stop in the reverse order. The first one has the
 * address and the ports, and the others join its network.
 */
import type { DesiredLrp } from '../../model/desired-lrp.ts';
import type { Sidecar } from '../../model/sidecar.ts';
import { lrpOfSidecar } from '../../model/sidecar-definition.ts';
import { withoutSidecars } from '../../model/sidecar-use.ts';
import type { Container, ContainerSpec } from './container.ts';
import type { Health } from './health.ts';

/** The cell's view of one of an instance's containers. */
export interface PartView {
  readonly container: Container | undefined;
  /** A container existed at some point. If it is missing now, it was removed. */
  readonly hadContainer: boolean;
  readonly health: Health | undefined;
}

/** The main container, and the known sidecars by name. */
export interface Parts extends PartView {
  readonly sidecars?: ReadonlyMap<string, PartView> | undefined;
}

/** The containers in start order, with undefined for the main container. */
export const startOrder = ({ sidecars = [] }: Pick<DesiredLrp, 'sidecars'>): (Sidecar | undefined)[] => [
  ...sidecars.filter(({ after }) => after === undefined),
  undefined,
  ...sidecars.filter(({ after }) => after !== undefined),
];

/** The LRP as if it had only this container. */
export function lrpOfPart(lrp: DesiredLrp, sidecar: string | undefined): DesiredLrp {
  const own = lrp.sidecars?.find(({ name }) => name === sidecar);
  return own ? lrpOfSidecar(lrp, own) : withoutSidecars(lrp);
}

export const byTurn = (a: Container, b: Container): number => (a.identity.turn ?? 0) - (b.identity.turn ?? 0);

/** The existing containers, in start order. */
export function containersIn(parts: Parts): Container[] {
  return [parts, ...(parts.sidecars?.values() ?? [])]
    .flatMap(({ container }) => container ?? [])
    .sort(byTurn);
}

/** Returns the container that owns the instance's address and ports. */
export const networkOwner = (parts: Parts): Container | undefined =>
  parts.sidecars?.size ? containersIn(parts)[0] : parts.container;

/** Returns the container with the network details of the instance's network owner. */
export function withSharedNetwork(container: Container, parts: Parts): Container {
  const owner = networkOwner(parts);
  if (owner === undefined || owner.id === container.id) return container;
  const { hostname, ipAddress, network, ports, exposed } = owner;
  return { ...container, hostname, ipAddress, network, ports, exposed };
}

export function asSidecar(spec: ContainerSpec, lrp: DesiredLrp, sidecar: string | undefined): ContainerSpec {
  if (sidecar === undefined) return spec;
  const names = startOrder(lrp).map((one) => one?.name);
  const turn = names.indexOf(sidecar) - names.indexOf(undefined);
  return { ...spec, identity: { ...spec.identity, sidecar, turn } };
}

/** Engines reject ports, a hostname and DNS servers for a container that joins another's network. */
export function joining(spec: ContainerSpec, owner: Container): ContainerSpec {
  const { application, mac } = owner.identity;
  const { hostname: _hostname, domainname: _domainname, ...options } = spec.options ?? {};
  return {
    ...spec,
    identity: { ...spec.identity, ...(application && { application }) },
    options,
    ports: [],
    openPorts: undefined,
    networkOf: { id: owner.id, isBound: mac !== undefined },
  };
}
