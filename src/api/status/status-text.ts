/**
 * Sentences about the servers, about losses that the cluster survives, and about what hosts lack. `skep status`, `skep
 * doctor` and `skep server ls` use them.
 */

import { plural } from '../../base/core/text.ts';
import { spanOf } from '../../base/core/words.ts';
import {
  type HostProblem,
  type HostProblemCode,
  isOfCell,
  outgoingConnection,
} from '../../model/host-problem.ts';
import { fullyConnected, type LinkedServer, majorityOf } from '../../model/quorum.ts';
import type { QuorumView } from '../auth/server-shapes.ts';
import type { Survives } from './plan-shapes.ts';

/** `h4 replaces h2 in 6 min`. Undefined when nothing changes. */
export function quorumLine({ change, next }: QuorumView, now: number): string | undefined {
  if (change !== undefined) {
    const { kind, server, by, reason, at } = change;
    const what = kind === 'add' ? `${server} is being made a server` : `${server} is being removed`;
    return `${what} (${reason}; ${by}, for ${spanOf(now - at)})${next === undefined ? '' : `: ${next.text}`}`;
  }
  if (next === undefined) return undefined;
  if (next.at === undefined) return next.text;
  return next.at <= now ? `${next.text} now` : `${next.text} in ${spanOf(next.at - now)}`;
}

/** How the last change ended. */
export function lastChangeLine({ last }: QuorumView, now: number): string | undefined {
  if (last === undefined) return undefined;
  const { kind, server, endedAt, isDone, outcome, reason } = last;
  const ago = `${spanOf(now - endedAt)} ago`;
  if (!isDone) return `${server} was not ${kind === 'add' ? 'added' : 'removed'} ${ago}: ${outcome}`;
  return `${server} was ${kind === 'add' ? 'added' : 'removed'} ${ago}: ${reason}`;
}

type Servers = readonly (LinkedServer & { readonly health: string })[];

/** `the loss of any one cell; not of zone b: 12 instances would not fit (memory)`. */
export function survivesText(survives: Survives, servers: Servers = []): string {
  const voters = servers.filter(({ health }) => health !== 'learner');
  const answering = fullyConnected(voters.filter(({ health }) => health !== 'unknown')).map(
    ({ server }) => server,
  );
  // Without a majority nobody replaces what ran on the host.
  const isTight = survives.cellCount > 1 && survives.cell && answering.length <= majorityOf(voters.length);
  return roomText(
    survives,
    isTight && answering.length > 0 ? `any one cell but server ${answering.join(' or ')}` : 'any one cell',
  );
}

function roomText(survives: Survives, anyCell: string): string {
  const { cell, cellCount, worstCells, zone, zoneCount, worstZones } = survives;
  if (cellCount === 0) return 'nothing: no cell is present';
  if (cellCount === 1) return 'not the loss of its only cell';
  const yes = [cell ? anyCell : '', zone ? 'any one zone' : ''].filter((part) => part !== '');
  const no = [
    cell ? '' : lossText('cell', worstCells),
    zone ? '' : zoneCount < 2 ? 'the zone: there is only one' : lossText('zone', worstZones),
  ].filter((part) => part !== '');
  if (no.length === 0) return `the loss of ${yes.join(', or of ')}`;
  if (yes.length === 0) return `not the loss of ${no.join('; nor of ')}`;
  return `the loss of ${yes.join(', or of ')}; not of ${no.join('; nor of ')}`;
}

function lossText(kind: string, losses: Survives['worstCells']): string {
  const [worst] = losses;
  if (worst === undefined) return `some ${kind}s`;
  const more =
    losses.length === 1
      ? ''
      : ` (or ${losses.length === 2 ? `one other ${kind}` : `any of ${losses.length - 1} other ${kind}s`})`;
  const head = `${kind} ${worst.name}${more}`;
  return `${head}: ${plural(worst.unplaced, 'instance')} would not fit (${worst.reason})`;
}

type Say = (problem: { readonly path: string; readonly reason: string; readonly figure: number }) => {
  readonly what: string;
  readonly remedy: string;
};

/** The directory is seldom what fills its disk. */
const mountOf = (path: string): string => `$(findmnt -nT ${path} -o TARGET)`;

const says: Readonly<Record<HostProblemCode, Say>> = {
  'disk.full': ({ path, figure }) => ({
    what: figure === 0 ? `the disk of ${path} is full` : `only ${figure} MiB are free on the disk of ${path}`,
    remedy: `see what fills it: du -xh --max-depth=3 ${mountOf(path)} | sort -h | tail`,
  }),
  'disk.files': ({ path }) => ({
    what: `the disk of ${path} has no room for another file`,
    remedy: `see where so many are: du -x --inodes --max-depth=3 ${mountOf(path)} | sort -n | tail`,
  }),
  'disk.readonly': ({ path }) => ({
    what: `the disk of ${path} is read-only`,
    remedy: `see why (dmesg | tail), then: mount -o remount,rw ${mountOf(path)}`,
  }),
  'disk.failing': ({ path, reason }) => ({
    what: `the disk of ${path} fails: ${reason}`,
    remedy: 'see what the kernel says: dmesg | tail',
  }),
  'disk.slow': ({ path, figure }) => ({
    what: `the disk of ${path} takes ${figure} s for a small write`,
    remedy: 'see what keeps it busy: iostat -x 5',
  }),
  'log.lost': ({ path, reason }) => ({
    what: `the agent cannot write its log to ${path}: ${reason}`,
    remedy: 'see whether its disk is full and its reader runs',
  }),
  'logs.unsaved': ({ path, reason }) => ({
    what: `the cell cannot store the logs of containers in ${path}: ${reason}`,
    remedy: `lines wait in the container engine until that deletes them. See whether the disk is full: df -h ${path}`,
  }),
  'backup.after': ({ reason }) => ({
    what: `the agent died in a backup, and its --after command then failed. So ${reason} may still hold what --before has locked`,
    remedy: `skep restart ${reason}`,
  }),
  'files.open': ({ figure }) => ({
    what: `the agent has nearly all of the ${figure} files open that it may`,
    remedy: 'set LimitNOFILE=1048576: systemctl edit skep, then: systemctl restart skep',
  }),
  'memory.low': ({ figure }) => ({
    what: `only ${figure} MiB of memory are available`,
    remedy: 'see who uses it: skep top',
  }),
  'network.off': ({ reason }) => ({
    what: `services have no names and addresses here: ${reason}`,
    remedy: 'run on the host: skep doctor',
  }),
  'network.names': ({ reason }) => ({
    what: `a name server for services does not work: ${reason}`,
    remedy: "install dnsmasq (apt-get install dnsmasq-base), or see what it says: journalctl -u 'skep-dns@*'",
  }),
  'network.route-port': ({ reason, figure }) => ({
    what: `routes do not answer at port ${figure} here, because it belongs to ${reason || 'another program'}`,
    remedy:
      reason === outgoingConnection
        ? 'give the route a port below 20000, or add this one to the sysctl net.ipv4.ip_local_reserved_ports and end that connection'
        : 'stop that program, or choose other edge hosts: skep route edge HOST…',
  }),
  'network.proxy': ({ reason }) => ({
    what: `not all routes work here: ${reason}`,
    remedy: 'see more on that host: journalctl -u skep -u skep-proxy',
  }),
  'network.restart': ({ reason }) => ({
    what: `${reason} started before this host had service addresses, so it finds no service by name and may not be reached`,
    remedy: `skep restart ${reason}`,
  }),
  'network.docker': () => ({
    what: 'somebody has removed the firewall rules of Docker, so this cell gets no new containers',
    remedy: 'on that host: systemctl restart docker   # stops its containers, unless live-restore is on',
  }),
  'network.address': ({ reason }) => ({
    what: `its settings name the address ${reason}, which this host does not have`,
    remedy:
      'bring that address back, or correct "address" in /etc/skep/agent.yaml and type: systemctl restart skep',
  }),
  'network.firewall-rules': ({ reason }) => ({
    what: `its firewall may keep out new hosts and the clients of new routes: ${reason}`,
    remedy: 'see on that host whether the firewall works: ufw status, or firewall-cmd --state',
  }),
  'network.old-address': ({ reason }) => ({
    what: `the ports of ${reason} do not answer, because they are bound to an earlier address of this host`,
    remedy: `skep restart ${reason}`,
  }),
  'network.port': ({ reason, figure }) => ({
    what: `the published port ${figure} does not answer here, because ${reason ? `it belongs to ${reason}` : 'Skep cannot listen on it'}`,
    remedy:
      reason === ''
        ? "see why: journalctl -u skep -u 'skep-port-*' -n 50"
        : 'stop that program, or publish another port',
  }),
};

/** @returns what is wrong, and what to do */
export function hostProblemText({ code, path = '', reason = '', figure = 0 }: HostProblem): ReturnType<Say> {
  const say = Object.hasOwn(says, code) ? says[code as HostProblemCode] : undefined;
  if (say !== undefined) return say({ path, reason, figure });
  return { what: [code, path, reason].filter(Boolean).join(' '), remedy: 'see what its agent logs' };
}

/** The same for a host that has a loopback address, as after `install.sh --demo`. */
export const loopbackText = (host: string, address: string): ReturnType<Say> => ({
  what: `${host} has the address ${address}, so names of services, published ports and routes do not work`,
  remedy:
    'give it an IPv4 address of its network, there: /opt/skep/current/install.sh --advertise-addr ADDRESS',
});

export interface UnhealthyHost {
  readonly host: string;
  readonly troubles: readonly HostProblem[];
}

/** The first thing that a host lacks. Undefined: it lacks nothing. */
export function lackOf(
  host: string,
  hosts: readonly UnhealthyHost[] = [],
): { readonly what: string; readonly remedy: string } | undefined {
  const first = hosts.find((one) => one.host === host)?.troubles.find((one) => !isOfCell(one));
  return first && hostProblemText(first);
}
