/**
 * Decides which hosts may hold a floating IP, and reports its problems. keepalived elects the holder without the
 * servers. They only coordinate planned moves: the other hosts prepare to relay, then the holder releases the address.
 */

import type { AddressView } from '../../../api/routes/address-routes.ts';
import { ipv4Number, ipv4Overlaps, ipv4Range } from '../../../model/ipv4-range.ts';
import type { AddressDuty, AddressReport, PublicAddress } from '../../../model/public-address.ts';

/** An edge host, or any other host that still reports an address. */
export interface AddressHost {
  readonly host: string;
  readonly isEdge: boolean;
  readonly isDrained: boolean;
  /** Undefined if the host's agent is offline. */
  readonly reports: readonly AddressReport[] | undefined;
}

type HostWithReport = AddressHost & Partial<AddressReport>;

const standings = (hosts: readonly AddressHost[], address: string): HostWithReport[] =>
  hosts.map((host) => ({ ...host, ...host.reports?.find((report) => report.address === address) }));

const stays = ({ isEdge, isDrained }: AddressHost): boolean => isEdge && !isDrained;

/**
 * Returns undefined if the host has no role for this address.
 * @param hosts must be in the same order on every server
 */
export function dutyOf(
  { address, interface: name, routerId }: PublicAddress,
  hosts: readonly AddressHost[],
  host: string,
): AddressDuty | undefined {
  const all = standings(hosts, address);
  const own = all.find((one) => one.host === host);
  if (own === undefined || !(own.isEdge || own.holds || own.isFinishing)) return undefined;
  const duty = { address, interface: name, routerId };
  // Widely spaced priorities stop two hosts from claiming the address simultaneously.
  const priority = Math.max(1, 250 - all.indexOf(own) * Math.floor(Math.min(40, 240 / all.length)));
  if (stays(own)) {
    const leaver = all.find((one) => one.holds && !stays(one)) ?? all.find((one) => one.isFinishing);
    return { ...duty, priority, relayTo: leaver === own ? undefined : leaver?.via };
  }
  const heirs = all.filter((one) => stays(one) && one.isReady);
  const isNeeded = own.holds
    ? heirs.length === 0 || heirs.some(({ relayTo }) => relayTo !== own.via)
    : heirs.length === 0 && own.isEdge;
  const keepsRoutes = !own.isEdge && (own.holds || !all.some(({ holds }) => holds));
  return { ...duty, ...(isNeeded && { priority }), ...(keepsRoutes && { keepsRoutes }) };
}

export function addressView(record: PublicAddress, hosts: readonly AddressHost[]): AddressView {
  const all = standings(hosts, record.address);
  const failing = all.filter(({ problem }) => problem !== undefined);
  const reasons = [...Map.groupBy(failing, ({ problem }) => problem)].map(
    ([problem, those]) => `floating IP ${record.address} has a problem on ${namesOf(those)}: ${problem}`,
  );
  return {
    ...record,
    holders: all.filter(({ holds }) => holds).map((one) => ({ host: one.host, interface: one.interface })),
    standby: all.filter(({ holds, isReady }) => isReady && !holds).map(({ host }) => host),
    away: all.filter(({ reports }) => reports === undefined).map(({ host }) => host),
    problems: [...holderProblems(record.address, all), ...reasons],
  };
}

const namesOf = (hosts: readonly AddressHost[]): string => hosts.map(({ host }) => host).join(', ');

function holderProblems(address: string, all: readonly HostWithReport[]): string[] {
  const holders = all.filter(({ holds }) => holds);
  const [holder] = holders;
  if (holder === undefined) {
    const away = all.filter(({ reports }) => reports === undefined);
    if (away.length === 0)
      return [`floating IP ${address} is not assigned to any host, so clients cannot connect to it`];
    return [
      `no host reports holding floating IP ${address}. It may be on ${namesOf(away)}, where the agent is not responding`,
    ];
  }
  if (holders.length > 1) {
    return [
      `floating IP ${address} is active on ${holders.length} hosts (${namesOf(holders)}) because they cannot reach each other. They must share a network, and firewalls must allow VRRP (IP protocol 112)`,
    ];
  }
  if (stays(holder) || all.some((one) => stays(one) && one.isReady)) return [];
  const what = holder.isEdge ? 'is drained' : 'is not an edge host';
  return [
    `${holder.host} ${what} but still holds floating IP ${address}, because no other edge host can take over`,
  ];
}

const reserved = {
  '0.0.0.0/8': 'is reserved',
  '127.0.0.0/8': 'is a loopback address',
  '169.254.0.0/16': 'is a link-local address',
  '224.0.0.0/4': 'is a multicast address',
  '240.0.0.0/4': 'is reserved',
};

/**
 * Returns the reason an address can never be a floating IP, if any.
 * @param owners host names by address
 */
export function addressRefusal(
  address: string,
  serviceRange: string,
  owners: ReadonlyMap<string, string>,
): string | undefined {
  if (owners.has(address)) return `${address} is the address of host ${owners.get(address)}`;
  const ranges = { ...reserved, [serviceRange]: `is in the service IP range ${serviceRange}` };
  const found = Object.entries(ranges).find(([range]) => ipv4Overlaps(ipv4Range(range), ipv4Range(address)));
  return found && `${address} ${found[1]}`;
}

/** Prefers the address's last octet, so that two clusters on one network pick different IDs. */
export function freeRouterId(address: string, others: readonly PublicAddress[]): number {
  const taken = new Set(others.map(({ routerId }) => routerId));
  let id = ipv4Number(address) % 256 || 255;
  while (taken.has(id)) id = (id % 255) + 1;
  return id;
}
