/** Builds the nftables elements for services, published ports, containers and networks. */

import type { ListedCell, ListedInstance, ListedService } from '../../api/networking/service-list.ts';
import { appendTo } from '../../base/core/collections.ts';
import type { CellId } from '../../model/ids.ts';
import { isIpv4 } from '../../model/ip.ts';
import {
  type EgressRule,
  innerGroup,
  networkZone,
  type Protocol,
  type PublishedPort,
} from '../../model/service.ts';
import { bindingElements } from './binding.ts';
import { egressChain } from './egress.ts';
import type { Elements } from './elements.ts';
import { addressRange, addressText, mergeRanges } from './ranges.ts';

/** A local container, tracked from just before it starts until it exits. */
export interface HostContainer {
  readonly instanceGuid: string;
  /** The network's interface. Undefined if Skep does not manage the network, in which case the engine's rules apply. */
  readonly bridge: string | undefined;
  /** Empty if the container uses host networking. */
  readonly address: string;
  /** Undefined if the container is not bound to its addresses. */
  readonly mac?: string | undefined;
  /** The container is starting, and may not respond to ARP yet. */
  readonly isStarting?: boolean | undefined;
  readonly exposed: readonly {
    readonly containerPort: number;
    readonly hostPort: number;
    readonly protocol: Protocol;
  }[];
  /** The host ports to which other hosts forward the service's published ports. */
  readonly behindPublished?: readonly Pick<PublishedPort, 'protocol' | 'hostPort'>[] | undefined;
  readonly egress?: readonly EgressRule[] | undefined;
  /** The container can reach only its own application. */
  readonly isSealed?: boolean | undefined;
  /** Other applications, shared networks and inner networks whose services it may reach. */
  readonly mayReach?: readonly string[] | undefined;
  /** The port of the name server that resolves the container's plain names. */
  readonly namePort?: number | undefined;
}

/** An application network that Skep created on this host. */
export interface HostNetwork {
  readonly application: string;
  readonly bridge: string;
  readonly subnet: string;
}

/** This host's view of the cluster's instances. */
export interface HostView {
  readonly cellId: CellId;
  /** The address at which other hosts reach this host's exposed ports. */
  readonly address: string;
  readonly cells: ReadonlyMap<CellId, ListedCell>;
  readonly silent: ReadonlySet<CellId>;
  /** Containers of this host, by instance guid. */
  readonly containers: ReadonlyMap<string, HostContainer>;
  /** The local callers allowed to reach the services of each application or shared network. */
  readonly callers: ReadonlyMap<string, readonly string[]>;
}

/** The rule prefix for the services that a local network may reach. */
export const networkCaller = (bridge: string): string => `may-reach "${bridge}"`;
/** The rule prefix for a container that may also reach another application's services. */
export const containerCaller = (bridge: string, address: string): string =>
  `may-also-reach "${bridge}" . ${address}`;

/** Returns the service's access groups. Access to any of them grants access to the service. */
export const groupsOf = ({ application, networks = [], innerNetworks = [] }: ListedService): string[] => [
  application,
  ...innerNetworks.map((name) => innerGroup(application, name)),
  ...networks.map(({ name }) => networkZone(name)),
];

/** Returns the elements for a service's address and its instances' addresses. */
export function serviceElements(service: ListedService, view: HostView): Elements {
  const all = new Map<string, string>();
  serve(all, service.address, readyInSlotOrder(service), view);
  const addresses = new Set([service.address]);
  for (const { address } of service.instances) {
    if (address === undefined || addresses.has(address)) continue;
    addresses.add(address);
    const holders = service.instances.filter((one) => one.address === address);
    const ready = holders.filter((one) => one.ready);
    // Database instances need to reach each other before they are ready. During a replacement, prefer the ready one.
    serve(all, address, ready.length > 0 ? ready : holders, view);
  }
  for (const caller of groupsOf(service).flatMap((group) => view.callers.get(group) ?? [])) {
    for (const address of addresses) if (isIpv4(address)) all.set(`${caller} . ${address}`, '');
  }
  return all;
}

/** The second instance of an index goes last, so that a replacement does not shift every later slot on every host. */
function readyInSlotOrder({ instances }: ListedService): ListedInstance[] {
  const ready = instances.filter((one) => one.ready);
  const { first = [], extra = [] } = Object.groupBy(ready, ({ index }, at) =>
    ready[at - 1]?.index === index ? 'extra' : 'first',
  );
  return [...first, ...extra];
}

function serve(
  all: Map<string, string>,
  address: string,
  instances: readonly ListedInstance[],
  view: HostView,
): void {
  if (!isIpv4(address)) return;
  const targets = new Map<string, string[]>();
  for (const instance of instances) {
    for (const port of instance.ports) {
      const target = targetOf(instance, port, view);
      if (target === undefined) continue;
      const key = `${port.protocol} . ${port.containerPort}`;
      appendTo(targets, key, target);
    }
  }
  for (const [key, list] of targets) {
    const [protocol, port] = key.split(' . ') as [Protocol, string];
    all.set(`services ${address} . ${key}`, `goto ${protocol}-${list.length}`);
    for (const [slot, target] of list.entries()) {
      all.set(`${protocol}-endpoints ${address} . ${port} . ${slot}`, target);
    }
  }
}

/** Returns the forwarding target as `ADDRESS . PORT`, or undefined if the instance is unreachable. */
function targetOf(
  { cell, instanceGuid }: ListedInstance,
  { containerPort, hostPort, targetPort = containerPort }: ListedInstance['ports'][number],
  view: HostView,
): string | undefined {
  if (cell === view.cellId) {
    const container = view.containers.get(instanceGuid);
    // This host learns that a container has exited before the service list does.
    if (container === undefined) return undefined;
    if (container.address === '') return `${view.address} . ${hostPort}`;
    return isIpv4(container.address) ? `${container.address} . ${targetPort}` : undefined;
  }
  const host = view.cells.get(cell);
  if (host === undefined || host.silent === true || view.silent.has(cell)) return undefined;
  return isIpv4(host.address) ? `${host.address} . ${hostPort}` : undefined;
}

/** `tcp . 8080`: a published port on every host. */
export const publishedKey = ({ protocol, hostPort }: Pick<PublishedPort, 'protocol' | 'hostPort'>): string =>
  `${protocol} . ${hostPort}`;

/** Returns the elements that publish a port on all of this host's addresses. */
export function publishedElements(port: PublishedPort, service: ListedService, view: HostView): Elements {
  const all = new Map([[`published ${publishedKey(port)}`, '']]);
  const targetsOf = (instances: readonly ListedInstance[]): string[] =>
    instances.flatMap((instance) =>
      instance.ports
        .filter((one) => one.containerPort === port.containerPort && one.protocol === port.protocol)
        .flatMap((one) => targetOf(instance, one, view) ?? []),
    );
  const ready = readyInSlotOrder(service);
  // Prefer local instances, because only they can see the client's address.
  const here = targetsOf(ready.filter(({ cell }) => cell === view.cellId));
  const targets = here.length > 0 ? here : targetsOf(ready);
  // The host and its own containers can still use the port, wherever the instances run.
  if (port.mode === 'local' && here.length === 0) all.set(`inside-only ${publishedKey(port)}`, '');
  if (targets.length > 0)
    all.set(`host-services ${publishedKey(port)}`, `goto ${port.protocol}-host-${targets.length}`);
  for (const [slot, target] of targets.entries()) {
    all.set(`${port.protocol}-host-endpoints ${port.hostPort} . ${slot}`, target);
  }
  if (port.allowFrom === undefined) return all;
  all.set(`guarded ${publishedKey(port)}`, '');
  for (const range of mergeRanges(port.allowFrom.flatMap((one) => addressRange(one) ?? []))) {
    all.set(`${port.protocol}-guests ${port.hostPort} . ${addressText(range)}`, '');
  }
  return all;
}

const discardPort = 9;

/** The rule elements for a container's inbound and outbound connections. */
export function containerElements(container: HostContainer, host: string, subnet?: string): Elements {
  const { bridge, address, mac, exposed, egress, isSealed, behindPublished = [] } = container;
  const all = new Map(behindPublished.map((port) => [`behind-published ${publishedKey(port)}`, '']));
  if (!isIpv4(address)) return all;
  if (mac !== undefined && subnet !== undefined)
    for (const [key, value] of bindingElements(mac, address, subnet)) all.set(key, value);
  for (const { protocol, hostPort, containerPort } of exposed) {
    all.set(`exposed ${protocol} . ${hostPort}`, '');
    all.set(`services ${host} . ${protocol} . ${hostPort}`, `goto ${protocol}-1`);
    all.set(`${protocol}-endpoints ${host} . ${hostPort} . 0`, `${address} . ${containerPort}`);
  }
  if (bridge === undefined) return all;
  // A sealed container must not use the host's name servers, which would forward its queries.
  const namePort = container.namePort ?? (isSealed ? discardPort : undefined);
  if (namePort !== undefined) all.set(`name-ports "${bridge}" . ${address}`, `${namePort}`);
  const chain = isSealed ? ['goto refuse'] : egress && egressChain(egress);
  all.set(`sources "${bridge}" . ${address}`, chain === undefined ? 'accept' : `goto egress-${address}`);
  if (chain !== undefined) all.set(`chain egress-${address}`, chain.join('\n'));
  return all;
}

/** Traffic within a network is unrestricted, except to the gateway, which is this host. */
export function networkElements({ bridge, subnet }: HostNetwork): Elements {
  const range = addressRange(subnet);
  if (range === undefined || range.to - range.from < 3) return new Map();
  const members = { from: range.from + 2, to: range.to };
  return new Map([[`own-networks "${bridge}" . ${addressText(members)}`, '']]);
}
