/**
 * The inbound traffic that a host's ufw or firewalld must allow. `skep host add` plans the rules and the agent
 * maintains them.
 */
import { defaultPorts } from './defaults.ts';
import { isPublicIp } from './ip.ts';
import { defaultMeshPort, meshInterface } from './mesh.ts';
import { alivePort, copyPort, mirrorPort } from './reserved-ports.ts';

export const usualPorts = { ...defaultPorts, mesh: defaultMeshPort } as const;
export type HostPorts = Readonly<Record<keyof typeof usualPorts, number>>;

export const anywhere = 'any';

export interface FirewallRule {
  readonly protocol: 'tcp' | 'udp';
  /** A port or range, such as `80` or `7400-7402`. */
  readonly ports: string;
  /** An address, a range, or `anywhere`. */
  readonly from: string;
}

export interface FirewallNeeds {
  readonly ports: HostPorts;
  /** The other hosts' addresses, or their endpoints in a mesh. Undefined for a host behind NAT. */
  readonly peers: readonly (string | undefined)[];
  readonly mesh?: { readonly range: string; readonly endpoint: string | undefined } | undefined;
  /** Ports that this host's proxy listens on. */
  readonly routePorts: readonly number[];
}

/** Container ports need no rules, because the kernel forwards their traffic before these firewalls filter it. */
export function firewallRules({ ports, peers, mesh, routePorts }: FirewallNeeds): FirewallRule[] {
  // Includes the server ports, because any host may become a server.
  const own = portRanges([ports.api, ports.etcdClient, ports.etcdPeer, copyPort, mirrorPort]);
  const inside = (from: string): FirewallRule[] => own.map((range) => rule('tcp', range, from));
  const routes = routePorts.map((port) => rule('tcp', port, anywhere));
  if (mesh === undefined) return [...known(peers).flatMap(inside), ...routes];

  const outside = sourcesOf(peers, mesh.endpoint).flatMap((from) => [
    rule('udp', ports.mesh, from),
    rule('tcp', ports.api, from),
  ]);
  return [...outside, ...inside(mesh.range), rule('udp', alivePort, mesh.range), ...routes];
}

const rule = (protocol: FirewallRule['protocol'], ports: string | number, from: string): FirewallRule => ({
  protocol,
  ports: String(ports),
  from,
});

const known = (peers: FirewallNeeds['peers']): string[] => [...new Set(peers.flatMap((peer) => peer ?? []))];

/**
 * Returns the sources that may connect to an endpoint. A host behind NAT has an unknown, changing source address, as
 * does one with a private endpoint connecting to a public one.
 */
export function sourcesOf(peers: FirewallNeeds['peers'], endpoint: string | undefined): string[] {
  if (endpoint === undefined) return [];
  const isHidden = (peer: string | undefined): boolean =>
    peer === undefined || (isPublicIp(endpoint) && !isPublicIp(peer));
  return peers.some(isHidden) ? [anywhere] : known(peers);
}

/** Merges consecutive ports into ranges, such as `7400-7402` and `7404`. */
export function portRanges(ports: readonly number[]): string[] {
  const sorted = [...new Set(ports)].sort((a, b) => a - b);
  const firsts = sorted.filter((port) => !sorted.includes(port - 1));
  const lasts = sorted.filter((port) => !sorted.includes(port + 1));
  return firsts.map((first, at) => (first === lasts[at] ? `${first}` : `${first}-${lasts[at]}`));
}

/** The arguments of packaging/firewall.sh. A relay forwards only on an interface that firewalld knows. */
export const firewallWords = (needs: FirewallNeeds): string[] => [
  ...firewallRules(needs).map(({ protocol, ports, from }) => `${protocol},${ports},${from}`),
  ...(needs.mesh === undefined ? [] : [`interface,${meshInterface}`]),
];
