/** Which ports the hosts of a plan need from each other, and what the tries of port-script.ts say about them. */
import { isLoopback, splitPort } from '../../../model/address.ts';
import { type FirewallNeeds } from '../../../model/firewall.ts';
import { ipAddress, isPublicIp } from '../../../model/ip.ts';
import { alivePort, copyPort, triedPorts } from '../../../model/reserved-ports.ts';
import type { Facts } from './facts.ts';
import type { HostPlan, Seen } from './plan.ts';

/** A host of the plan, or one that the cluster has already. */
export interface Peer extends Seen {
  readonly name: string;
  readonly isServer: boolean;
  /** This run brings it into the cluster. */
  readonly isArriving: boolean;
  /** With the mesh, its endpoint; undefined: it is behind NAT. */
  readonly address: string | undefined;
  /** Skep keeps rules in its firewall. */
  readonly getsRules: boolean;
}

export function memberPeer(host: Seen, isServer: boolean): Peer {
  const { name, hasMesh, endpoint, address, firewall, keepsFirewall } = host.facts;
  return {
    ...host,
    name,
    isServer,
    isArriving: false,
    address: ipAddress(hasMesh ? (splitPort(endpoint)?.host ?? endpoint) : address),
    getsRules: keepsFirewall && firewall !== undefined,
  };
}

export function plannedPeer(host: HostPlan, mayOpen: boolean): Peer {
  const isServer = host.role === 'both';
  if (host.facts.cluster === '')
    return { ...host, isServer, isArriving: true, getsRules: mayOpen && host.facts.firewall !== undefined };
  return { ...memberPeer(host, isServer), isArriving: host.action !== 'keep' };
}

/** What its firewall must let in before the hosts join. @param range of the mesh */
export const needsOf = (host: Peer, all: readonly Peer[], range: string | undefined): FirewallNeeds => ({
  ports: host.facts.ports,
  peers: all.filter((other) => other !== host).map(({ address }) => address),
  mesh: range === undefined ? undefined : { range, endpoint: host.address },
  routePorts: [],
});

export interface Port {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** Where a router forwards it from. */
  readonly outerPort?: number | undefined;
  /** What does not work without it, if the cluster does. Undefined: it is needed. */
  readonly loss?: string | undefined;
  /** The kernel takes it before ufw and firewalld look, so it only has to arrive. */
  readonly isForwarded?: boolean;
}

export interface Try extends Port {
  readonly from: Peer;
  readonly to: Peer;
  readonly address: string;
}

export function triesOf(peers: readonly Peer[], hasMesh: boolean): Try[] {
  return pairsOf(peers).flatMap(([from, to]) => {
    const { address } = to;
    if (address === undefined || isLoopback(address) || !(from.isArriving || to.isArriving)) return [];
    return (hasMesh ? meshPorts(from, to) : plainPorts(from, to)).map((port) => ({
      ...port,
      from,
      to,
      address,
    }));
  });
}

const pairsOf = (peers: readonly Peer[]): (readonly [Peer, Peer])[] =>
  peers.flatMap((to) => peers.filter((from) => from !== to).map((from) => [from, to] as const));

const noServer = 'it cannot become a server';

function plainPorts(from: Peer, to: Peer): Port[] {
  const { api, etcdClient, etcdPeer } = to.facts.ports;
  const store = !to.isServer ? noServer : from.isServer ? undefined : 'they cannot become servers';
  const ofServers: Port[] = [
    { protocol: 'tcp', port: api, loss: to.isServer ? undefined : noServer },
    { protocol: 'tcp', port: etcdClient, loss: store },
    { protocol: 'tcp', port: etcdPeer, loss: store },
  ];
  if (from.facts.isOnlyServer || to.facts.isOnlyServer) return ofServers;
  const forwarded = [{ protocol: 'tcp', port: alivePort } as const, ...triedPorts];
  return [
    ...ofServers,
    { protocol: 'tcp', port: copyPort, loss: 'volume transfers will be slower' },
    ...forwarded.map((port) => ({ ...port, isForwarded: true })),
  ];
}

function meshPorts(from: Peer, to: Peer): Port[] {
  // Only hosts of the same network use a private endpoint.
  const isNear = from.address !== undefined && !isPublicIp(from.address);
  if (!isPublicIp(to.address ?? '') && !isNear && !to.isServer) return [];
  const { ports, endpoint } = to.facts;
  const loss = isPublicIp(to.address ?? '') || isNear ? undefined : 'traffic to that host must be relayed';
  return [
    { protocol: 'udp', port: ports.mesh, outerPort: splitPort(endpoint)?.port, loss },
    { protocol: 'tcp', port: ports.api, loss: to.isServer ? loss : noServer },
  ];
}

/** Tries that show whether the hosts share a network. A provider lets in little else than ssh at first. */
export function innerTriesOf(peers: readonly Peer[]): Try[] {
  return pairsOf(peers).flatMap(([from, to]) => {
    const { addresses, sshPort, ports } = to.facts;
    const [address = ''] = addresses;
    return [ports.api, sshPort].map((port): Try => ({ protocol: 'tcp', port, from, to, address }));
  });
}

/** The lines that each host has printed. */
export type Heard = ReadonlyMap<Peer, ReadonlySet<string>>;

/** `filtered`: it reaches the host, which does not take it. `blocked`: nothing arrives. */
export type TryResult = 'open' | 'filtered' | 'blocked' | 'untried';

const addressesOf = ({ address, outer, facts }: Peer): string[] =>
  [address, outer, ...facts.addresses].flatMap((one) => one ?? []);

/** Whether the host itself has seen it. A neighbour with the same private address might answer in its place. */
export function hasArrived({ protocol, port, from, to }: Try, id: number, heard: Heard): boolean {
  const there = heard.get(to) ?? new Set();
  if (protocol === 'udp') return there.has(`seen ${id}`) || there.has(`got ${id}`);
  if (heard.get(from)?.has(`greeted ${id} ${[...heard.keys()].indexOf(to)}`)) return true;
  const syn = `syn ${port} `;
  if (addressesOf(from).some((source) => there.has(syn + source))) return true;
  if (from.address !== undefined && isPublicIp(from.address) === isPublicIp(to.address ?? '')) return false;
  // NAT gives it an address that nobody knows.
  const known = [...heard.keys()].flatMap(addressesOf).map((source) => syn + source);
  return [...there].some((line) => line.startsWith(syn) && !known.includes(line));
}

export function resultOf(one: Try, id: number, heard: Heard): TryResult {
  const [here, there] = [heard.get(one.from), heard.get(one.to)];
  if (!here?.has('ready') || !there?.has('ready')) return 'untried';
  const isTaken =
    one.protocol === 'udp'
      ? there.has(`got ${id}`)
      : here.has(`greeted ${id} ${[...heard.keys()].indexOf(one.to)}`) ||
        (there.has(`busy ${one.port}`) && here.has(`connected ${id}`));
  if (isTaken) return 'open';
  if (hasArrived(one, id, heard)) return one.isForwarded ? 'open' : 'filtered';
  return there.has('blind') && one.to.facts.firewall !== undefined ? 'untried' : 'blocked';
}

export interface Tried extends Try {
  readonly result: TryResult;
}

/** @param hasRules Skep has added its rules, so they are no excuse any more */
export const isClosed = ({ result, to }: Tried, hasRules: boolean): boolean =>
  result === 'blocked' || (result === 'filtered' && (hasRules || !to.getsRules));

export interface SshTarget {
  /** What the name of the host resolves to here. */
  readonly addresses: readonly string[];
  readonly port: number;
}

/** The address that a provider translates to that of the host. A router that forwards another port is no such NAT. */
export function outerAddressOf(facts: Facts, { addresses, port }: SshTarget): string | undefined {
  if (port !== facts.sshPort || addresses.some((one) => facts.addresses.includes(one))) return undefined;
  if (facts.addresses.some((one) => !one.includes(':') && isPublicIp(one))) return undefined;
  return addresses.find((one) => !one.includes(':') && !isLoopback(one));
}
