/** Parses the system information a host reports and the cluster status a server reports. */
import { z } from 'zod';
import { addressFrom } from '../../../api/mesh/server-addresses.ts';
import { etcdVersionIn } from '../../../model/etcd-version.ts';
import { type HostPorts, usualPorts } from '../../../model/firewall.ts';
import { ipAddress, isIpv4 } from '../../../model/ip.ts';

export type Arch = 'x64' | 'arm64';

export interface Facts {
  readonly hostname: string;
  /** The output of `uname -sm`. */
  readonly machine: string;
  /** Undefined if the platform is unsupported. */
  readonly arch: Arch | undefined;
  /** The boot ID, used to detect two destinations that are the same machine. */
  readonly boot: string;
  /** The minor version of glibc. */
  readonly libc: number;
  /**
   * IPv4 addresses first. Within each family, the address SSH connected to comes first, then the default route's
   * address.
   */
  readonly addresses: readonly string[];
  /** The port sshd listens on. */
  readonly sshPort: number;
  /** The active firewall, if any. */
  readonly firewall: 'ufw' | 'firewalld' | undefined;
  /** The installed release supports managing firewall rules. */
  readonly knowsFirewall: boolean;
  /** The agent is configured to manage firewall rules. */
  readonly keepsFirewall: boolean;
  readonly ports: HostPorts;
  readonly hasEngine: boolean;
  /** The version of etcd in use or on the PATH, or '' if there is none. */
  readonly etcd: string;
  /** The `etcdBinary` setting, or '' if unset. */
  readonly etcdBinary: string;
  /** The cluster that issued the host's certificate. This and the next four fields are '' if absent. */
  readonly cluster: string;
  readonly name: string;
  readonly address: string;
  readonly release: string;
  /** The public key that its upgrades must be signed with. */
  readonly pinned: string;
  /** The host's PEM certificate, or '' if it has none. */
  readonly certificate: string;
  /** The cell role is disabled in the host's settings. */
  readonly isOnlyServer: boolean;
  readonly hasMesh: boolean;
  /** The configured mesh endpoint, or '' if unset. */
  readonly endpoint: string;
  readonly meshRange: string;
  /** The host stores the private upgrade signing key. */
  readonly hasKey: boolean;
  /** install.sh from an earlier `skep host add` is still running. */
  readonly isRunning: boolean;
  readonly isFinished: boolean;
}

const arches: Readonly<Record<string, Arch>> = { 'Linux x86_64': 'x64', 'Linux aarch64': 'arm64' };

export function parseFacts(text: string): Facts {
  const of = (name: string): string => new RegExp(`^${name}=(.*)$`, 'm').exec(text)?.[1]?.trim() ?? '';
  const own = `${of('addresses')} ${of('addresses6')}`.split(' ').flatMap((one) => ipAddress(one) ?? []);
  const first = [of('reached'), of('routed').replace(/\/.*/, '')].filter((one) => own.includes(one));
  // A host with only IPv6 still has an IPv4 address for its containers.
  const bridged = of('bridged').split(' ');
  const all = [...new Set([...first, ...own.filter((one) => !bridged.includes(one))])];
  const base = Number(of('portBase')) || usualPorts.api;
  const port = (name: string, offset: number): number => Number(of(`port.${name}`)) || base + offset;
  return {
    hostname: of('hostname'),
    machine: of('machine'),
    arch: arches[of('machine')],
    boot: of('boot'),
    libc: Number(/ 2\.(\d+)/.exec(of('libc'))?.[1] ?? 0),
    addresses: [...all.filter(isIpv4), ...all.filter((one) => !isIpv4(one))],
    sshPort: Number(of('sshPort')) || 22,
    firewall: (['ufw', 'firewalld'] as const).find((one) => one === of('firewall')),
    knowsFirewall: of('knowsFirewall') === 'yes',
    keepsFirewall: of('keepsFirewall') === 'true',
    ports: {
      api: port('api', 0),
      etcdClient: port('etcdClient', 1),
      etcdPeer: port('etcdPeer', 2),
      mesh: port('port', 3),
    },
    hasEngine: of('engine') !== '',
    etcd: etcdVersionIn(of('etcd')) ?? '',
    etcdBinary: of('etcdBinary'),
    cluster: of('cluster'),
    name: of('name'),
    address: of('address'),
    release: of('release'),
    pinned: of('pinned'),
    certificate: of('certificate').replaceAll('\\n', '\n'),
    isOnlyServer: of('cell') === 'no',
    hasMesh: of('mesh') === 'yes',
    endpoint: of('endpoint'),
    meshRange: of('range'),
    hasKey: of('key') === 'yes',
    isRunning: of('running') === 'yes',
    isFinished: of('unfinished') === '',
  };
}

/** The parts of `skep status -o json` that every release has. */
export const clusterStatusSchema = z.object({
  clusterId: z.string(),
  servers: z.array(
    z.object({
      server: z.string(),
      apiAddress: z.string(),
      outerAddress: z.string().optional(),
      health: z.string(),
    }),
  ),
});
export type ClusterStatus = z.infer<typeof clusterStatusSchema>;

type Addresses = Pick<ClusterStatus['servers'][number], 'apiAddress' | 'outerAddress'>;

/** A server's `HOST:PORT` for clients outside the cluster. Unreachable if the server is behind NAT. */
export const doorOf = (server: Addresses): string => server.outerAddress ?? server.apiAddress;

/** Returns the server addresses that a new host or a laptop can reach. */
export const doorsOf = (servers: readonly Addresses[]): string[] =>
  servers.flatMap((one) => addressFrom(one, servers, false) ?? []);

export const votes = ({ health }: { readonly health: string }): boolean =>
  health === 'leader' || health === 'follower';
