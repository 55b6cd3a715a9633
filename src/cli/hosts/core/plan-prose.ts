/** Formats the plan of `skep host add`. */
import { plural, someOf } from '../../../base/core/text.ts';
import { isEndOfLife } from '../../../model/etcd-version.ts';
import { isIpv6, isPublicIp } from '../../../model/ip.ts';
import { type Column, renderTable } from '../../core/table.ts';
import { type AddPlan, type HostPlan, isNew } from './plan.ts';

export interface PlanFacts {
  /** Undefined for a new cluster. */
  readonly cluster: string | undefined;
  readonly version: string;
  /** How many hosts the cluster has now. */
  readonly hostCount: number;
  /** The cluster's public signing key, or undefined if a new one will be generated. */
  readonly pinned: string | undefined;
  readonly isKeyKept: boolean;
  readonly allowsReboot: boolean;
  readonly etcds?: readonly { readonly version: string; readonly from: string }[];
}

function columnsOf({ hosts, hasMesh }: AddPlan, version: string): Column<HostPlan>[] {
  const installs = (host: HostPlan): string => {
    if (host.action === 'rejoin') return `Skep ${version}, new certificates`;
    if (host.action === 'reconnect') return 'updated server address';
    if (!isNew(host))
      return host.action === 'keep' ? 'nothing (already in the cluster)' : 'remaining installation steps';
    return `Skep ${version}${host.facts.hasEngine ? '' : ', Docker'}`;
  };
  return [
    { title: 'HOST', cell: (host) => host.destination },
    { title: 'NAME', cell: (host) => host.name },
    { title: 'ROLE', cell: (host) => (host.role === 'both' ? 'server and cell' : 'cell') },
    {
      title: hasMesh ? 'ENDPOINT' : 'ADDRESS',
      cell: (host) => (hasMesh && !isNew(host) ? '-' : (host.address ?? 'behind NAT')),
    },
    ...(hosts.some((host) => isNew(host) && host.outer !== undefined) ? [otherAddress(hasMesh)] : []),
    { title: 'INSTALLS', cell: installs },
  ];
}

export function planLines(plan: AddPlan, facts: PlanFacts): string[] {
  const { hosts, hasMesh, lacksServers } = plan;
  const fresh = hosts.filter(isNew);
  const names = (some: readonly HostPlan[]): string =>
    someOf(
      some.map(({ name }) => name),
      5,
    );
  const keepers = facts.isKeyKept
    ? hosts.filter((host) => host.keepsKey && (isNew(host) || !host.facts.hasKey))
    : [];
  const repinned = fresh.filter(({ facts: { pinned } }) => pinned !== '' && pinned !== facts.pinned);
  const open = fresh.filter(({ address = '' }) => isPublicIp(address));
  const behindNat = fresh.filter(({ address }) => address === undefined);
  const inside = fresh.filter(
    ({ address = '', outer }) => ![outer, ''].includes(address) && !isPublicIp(address),
  );
  const withoutIpv4 = fresh.filter(({ address = '' }) => isIpv6(address));
  const outerHint = 'If a host has a public IP, as most cloud VMs do, specify it with --address HOST=IP.';
  const total = facts.hostCount + fresh.length;
  const notes = [
    ...hosts.filter(({ action }) => action === 'rejoin').map(rejoinText),
    fresh.length > 0 &&
      'Required Debian packages, such as nftables, HAProxy and restic, will also be installed on new hosts.',
    ...(facts.etcds ?? []).map(({ version, from }) => `The release includes etcd ${version} from ${from}.`),
    (facts.etcds ?? []).some(({ version }) => isEndOfLife(version)) &&
      `Warning: this etcd version no longer receives security updates. ${facts.cluster === undefined ? 'To use a newer etcd version, add --etcd FILE.' : "For instructions on upgrading etcd, run 'skep doctor'."}`,
    fresh.length > 0 && facts.allowsReboot && "New hosts will allow reboots with 'skep host reboot'.",
    keepers.length > 0 &&
      `The upgrade signing key will be stored on ${names(keepers)}, readable only by root.`,
    repinned.length > 0 &&
      `Warning: a different upgrade signing key is pinned on ${names(repinned)}. It will be replaced with the cluster's key.`,
    hasMesh && fresh.length > 0 && 'All traffic between the hosts goes through a WireGuard mesh.',
    !hasMesh &&
      withoutIpv4.length > 0 &&
      `Warning: without the mesh, service networking and routes require IPv4 and will not work on ${names(withoutIpv4)}.`,
    behindNat.length > 0 && `No public IP found on ${names(behindNat)}. ${outerHint}`,
    hasMesh &&
      inside.length > 0 &&
      `The WireGuard endpoints of ${names(inside)} are only reachable from the same network. ${outerHint}`,
    lacksServers && 'Hosts that can be reached directly will be promoted to servers automatically.',
    hasMesh &&
      facts.cluster === undefined &&
      open.length > 0 &&
      'If the hosts share a private network or VPN, you can select it with --address instead of using a WireGuard mesh. The mesh cannot be enabled or disabled later.',
    !hasMesh &&
      open.length > 0 &&
      `Warning: service traffic will be sent unencrypted to the public IPs of ${names(open)}. If the hosts share a private network or VPN, select it with --address.${facts.cluster === undefined ? ' Otherwise, remove --no-mesh.' : ''}`,
    fresh.length > 0 &&
      total < 3 &&
      `With ${plural(total, 'host')}, the cluster has only one server, which is a single point of failure.`,
  ];
  return [
    facts.cluster === undefined ? 'New cluster:' : `Cluster ${facts.cluster}:`,
    ...renderTable(columnsOf(plan, facts.version), hosts, { headers: true, wide: false }).map(
      (line) => `  ${line}`,
    ),
    ...notes.filter((note) => note !== false),
  ];
}

/** Behind 1:1 NAT a host has two addresses. */
const otherAddress = (hasMesh: boolean): Column<HostPlan> =>
  hasMesh
    ? { title: 'INNER ADDRESS', cell: ({ outer, facts }) => (outer && facts.addresses[0]) ?? '' }
    : { title: 'OUTER ADDRESS', cell: ({ outer }) => outer ?? '' };

function rejoinText({ name, revokes }: HostPlan): string {
  const first = {
    certificates: ` The existing certificates for ${name} will be revoked first.`,
    servers: ` ${name} will be removed as a server first.`,
  };
  return `${name} can no longer authenticate to the cluster and will be re-added. Its volumes and containers are preserved.${revokes ? first[revokes] : ''}`;
}

export function endText(done: readonly { readonly name: string }[]): string {
  const names = done.map(({ name }) => name);
  return `${someOf(names, 5)} ${done.length === 1 ? 'is' : 'are'} in the cluster. Next, run 'skep up' or 'skep status'`;
}
