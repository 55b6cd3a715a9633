/** Ethernet frames with any addresses, as a program with NET_RAW can send them. Node has no raw sockets, but Perl has. */

export interface Station {
  readonly mac: string;
  readonly ip: string;
}

export const everybody = 'ff:ff:ff:ff:ff:ff';
/** The UDP port of the datagrams below. */
const framePort = 7000;

const hex = (value: number, bytes: number): string => value.toString(16).padStart(2 * bytes, '0');
const macHex = (mac: string): string => mac.replaceAll(':', '');
const ipHex = (ip: string): string => Buffer.from(ip.split('.').map(Number)).toString('hex');
/** Each frame ends with its name. */
const nameHex = (name: string): string => Buffer.from(`<<${name}>>`).toString('hex');

const udp = (name: string): string =>
  `${hex(framePort, 2).repeat(2)}${hex(8 + nameHex(name).length / 2, 2)}0000${nameHex(name)}`;

/** @param tags VLAN ids, the outer one first */
export function datagram(name: string, from: Station, to: Station, tags: readonly number[] = []): string {
  const header = (sum: number): string =>
    `4500${hex(20 + udp(name).length / 2, 2)}000000004011${hex(sum, 2)}${ipHex(from.ip)}${ipHex(to.ip)}`;
  const total = (header(0).match(/.{4}/g) ?? []).reduce((sum, word) => sum + Number.parseInt(word, 16), 0);
  const vlans = tags.map((id) => `8100${hex(id, 2)}`).join('');
  return `${macHex(to.mac)}${macHex(from.mac)}${vlans}0800${header(0xffff - (total % 0xffff))}${udp(name)}`;
}

/** An ARP request for `wanted`, broadcast from `mac`, that announces `claimed` as the sender. */
export const arp = (name: string, mac: string, claimed: Station, wanted: string): string =>
  `${macHex(everybody)}${macHex(mac)}08060001080006040001${macHex(claimed.mac)}${ipHex(claimed.ip)}${hex(0, 6)}${ipHex(wanted)}${nameHex(name)}`;

/** Builds an IPv6 frame from fe80::99 to the all-nodes multicast address. */
export const ipv6 = (name: string, mac: string): string =>
  `333300000001${macHex(mac)}86dd60000000${hex(udp(name).length / 2, 2)}11fffe80${hex(0x99, 14)}ff02${hex(1, 14)}${udp(name)}`;

const rawSocket = `socket(S, 17, 3, 0x300) or die $!;
  $request = pack("a16 x24", "eth0"); ioctl(S, 0x8933, $request) or die $!;
  bind(S, pack("S n i x12", 17, 3, unpack("x16 i", $request))) or die $!;`;

/** A command that sends the frames from eth0. It stays on one processor, so that they arrive in this order. */
export const sendFrames = (frames: readonly string[]): string =>
  `taskset -c $(awk '/^Cpus_allowed_list/ { print $2 + 0 }' /proc/self/status) perl -e '${rawSocket} send(S, pack("H*", $_), 0) or die $! for @ARGV' ${frames.join(' ')}`;

const printNames = `$| = 1; print "ready\\n"; while (defined recv(S, $_, 2000, 0)) { print "$1\\n" if /<<(.*)>>/ }`;

/** Perl programs that print frame names: either every frame on eth0, or only those delivered to a UDP socket. */
export const frameListeners = {
  frames: `${rawSocket} ${printNames}`,
  datagrams: `socket(S, 2, 2, 0); bind(S, pack("S n x12", 2, ${framePort})) or die $!; ${printNames}`,
};
