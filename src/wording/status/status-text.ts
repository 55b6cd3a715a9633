/** Text about servers, fault tolerance and host problems for `skep status`, `skep doctor` and `skep server ls`. */

import type { QuorumView } from '../../api/auth/server-shapes.ts';
import type { Survives } from '../../api/status/plan-shapes.ts';
import { plural } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import {
  type HostProblem,
  type HostProblemCode,
  isOfCell,
  outgoingConnection,
} from '../../model/host-problem.ts';
import {
  fullyConnected,
  type LinkedServer,
  majorityOf,
  uncheckedText,
  verifiedConnected,
} from '../../model/quorum.ts';

/** Describes the current or next change of servers, such as `h4 replaces h2 in 6 min`. Undefined if there is none. */
export function quorumLine({ change, next }: QuorumView, now: number): string | undefined {
  if (change !== undefined) {
    const { kind, server, by, reason, at } = change;
    const what = kind === 'add' ? `${server} is being promoted to server` : `${server} is being removed`;
    return `${what} (${reason}; ${by}, for ${spanOf(now - at)})${next === undefined ? '' : `: ${next.text}`}`;
  }
  if (next === undefined) return undefined;
  if (next.at === undefined) return next.text;
  return next.at <= now ? `${next.text} now` : `${next.text} in ${spanOf(next.at - now)}`;
}

/** Describes the outcome of the last change to the set of servers. */
export function lastChangeLine({ last }: QuorumView, now: number): string | undefined {
  if (last === undefined) return undefined;
  const { kind, server, endedAt, isDone, outcome, reason } = last;
  const ago = `${spanOf(now - endedAt)} ago`;
  if (!isDone) return `${server} was not ${kind === 'add' ? 'added' : 'removed'} ${ago}: ${outcome}`;
  return `${server} was ${kind === 'add' ? 'added' : 'removed'} ${ago}: ${reason}`;
}

type Servers = readonly (LinkedServer & { readonly health: string })[];

/** `can lose any one host; single point of failure: zone b, where 12 instances could not be rescheduled (memory)`. */
export function survivesText(survives: Survives, servers: Servers = []): string {
  const { cell, cellCount, worstCells, zone, zoneCount, worstZones, unchecked } = survives;
  if (cellCount === 0) return 'none: no hosts are connected';
  if (cellCount === 1) return 'none: there is only one host';

  // Spare capacity does not help without quorum, because nothing is rescheduled then.
  const essential = cell ? essentialServers(servers) : [];
  // A failed server counts as a host until its lease expires, but is not one that the cluster can still lose.
  const down = servers.filter(({ health }) => health === 'unknown').length;
  const safe = [cell && 'host', zone && 'zone'].filter(Boolean).join(' or ');
  const doubt = unchecked && `unknown: ${unchecked}`;
  const parts =
    essential.length === 0
      ? [safe && (unknownTolerance(servers) ?? doubt ?? `can lose any one ${safe}`)]
      : [
          `cannot lose ${essential.join(' or ')} (needed for quorum)`,
          cellCount > essential.length + down &&
            !doubt &&
            'can tolerate the failure of any other single host',
        ];

  if (!cell) parts.push(failurePointText('host', worstCells));
  if (!zone) parts.push(zoneCount < 2 ? 'only one zone' : failurePointText('zone', worstZones));
  return parts.filter(Boolean).join('; ');
}

/** Undefined unless surviving a server failure depends on connections that could not be checked. */
function unknownTolerance(servers: Servers): string | undefined {
  const voters = servers.filter(({ health }) => health !== 'learner');
  const verified = verifiedConnected(voters.filter(({ health }) => health !== 'unknown'));
  const unchecked = uncheckedText(voters);
  return unchecked === undefined || verified.length > majorityOf(voters.length)
    ? undefined
    : `unknown: ${unchecked}`;
}

const healthyVoters = (servers: Servers): Servers =>
  fullyConnected(servers.filter(({ health }) => health !== 'learner' && health !== 'unknown'));

/** Whether the cluster would keep its quorum if any one server failed. */
export const canLoseServer = (servers: Servers): boolean =>
  healthyVoters(servers).length > majorityOf(servers.filter(({ health }) => health !== 'learner').length);

/** The servers whose failure would break quorum. */
const essentialServers = (servers: Servers): string[] =>
  canLoseServer(servers) ? [] : healthyVoters(servers).map(({ server }) => server);

function failurePointText(kind: string, [worst, ...others]: Survives['worstCells']): string {
  if (worst === undefined) return `some ${kind}s are single points of failure`;
  const more = others.length === 0 ? '' : ` (and ${others.length} more)`;
  const stranded = `${plural(worst.unplaced, 'instance')} could not be rescheduled (${worst.reason})`;
  return `single point of failure: ${kind} ${worst.name}${more}, where ${stranded}`;
}

type Say = (problem: { readonly path: string; readonly reason: string; readonly figure: number }) => {
  readonly what: string;
  readonly remedy: string;
};

/** Searches from the mount point, because the directory itself is rarely what fills the disk. */
const mountOf = (path: string): string => `$(findmnt -nT ${path} -o TARGET)`;

const says: Readonly<Record<HostProblemCode, Say>> = {
  'disk.full': ({ path, figure }) => ({
    what:
      figure === 0
        ? `the disk containing ${path} is full`
        : // Hosts round the figure down to a power of two.
          `less than ${2 * figure} MiB free on the disk containing ${path}`,
    remedy: `find what is using the space: du -xh --max-depth=3 ${mountOf(path)} | sort -h | tail`,
  }),
  'disk.files': ({ path }) => ({
    what: `the disk containing ${path} is out of inodes`,
    remedy: `find the directories with the most files: du -x --inodes --max-depth=3 ${mountOf(path)} | sort -n | tail`,
  }),
  'disk.readonly': ({ path }) => ({
    what: `the disk containing ${path} is read-only`,
    remedy: `find the cause (dmesg | tail), then run: mount -o remount,rw ${mountOf(path)}`,
  }),
  'disk.failing': ({ path, reason }) => ({
    what: `the disk containing ${path} is failing: ${reason}`,
    remedy: 'check the kernel log: dmesg | tail',
  }),
  'disk.slow': ({ path, figure }) => ({
    what: `a small write takes ${figure} s on the disk containing ${path}`,
    remedy: 'check disk activity: iostat -x 5',
  }),
  'log.lost': ({ path, reason }) => ({
    what: `the agent cannot write its log to ${path}: ${reason}`,
    remedy: 'check that the disk has free space and that the log collector is running',
  }),
  'logs.unsaved': ({ path, reason }) => ({
    what: `cannot store container logs in ${path}: ${reason}`,
    remedy: `logs remain in the container engine until it rotates them. Check for a full disk: df -h ${path}`,
  }),
  'backup.after': ({ reason }) => ({
    what: `the agent crashed during a backup and the --after command then failed, so ${reason} may still hold locks taken by --before`,
    remedy: `skep restart ${reason}`,
  }),
  'files.open': ({ figure }) => ({
    what: `the agent is close to its limit of ${figure} open files`,
    remedy: "set LimitNOFILE=1048576 with 'systemctl edit skep', then run: systemctl restart skep",
  }),
  'memory.low': ({ figure }) => ({
    what: `only ${figure} MiB of memory is available`,
    remedy: 'check memory usage: skep top',
  }),
  'network.off': ({ reason }) => ({
    what: `service networking is unavailable on this host: ${reason}`,
    remedy: 'on that host, run: skep doctor',
  }),
  'network.names': ({ reason }) => ({
    what: `a DNS server for service names is not working: ${reason}`,
    remedy: "install dnsmasq (apt-get install dnsmasq-base), or check its logs: journalctl -u 'skep-dns@*'",
  }),
  'network.route-port': ({ reason, figure }) => ({
    what: `cannot serve routes on port ${figure}, because it is in use by ${reason || 'another process'}`,
    remedy:
      reason === outgoingConnection
        ? 'use a route port below 20000, or add this port to the net.ipv4.ip_local_reserved_ports sysctl and close the connection that is using it'
        : 'stop that process, or choose different edge hosts: skep route edge HOST…',
  }),
  'network.proxy': ({ reason }) => ({
    what: `some routes are not working on this host: ${reason}`,
    remedy: 'check the logs on that host: journalctl -u skep -u skep-proxy',
  }),
  'network.restart': ({ reason }) => ({
    what: `${reason} started before service networking was enabled on this host, so it cannot resolve service names and may be unreachable`,
    remedy: `skep restart ${reason}`,
  }),
  'network.docker': () => ({
    what: "Docker's firewall rules were removed, so no new containers are scheduled on this host",
    remedy: 'on that host, run: systemctl restart docker   # stops its containers, unless live-restore is on',
  }),
  'network.address': ({ reason }) => ({
    what: `the configured address ${reason} is not assigned to this host`,
    remedy:
      'restore that address, or update "address" in /etc/skep/agent.yaml and run: systemctl restart skep',
  }),
  'network.firewall-rules': ({ reason }) => ({
    what: `the host's firewall may block new hosts and traffic to new routes: ${reason}`,
    remedy: 'check the firewall on that host: ufw status, or firewall-cmd --state',
  }),
  'network.old-address': ({ reason }) => ({
    what: `the ports of ${reason} are unreachable, because they are bound to this host's previous address`,
    remedy: `skep restart ${reason}`,
  }),
  'network.port': ({ reason, figure }) => ({
    what: `published port ${figure} is unavailable on this host, because ${reason ? `it is in use by ${reason}` : 'Skep cannot listen on it'}`,
    remedy:
      reason === ''
        ? "check the logs: journalctl -u skep -u 'skep-port-*' -n 50"
        : 'stop that process, or publish a different port',
  }),
};

/** @returns the problem and its fix */
export function hostProblemText({ code, path = '', reason = '', figure = 0 }: HostProblem): ReturnType<Say> {
  const say = Object.hasOwn(says, code) ? says[code as HostProblemCode] : undefined;
  if (say !== undefined) return say({ path, reason, figure });
  return { what: [code, path, reason].filter(Boolean).join(' '), remedy: "check the agent's logs" };
}

/** The problem and fix for a host that advertises a loopback address, as after `install.sh --demo`. */
export const loopbackText = (host: string, address: string): ReturnType<Say> => ({
  what: `${host} advertises the address ${address}, so service names, published ports and routes do not work`,
  remedy:
    "advertise the host's IPv4 network address instead. On that host, run: /opt/skep/current/install.sh --advertise-addr ADDRESS",
});

export interface UnhealthyHost {
  readonly host: string;
  readonly troubles: readonly HostProblem[];
}

/** Describes a host's first problem, if any. */
export function firstHostProblem(
  host: string,
  hosts: readonly UnhealthyHost[] = [],
): { readonly what: string; readonly remedy: string } | undefined {
  const first = hosts.find((one) => one.host === host)?.troubles.find((one) => !isOfCell(one));
  return first && hostProblemText(first);
}
