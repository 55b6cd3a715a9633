/** Generates the files that packaging/mesh.sh loads, and parses its output. All values are schema-validated. */
import { ipv4Range } from '../../../model/ipv4-range.ts';
import { type MeshHost, meshEndpointSchema, meshInterface, meshMtu } from '../../../model/mesh.ts';
import { twinAddress } from '../../../model/mesh-range.ts';

/** This host's mesh address and range, which never change. */
export interface MeshPlace {
  readonly address: string;
  readonly range: string;
}

/** The TCP port for liveness probes, which the kernel answers with a reset. The router probes the same port. */
export const probePort = 7454;

/** NAT routers drop idle mappings after 30 s. */
const keepaliveSeconds = 15;

export interface Peer {
  readonly host: MeshHost;
  readonly via?: string | undefined;
  readonly endpoint?: string | undefined;
}

/** Returns a peer's AllowedIPs, which are both its permitted sources and the destinations routed to it. */
export function allowedOf({ host, via }: Peer, all: readonly Peer[]): string[] {
  const relayed = all.filter((one) => one.via === host.name).map((one) => one.host.address);
  const own = via === undefined ? [host.address] : [];
  return [twinAddress(host.range, host.address), ...own, ...relayed].map((one) => `${one}/32`).sort();
}

/** Renders the peer configuration for `wg syncconf`. The script adds the private key. */
export function peersText(port: number, peers: readonly Peer[]): string {
  const lines = peers.flatMap((peer) => [
    `\n[Peer] # ${peer.host.name}`,
    `PublicKey = ${peer.host.publicKey}`,
    `AllowedIPs = ${allowedOf(peer, peers).join(', ')}`,
    `PersistentKeepalive = ${keepaliveSeconds}`,
    ...(peer.endpoint === undefined ? [] : [`Endpoint = ${peer.endpoint}`]),
  ]);
  return `${[`ListenPort = ${port}`, ...lines].join('\n')}\n`;
}

/** Main and twin addresses use separate halves of the range, so a probe to a twin address also comes from one. */
export function interfaceText({ address, range }: MeshPlace, tcpPorts: readonly number[]): string {
  const bits = ipv4Range(range).bits + 1;
  return `${address}/${bits} ${twinAddress(range, address)}/${bits} ${range} ${meshMtu} ${tcpPorts.join(',')}\n`;
}

/** Uses a separate table, because the main one exists only with service networking. */
export function rulesText(range: string): string {
  const inside = `{ "${meshInterface}", "lo" }`;
  return `table ip skep-mesh
delete table ip skep-mesh
table ip skep-mesh {
  chain arriving {
    type filter hook prerouting priority raw
    iifname "${meshInterface}" goto from-tunnel
    iifname "lo" accept
    ip saddr ${range} drop # a forged source
    ip daddr ${range} goto to-tunnel
  }
  chain from-tunnel {
    ip daddr != ${range} drop # a peer gets no way into this host's networks
    fib daddr type != local notrack # this host only relays it
  }
  chain to-tunnel {
${['skep-*', 'docker*', 'br-*', 'podman*', 'cni-*'].map((bridge) => `    iifname "${bridge}" accept`).join('\n')}
    drop # a neighbour that uses this host as its router
  }
  chain probes {
    type filter hook input priority filter - 10
    iifname "${meshInterface}" tcp dport ${probePort} reject with tcp reset
  }
  chain leaving {
    type filter hook postrouting priority filter
    oifname "${meshInterface}" icmp type redirect drop
    ip daddr ${range} oifname != ${inside} drop # never in clear, also without the interface
  }
}
`;
}

export interface DevicePeer {
  readonly endpoint: string | undefined;
  readonly allowed: readonly string[];
  /** The time of the latest handshake, in ms since 1970. */
  readonly handshakeAt: number | undefined;
}

export interface DeviceState {
  readonly driver: 'kernel' | 'wireguard-go';
  readonly publicKey: string;
  readonly port: number;
  /** The interface's peers, by public key. */
  readonly peers: ReadonlyMap<string, DevicePeer>;
}

/** Reads the output of `mesh.sh FOLDER show`: the driver, then `wg show … dump` without the private key. */
export function parseDevice(text: string): DeviceState {
  const [driver, own = '', ...lines] = text.trim().split('\n');
  const [publicKey = '', port] = own.split('\t');
  const peers = lines.map((line): [string, DevicePeer] => {
    const [key = '', , endpoint, allowed = '', handshake] = line.split('\t');
    return [
      key,
      {
        endpoint: meshEndpointSchema.safeParse(endpoint).data,
        allowed: allowed.split(',').sort(),
        handshakeAt: Number(handshake) * 1_000 || undefined,
      },
    ];
  });
  return {
    driver: driver === 'kernel' ? driver : 'wireguard-go',
    publicKey,
    port: Number(port),
    peers: new Map(peers),
  };
}

/** Whether the interface has this key, this port, and exactly these peers. */
export function isInForce(
  device: DeviceState,
  { publicKey, port, peers }: { publicKey: string; port: number; peers: readonly Peer[] },
): boolean {
  if (device.publicKey !== publicKey || device.port !== port || device.peers.size !== peers.length)
    return false;
  return peers.every((peer) => {
    const found = device.peers.get(peer.host.publicKey);
    const isAimed = peer.endpoint === undefined || found?.endpoint === peer.endpoint;
    return isAimed && found?.allowed.join() === allowedOf(peer, peers).join();
  });
}
