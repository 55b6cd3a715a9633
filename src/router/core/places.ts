/**
 * Allocates networks and addresses for containers. Each application has its own network on each host, so the interface
 * identifies the caller. Freed addresses are reused as late as possible.
 */
import {
  type Ipv4Range,
  ipv4Halves,
  ipv4Overlaps,
  ipv4Range,
  ipv4RangeText,
  ipv4Size,
  ipv4Text,
} from '../../model/ipv4-range.ts';

/** An application network created by Skep. */
export interface AppNetwork {
  readonly name: string;
  /** The application, or one of its compartments, such as `shop/backend+frontend/`. */
  readonly application: string;
  /** The subnet, such as 198.19.128.0/24. Its first address is the gateway. */
  readonly subnet: string;
  /** The interface on the host: `skep-1`. */
  readonly bridge: string;
}

/** A network that Skep did not create. */
export interface OtherNetwork {
  readonly name: string;
  /** IPv4 only. */
  readonly subnets: readonly string[];
  readonly bridge?: string | undefined;
}

interface Guest {
  readonly address: string;
  /** Undefined if the container is not bound to its addresses. */
  readonly mac?: string | undefined;
  /** When the address was allocated. Cleared once the cell reports the container. */
  readonly newSince?: number | undefined;
}

/** A network and its address allocations. */
export interface Room {
  readonly network: AppNetwork;
  /** The containers on this network, keyed by instance guid. */
  readonly guests: ReadonlyMap<string, Guest>;
  /** Free addresses. The one that has been free for the longest time is first. */
  readonly free: readonly string[];
  /** Undefined while the network has containers. */
  readonly emptySince: number | undefined;
}

/** A container on one of the networks. */
export interface Resident {
  readonly instanceGuid: string;
  readonly network: string;
  readonly address: string;
  readonly mac?: string | undefined;
}

/** The network, gateway and broadcast addresses. */
const reserved = 3;
const smallestBits = 29;
/** Caps subnets at /24, so that a host with thousands of containers still has subnets for many applications. */
const largestBits = 24;
/** The cell reports containers promptly, so one still unreported after this time was never created. */
const unheardMs = 180_000;
/** Empty networks are kept this long, in case they are needed again. */
const idleMs = 3_600_000;

/**
 * Initializes the allocations of a new or discovered network.
 * @param residents its containers, newest last
 */
export function openRoom(network: AppNetwork, residents: readonly Resident[], now: number): Room {
  const { first, bits } = ipv4Range(network.subnet);
  const count = Math.max(0, ipv4Size({ first, bits }) - reserved);
  const all = Array.from({ length: count }, (_, at) => ipv4Text(first + 2 + at));
  const last = residents.findLast((one) => one.network === network.name)?.address;
  const next = last === undefined ? 0 : all.indexOf(last) + 1;
  const free = [...all.slice(next), ...all.slice(0, next)];
  return settle({ network, guests: new Map(), free, emptySince: now }, residents, now);
}

/** Reconciles allocations with the cell's containers. Returns the same object if nothing changed. */
export function settle(room: Room, residents: readonly Resident[], now: number): Room {
  const here = residents.filter(({ network }) => network === room.network.name);
  const guests = new Map<string, Guest>();
  for (const [guid, guest] of room.guests)
    if (guest.newSince !== undefined && now - guest.newSince < unheardMs) guests.set(guid, guest);
  for (const { instanceGuid, address, mac } of here) guests.set(instanceGuid, { address, mac });
  return sameGuests(room.guests, guests) ? room : withGuests(room, guests, now);
}

/**
 * Allocates the next address to a container, replacing any earlier one, which must have failed. Returns undefined if
 * none is free, or if the network would mix bound and unbound containers.
 * @param mac the MAC address to bind, or undefined if this host cannot bind
 */
export function enter(
  room: Room,
  instanceGuid: string,
  now: number,
  {
    mac,
    needsBinding,
  }: { readonly mac?: string | undefined; readonly needsBinding?: boolean | undefined } = {},
): Room | undefined {
  const [address] = room.free;
  const [other] = room.guests.values();
  const isBound = (other ?? { mac }).mac !== undefined;
  const fits = mac === undefined ? !isBound : isBound || needsBinding !== true;
  if (address === undefined || !fits) return undefined;
  const guest = { address, mac: isBound ? mac : undefined, newSince: now };
  return withGuests(room, new Map(room.guests).set(instanceGuid, guest), now);
}

function withGuests(room: Room, guests: Room['guests'], now: number): Room {
  const taken = new Set([...guests.values()].map(({ address }) => address));
  const freed = [...room.guests.values()].map(({ address }) => address);
  const free = [...new Set([...room.free, ...freed])].filter((address) => !taken.has(address));
  return { ...room, guests, free, emptySince: guests.size > 0 ? undefined : (room.emptySince ?? now) };
}

function sameGuests(a: Room['guests'], b: Room['guests']): boolean {
  if (a.size !== b.size) return false;
  return [...a].every(([guid, { address, newSince }]) => {
    const other = b.get(guid);
    return other?.address === address && other.newSince === newSince;
  });
}

/** Whether the network has been empty long enough to be removed. */
export const isIdle = ({ emptySince }: Room, now: number): boolean =>
  emptySince !== undefined && now - emptySince >= idleMs;

/** Whether the network is in this range. A cluster's range can change while it has no services. */
export const isInRange = ({ network }: Room, range: string): boolean =>
  ipv4Overlaps(containerRange(range), ipv4Range(network.subnet));

const containerRange = (range: string): Ipv4Range => ipv4Halves(ipv4Range(range))[1];

/**
 * Plans a network for an application. If it has more containers than fit into one, it gets several. Undefined when no
 * subnet is free.
 *
 * @param containers how many this host may run
 */
export function planNetwork(
  application: string,
  range: string,
  containers: number,
  present: readonly OtherNetwork[],
): AppNetwork | undefined {
  const subnet = freeSubnet(containerRange(range), containers, present);
  if (subnet === undefined) return undefined;
  // Names are ambiguous, since an application can be called `shop-2`. Only a network's label identifies its owner.
  const names = new Set(present.map(({ name }) => name));
  const bridges = new Set(present.map(({ bridge }) => bridge));
  const name = `skep-${application.split(/[/+]/).filter(Boolean).join('.')}`;
  return {
    name: firstFree((n) => (n === 1 ? name : `${name}-${n}`), names),
    application,
    subnet: ipv4RangeText(subnet),
    bridge: firstFree((n) => `skep-${n}`, bridges),
  };
}

function freeSubnet(
  half: Ipv4Range,
  containers: number,
  present: readonly OtherNetwork[],
): Ipv4Range | undefined {
  const wanted = 32 - Math.ceil(Math.log2(containers + reserved));
  const bits = Math.max(half.bits, largestBits, Math.min(wanted, smallestBits));
  const size = 2 ** (32 - bits);
  const taken = present.flatMap(({ subnets }) => subnets.map(ipv4Range));
  for (let first = half.first; first < half.first + ipv4Size(half); first += size) {
    const subnet = { first, bits };
    if (!taken.some((other) => ipv4Overlaps(subnet, other))) return subnet;
  }
  return undefined;
}

function firstFree(nameOf: (n: number) => string, taken: ReadonlySet<string | undefined>): string {
  for (let n = 1; ; n++) if (!taken.has(nameOf(n))) return nameOf(n);
}
