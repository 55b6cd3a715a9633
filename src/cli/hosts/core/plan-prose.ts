/** The plan of `skep host add`, for people. */
import { plural, someOf } from '../../../base/core/text.ts';
import { isEndOfLife } from '../../../model/etcd-version.ts';
import { isIpv6, isPublicIp } from '../../../model/ip.ts';
import { type Column, renderTable } from '../../core/table.ts';
import { type AddPlan, type HostPlan, isNew } from './plan.ts';

export interface PlanFacts {
  /** Undefined: a new one. */
  readonly cluster: string | undefined;
  readonly version: string;
  /** How many hosts the cluster has now. */
  readonly hostCount: number;
  /** The public key of the cluster; undefined: a new one. */
  readonly pinned: string | undefined;
  readonly isKeyKept: boolean;
  readonly allowsReboot: boolean;
  readonly etcds?: readonly { readonly version: string; readonly from: string }[];
}

function columnsOf({ hosts, hasMesh }: AddPlan, version: string): Column<HostPlan>[] {
  const installs = (host: HostPlan): string => {
    if (host.action === 'rejoin') return `Skep ${version}, new certificates`;
    if (host.action === 'reconnect') return 'the address of a server';
    if (!isNew(host))
      return host.action === 'keep' ? 'nothing: it is in the cluster' : 'the rest of its installation';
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
  const outerHint = 'If a host has an outer address, as in a cloud, name it: --address HOST=IP.';
  const total = facts.hostCount + fresh.length;
  const notes = [
    ...hosts.filter(({ action }) => action === 'rejoin').map(rejoinText),
    fresh.length > 0 &&
      'New hosts also get the Debian packages that Skep uses, such as nftables, HAProxy and restic.',
    ...(facts.etcds ?? []).map(({ version, from }) => `The release has etcd ${version}, from ${from}.`),
    (facts.etcds ?? []).some(({ version }) => isEndOfLife(version)) &&
      `Warning: this etcd no longer receives security updates. ${facts.cluster === undefined ? 'To use a newer one, add --etcd FILE.' : 'To upgrade it, see `skep doctor`.'}`,
    fresh.length > 0 && facts.allowsReboot && 'Their settings let `skep host reboot` restart them.',
    keepers.length > 0 &&
      `The key that signs upgrades goes to ${names(keepers)}, where only root can read it.`,
    repinned.length > 0 &&
      `Warning: ${names(repinned)} had pinned another key for upgrades. The cluster's key replaces it.`,
    hasMesh && fresh.length > 0 && 'All traffic between the hosts goes through a WireGuard mesh.',
    !hasMesh &&
      withoutIpv4.length > 0 &&
      `Warning: without the mesh, services and routes need IPv4, so they do not work on ${names(withoutIpv4)}.`,
    behindNat.length > 0 && `Skep found no public address on ${names(behindNat)}. ${outerHint}`,
    hasMesh &&
      inside.length > 0 &&
      `Only hosts of the same network reach the endpoints of ${names(inside)}. ${outerHint}`,
    lacksServers && 'The cluster makes servers of its cells by itself, where they need no relay.',
    hasMesh &&
      facts.cluster === undefined &&
      open.length > 0 &&
      'If the hosts have a private network or a VPN, you can name it with --address and use no mesh. You cannot change that later.',
    !hasMesh &&
      open.length > 0 &&
      `Warning: traffic of services goes unencrypted to the public addresses of ${names(open)}. If they have a private network or a VPN, name it with --address.${facts.cluster === undefined ? ' Otherwise leave out --no-mesh.' : ''}`,
    fresh.length > 0 &&
      total < 3 &&
      `With ${plural(total, 'host')} the cluster has one server, and does not survive its loss.`,
  ];
  return [
    facts.cluster === undefined ? 'A new cluster:' : `Cluster ${facts.cluster}:`,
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
    certificates: ` First Skep revokes the certificates that the cluster lists for ${name}.`,
    servers: ` First Skep removes ${name} from the servers.`,
  };
  return `${name} is locked out, and joins again. Its volumes and containers stay.${revokes ? first[revokes] : ''}`;
}

export function endText(done: readonly { readonly name: string }[]): string {
  const names = done.map(({ name }) => name);
  return `${someOf(names, 5)} ${done.length === 1 ? 'is' : 'are'} in the cluster. Next: skep up, or skep status`;
}
