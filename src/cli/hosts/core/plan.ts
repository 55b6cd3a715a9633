/** Chooses the name, role and address of each host for `skep host add`. */
import { SkepError } from '../../../base/core/errors.ts';
import { shellWord } from '../../../base/core/text.ts';
import { isLoopback, splitPort, withPort } from '../../../model/address.ts';
import { isIpv4, isIpv6, isPublicIp } from '../../../model/ip.ts';
import { type ClusterStatus, doorsOf, type Facts } from './facts.ts';

const wantedServers = 3;

export const behindNat = 'none';

export interface Seen {
  readonly destination: string;
  readonly facts: Facts;
  /** The external address that the provider maps to the host (1:1 NAT). */
  readonly outer?: string | undefined;
  /** The address at which this machine reaches the host directly, without a jump host. */
  readonly dialled?: string | undefined;
}

export interface ClusterNow {
  readonly id: string;
  readonly servers: readonly string[];
  /** All host names, including lost hosts. */
  readonly hosts: readonly string[];
  readonly hasMesh: boolean;
  /** The address of the server that new hosts join, without the port. */
  readonly door: string;
}

export interface HostPlanOptions {
  /** Defaults to the cluster's setting. A new cluster uses a mesh if its hosts share no private network. */
  readonly mesh: boolean | undefined;
  readonly meshRange?: string | undefined;
  readonly allowsSelinux?: boolean | undefined;
  readonly leavesFirewalls?: boolean | undefined;
  readonly ignoresClosedPorts?: boolean | undefined;
  /** The hosts have external addresses but can also reach each other at their internal ones. */
  readonly shareNetwork?: boolean | undefined;
  /** Keyed by SSH destination. The value `behindNat` marks a host that others cannot connect to. */
  readonly addresses: ReadonlyMap<string, string>;
}

export interface HostPlan extends Seen {
  /**
   * `finish`: the host has joined, but its installation was interrupted. For `rejoin` and `reconnect`, see absent.ts.
   */
  readonly action: 'found' | 'join' | 'finish' | 'keep' | 'rejoin' | 'reconnect';
  /**
   * How to free the name before rejoining: `certificates` revokes the host's certificates, and `servers` also removes
   * it as a server.
   */
  readonly revokes?: 'certificates' | 'servers' | undefined;
  readonly name: string;
  readonly role: 'both' | 'cell';
  /** In a mesh, this is the host's endpoint, or undefined if it is behind NAT. */
  readonly address: string | undefined;
  /** The host receives a copy of the upgrade signing key. */
  readonly keepsKey: boolean;
}

export interface AddPlan {
  /** The host that bootstraps the cluster comes first. */
  readonly hosts: readonly HostPlan[];
  readonly hasMesh: boolean;
  /** Undefined for the default range. */
  readonly meshRange: string | undefined;
  readonly allowsSelinux: boolean;
  /** Skep may add rules to ufw and firewalld. */
  readonly opensFirewalls: boolean;
  readonly ignoresClosedPorts: boolean;
  /** The cluster will have too few servers and will promote cells automatically. */
  readonly lacksServers: boolean;
}

export interface Refusal {
  readonly destination: string;
  readonly error: SkepError;
}

export const isNew = ({ action }: HostPlan): boolean => action === 'found' || action === 'join';

export const getsRelease = (host: HostPlan): boolean => isNew(host) || host.action === 'rejoin';

/** Returns the reasons why hosts cannot join this cluster in any role. */
export function refusalsOf(
  all: readonly Seen[],
  clusterId: string | undefined,
  options: HostPlanOptions,
): Refusal[] {
  return all.flatMap((host) => {
    const error = refusalOf(host, all, clusterId, options);
    return error === undefined ? [] : [{ destination: host.destination, error }];
  });
}

function refusalOf(
  host: Seen,
  all: readonly Seen[],
  clusterId: string | undefined,
  options: HostPlanOptions,
) {
  const { destination, facts } = host;
  const refuse = (message: string, hint: string): SkepError =>
    new SkepError('InvalidStateTransition', message, { hint });
  const twin = all.find(
    (other) => other.facts.boot === facts.boot && other.facts.hostname === facts.hostname,
  );
  if (twin !== host)
    return refuse(`it is the same machine as ${twin?.destination}`, 'specify each host only once');
  if (facts.arch === undefined)
    return refuse(`unsupported platform ${facts.machine}`, 'Skep requires Linux on x86_64 or aarch64');
  const purge = (folder: string): string =>
    `delete the host's Skep data (volumes are kept): ssh -t ${shellWord(destination)} sh ${folder}/install.sh --uninstall --purge`;
  if (facts.cluster !== '' && facts.release === '')
    return refuse(
      `Skep was uninstalled, but the host still has data from cluster ${facts.cluster}`,
      purge('/var/lib/skep-install'),
    );
  if (facts.cluster !== '' && facts.cluster !== clusterId) {
    const hint = `omit this host, or select that cluster with --context or --new. To move the host, ${purge('/opt/skep/current')}`;
    return refuse(`the host already belongs to cluster ${facts.cluster}`, hint);
  }
  const requested = options.addresses.get(destination);
  if (facts.cluster === '' && (requested ?? facts.addresses[0]) === undefined)
    return refuse(
      'the host has no IP address',
      'assign the host an IP address, or set it up manually with install.sh',
    );
  if (requested !== undefined && isLoopback(requested) && (all.length > 1 || clusterId !== undefined))
    return refuse(
      `other hosts cannot reach this host at ${requested}`,
      "set --address to an IP address on the host's network, or omit the flag",
    );
  return undefined;
}

/** Whether a new cluster uses a mesh by default. Without one, services require IPv4. */
function needsMesh(hosts: readonly Seen[], { addresses, shareNetwork }: HostPlanOptions): boolean {
  return hosts.some(({ destination, facts, outer }) => {
    const address = addresses.get(destination) ?? facts.addresses[0] ?? '';
    const isApart = outer !== undefined && !addresses.has(destination) && shareNetwork !== true;
    return isApart || !isIpv4(address) || isPublicIp(address) || address === outer;
  });
}

/** Returns a lookup for each new host's address, which is undefined if the user marked the host as behind NAT. */
function addressesOf(
  fresh: readonly Seen[],
  { addresses }: HostPlanOptions,
  hasMesh: boolean,
  door = '',
): (host: Seen) => string | undefined {
  // An IPv6-only host can reach only IPv6 addresses.
  const wantsIpv6 = isIpv6(door) || (door === '' && fresh.some(({ facts }) => !facts.addresses.some(isIpv4)));
  return ({ destination, facts, outer }) => {
    const given = addresses.get(destination);
    if (given !== undefined) return given === behindNat ? undefined : given;
    const ofIpv6 = wantsIpv6 ? facts.addresses.find(isIpv6) : undefined;
    return ofIpv6 ?? (hasMesh ? outer : undefined) ?? facts.addresses[0];
  };
}

function refuseMisfits({ mesh, addresses }: HostPlanOptions, hasMesh: boolean): void {
  if (mesh === !hasMesh) {
    const [has, flag] = hasMesh ? ['a', '--no-mesh'] : ['no', '--mesh'];
    throw new SkepError(
      'InvalidRequest',
      `this cluster has ${has} mesh, and all hosts must use the same setting`,
      {
        hint: `remove ${flag}, or create another cluster with --new`,
      },
    );
  }
  if (!hasMesh && [...addresses.values()].includes(behindNat)) {
    throw new SkepError(
      'InvalidRequest',
      'without a WireGuard mesh network, every host must be directly reachable',
      {
        hint: "specify the host's address with --address HOST=IP",
      },
    );
  }
}

/** @throws SkepError if the options conflict with the cluster or no name is available for a host */
export function planHosts(
  all: readonly Seen[],
  cluster: ClusterNow | undefined,
  options: HostPlanOptions,
): AddPlan {
  const fresh = all.filter(({ facts }) => facts.cluster === '');
  const hasMesh = cluster?.hasMesh ?? options.mesh ?? needsMesh(fresh, options);
  refuseMisfits(options, hasMesh);
  const addressOf = addressesOf(fresh, options, hasMesh, cluster?.door);
  const isPublic = (host: Seen): boolean => {
    const address = addressOf(host) ?? '';
    return isPublicIp(address) || isIpv6(address) || address === host.outer;
  };
  const { meshRange } = options;
  // Allow the range when resuming an interrupted run, whose host list includes the first server.
  if (meshRange !== undefined && cluster !== undefined && fresh.length === all.length) {
    throw new SkepError('InvalidRequest', "the mesh network's IP range cannot be changed", {
      hint: 'remove --mesh-range, or create another cluster with --new',
    });
  }
  const first = fresh.find(isPublic) ?? fresh.find(addressOf);
  const door = cluster?.door ?? (first && addressOf(first)) ?? '';
  // A private address is usable only if it is on the same network as the server being joined.
  const isReached = (host: Seen): boolean =>
    addressOf(host) !== undefined &&
    (!hasMesh ||
      isPublic(host) ||
      options.addresses.has(host.destination) ||
      networkOf(addressOf(host) ?? '') === networkOf(door));
  const reached = fresh.filter(isReached);
  const ordered = [...reached, ...fresh.filter((host) => !isReached(host))];
  const hosts = cluster?.hosts.length ?? 0;
  // Two servers are less fault tolerant than one, so add more only once there are three hosts. Existing cells count
  // too, since the cluster will promote them.
  const room = (hosts + fresh.length >= wantedServers ? wantedServers : 1) - hosts;
  // Two servers behind NAT may need a relay, which only the cluster can find out.
  const isSoleBehindNat = cluster === undefined && reached.length === wantedServers - 1;
  const seats = isSoleBehindNat ? room : Math.min(room, reached.length);
  const taken = new Set(cluster?.hosts);
  const joining = ordered.map((host, at): HostPlan => {
    const name = nameOf(host, fresh, taken);
    taken.add(name);
    return {
      ...host,
      action: cluster === undefined && at === 0 ? 'found' : 'join',
      name,
      role: at < seats ? 'both' : 'cell',
      address: isReached(host) ? addressOf(host) : undefined,
      keepsKey: hosts + at < wantedServers,
    };
  });
  const members = all.filter((host) => !fresh.includes(host)).map((host) => memberPlan(host, cluster));
  return {
    hosts: [...members, ...joining],
    hasMesh,
    meshRange,
    allowsSelinux: options.allowsSelinux === true,
    opensFirewalls: options.leavesFirewalls !== true,
    ignoresClosedPorts: options.ignoresClosedPorts === true,
    lacksServers: seats < Math.min(room, fresh.length),
  };
}

function memberPlan(host: Seen, cluster: ClusterNow | undefined): HostPlan {
  const { name, address, isFinished } = host.facts;
  const isServer = cluster?.servers.includes(name) === true;
  const action = isFinished ? 'keep' : 'finish';
  return { ...host, action, name, role: isServer ? 'both' : 'cell', address, keepsKey: isServer };
}

const networkOf = (address: string): string => address.split('.', 2).join('.');

/**
 * Uses the hostname, sanitized for install.sh. Falls back to the SSH destination, since hosts cloned from one image
 * share a hostname.
 */
function nameOf(host: Seen, fresh: readonly Seen[], taken: ReadonlySet<string>): string {
  const own = plainName(host.facts.hostname);
  const isShared =
    own === 'localhost' || fresh.some((other) => other !== host && plainName(other.facts.hostname) === own);
  const typed = plainName(host.destination.replace(/^ssh:\/\//, '').replace(/.*@/, ''));
  const name = [...(isShared ? [] : [own]), typed].find((one) => !taken.has(one));
  if (name !== undefined) return name;
  throw new SkepError('ResourceExists', `${host.destination}: host ${typed} already exists in the cluster`, {
    hint: `if this machine replaces the existing host, first run 'skep host rm ${typed}'. Otherwise, change this machine's hostname`,
  });
}

const plainName = (text: string): string =>
  text
    .replace(/[^\w.-]/g, '-')
    .replace(/^[^a-z\d]*/i, '')
    .slice(0, 60) || 'host';

/**
 * Returns the server addresses for this machine to use. Without a mesh, a server behind 1:1 NAT does not know its
 * external address.
 */
export function outerDoorsOf({ servers }: ClusterStatus, hosts: readonly HostPlan[]): string[] {
  return doorsOf(servers).map((door) => {
    const name = servers.find(({ apiAddress }) => apiAddress === door)?.server;
    const outer = hosts.find((host) => host.name === name)?.outer;
    return outer === undefined ? door : withPort(outer, splitPort(door)?.port ?? '');
  });
}

/**
 * Builds the install.sh arguments for a new host, excluding the source and token.
 * @param door the server to join, or undefined to bootstrap. Until the cluster exists, every host is checked that way.
 */
export function installWords(host: HostPlan, plan: AddPlan, door: string | undefined): string[] {
  if (host.action === 'rejoin')
    return [host.facts.isOnlyServer ? 'server' : 'cell', '--rejoin', '--join', door ?? '', '--token', '-'];
  const { hasMesh, meshRange } = plan;
  const address = host.address ?? (door === undefined ? host.facts.addresses[0] : undefined);
  const range = meshRange === undefined ? [] : ['--mesh-range', meshRange];
  return [
    door === undefined ? 'both' : host.role,
    '--name',
    host.name,
    '--install-docker',
    ...(plan.allowsSelinux ? ['--allow-selinux'] : []),
    ...(plan.opensFirewalls && host.facts.firewall !== undefined ? ['--firewall'] : []),
    ...(hasMesh ? ['--mesh'] : []),
    ...(address === undefined ? [] : [hasMesh ? '--endpoint' : '--advertise-addr', address]),
    ...(door === undefined ? range : ['--join', door, '--token', '-']),
  ];
}
