/** What a host says about itself, and what a server says about its cluster. */
import { z } from 'zod';
import { addressFrom } from '../../../api/mesh/server-addresses.ts';
import { etcdVersionIn } from '../../../model/etcd-version.ts';
import { type HostPorts, usualPorts } from '../../../model/firewall.ts';
import { ipAddress, isIpv4 } from '../../../model/ip.ts';

export type Arch = 'x64' | 'arm64';

export interface Facts {
  readonly hostname: string;
  /** `uname -sm`. */
  readonly machine: string;
  /** Undefined: Skep does not run on it. */
  readonly arch: Arch | undefined;
  /** The same for two names of one machine. */
  readonly boot: string;
  /** The minor version of glibc. */
  readonly libc: number;
  /** Its addresses, those of IPv4 first. Of each kind first that which ssh reached, then that of the default route. */
  readonly addresses: readonly string[];
  /** Where its sshd listens. */
  readonly sshPort: number;
  /** The one that is active. */
  readonly firewall: 'ufw' | 'firewalld' | undefined;
  /** Its release can keep rules there. */
  readonly knowsFirewall: boolean;
  /** Its agent does so. */
  readonly keepsFirewall: boolean;
  readonly ports: HostPorts;
  readonly hasEngine: boolean;
  /** The version of the etcd that it runs, or has on its PATH; '': none. */
  readonly etcd: string;
  /** The setting of that name; '' if unset. */
  readonly etcdBinary: string;
  /** The cluster whose certificate it has; '': none. So with the next four. */
  readonly cluster: string;
  readonly name: string;
  readonly address: string;
  readonly release: string;
  /** The public key that its upgrades must be signed with. */
  readonly pinned: string;
  /** Its certificate, as PEM; '': none. */
  readonly certificate: string;
  /** Its settings turn the cell off. */
  readonly isOnlyServer: boolean;
  readonly hasMesh: boolean;
  /** As its settings have it; '': none. */
  readonly endpoint: string;
  readonly meshRange: string;
  /** It keeps the private key that signs upgrades. */
  readonly hasKey: boolean;
  /** An install.sh of an earlier `skep host add` is still at work. */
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

/** `HOST:PORT` of a server, for those outside of the cluster. Behind NAT it is of no use to them. */
export const doorOf = (server: Addresses): string => server.outerAddress ?? server.apiAddress;

/** Those of the servers that a new host or a laptop can reach. */
export const doorsOf = (servers: readonly Addresses[]): string[] =>
  servers.flatMap((one) => addressFrom(one, servers, false) ?? []);

export const votes = ({ health }: { readonly health: string }): boolean =>
  health === 'leader' || health === 'follower';
