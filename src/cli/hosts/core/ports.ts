/** Determines which ports must be open between hosts and interprets the probe results from port-script.ts. */
import { isLoopback, splitPort } from '../../../model/address.ts';
import { type FirewallNeeds } from '../../../model/firewall.ts';
import { ipAddress, isPublicIp } from '../../../model/ip.ts';
import { alivePort, copyPort, triedPorts } from '../../../model/reserved-ports.ts';
import type { Facts } from './facts.ts';
import type { HostPlan, Seen } from './plan.ts';

/** A host in the plan or an existing cluster member. */
export interface Peer extends Seen {
  readonly name: string;
  readonly isServer: boolean;
  /** This run adds the host to the cluster. */
  readonly isArriving: boolean;
  /** In a mesh, this is the host's endpoint, or undefined if it is behind NAT. */
  readonly address: string | undefined;
  /** Skep manages rules in the host's firewall. */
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

/**
 * The traffic a host's firewall must allow before the hosts join.
 * @param range the mesh IP range
 */
export const needsOf = (host: Peer, all: readonly Peer[], range: string | undefined): FirewallNeeds => ({
  ports: host.facts.ports,
  peers: all.filter((other) => other !== host).map(({ address }) => address),
  mesh: range === undefined ? undefined : { range, endpoint: host.address },
  routePorts: [],
});

export interface Port {
  readonly protocol: 'tcp' | 'udp';
  readonly port: number;
  /** The external port that a router forwards to `port`. */
  readonly outerPort?: number | undefined;
  /** What stops working if this optional port is blocked. Undefined for a required port. */
  readonly loss?: string | undefined;
  /** The kernel forwards this port before ufw or firewalld filters it, so packets only need to reach the host. */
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
  // Only hosts on the same network use a private endpoint.
  const isNear = from.address !== undefined && !isPublicIp(from.address);
  if (!isPublicIp(to.address ?? '') && !isNear && !to.isServer) return [];
  const { ports, endpoint } = to.facts;
  const loss = isPublicIp(to.address ?? '') || isNear ? undefined : 'traffic to that host must be relayed';
  return [
    { protocol: 'udp', port: ports.mesh, outerPort: splitPort(endpoint)?.port, loss },
    { protocol: 'tcp', port: ports.api, loss: to.isServer ? loss : noServer },
  ];
}

/** Probes that detect whether the hosts share a network. Includes SSH, since providers allow little else by default. */
export function innerTriesOf(peers: readonly Peer[]): Try[] {
  return pairsOf(peers).flatMap(([from, to]) => {
    const { addresses, sshPort, ports } = to.facts;
    const [address = ''] = addresses;
    return [ports.api, sshPort].map((port): Try => ({ protocol: 'tcp', port, from, to, address }));
  });
}

/** The output lines from each host. */
export type Heard = ReadonlyMap<Peer, ReadonlySet<string>>;

/** `filtered`: packets reach the host but are not accepted. `blocked`: no packets arrive. */
export type TryResult = 'open' | 'filtered' | 'blocked' | 'untried';

const addressesOf = ({ address, outer, facts }: Peer): string[] =>
  [address, outer, ...facts.addresses].flatMap((one) => one ?? []);

/**
 * Whether the target host itself saw the probe. Another machine with the same private address could have responded
 * instead.
 */
export function hasArrived({ protocol, port, from, to }: Try, id: number, heard: Heard): boolean {
  const there = heard.get(to) ?? new Set();
  if (protocol === 'udp') return there.has(`seen ${id}`) || there.has(`got ${id}`);
  if (heard.get(from)?.has(`greeted ${id} ${[...heard.keys()].indexOf(to)}`)) return true;
  const syn = `syn ${port} `;
  if (addressesOf(from).some((source) => there.has(syn + source))) return true;
  if (from.address !== undefined && isPublicIp(from.address) === isPublicIp(to.address ?? '')) return false;
  // NAT rewrites the source to an unknown address.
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

/** @param hasRules Skep has already added its rules, so a filtered port counts as closed */
export const isClosed = ({ result, to }: Tried, hasRules: boolean): boolean =>
  result === 'blocked' || (result === 'filtered' && (hasRules || !to.getsRules));

export interface SshTarget {
  /** The addresses the hostname resolves to on this machine. */
  readonly addresses: readonly string[];
  readonly port: number;
}

/** Returns the host's external address under 1:1 NAT. Forwarding from a different port does not qualify. */
export function outerAddressOf(facts: Facts, { addresses, port }: SshTarget): string | undefined {
  if (port !== facts.sshPort || addresses.some((one) => facts.addresses.includes(one))) return undefined;
  if (facts.addresses.some((one) => !one.includes(':') && isPublicIp(one))) return undefined;
  return addresses.find((one) => !one.includes(':') && !isLoopback(one));
}
