/**
 * Generates the nftables rules, all in one table. `network.sh` adds the routes and addresses. See
 * docs/internals/architecture.md for the design.
 */

import { appendTo } from '../../base/core/collections.ts';
import { ipv4Halves, ipv4Range, ipv4RangeText } from '../../model/ipv4-range.ts';
import { meshInterface } from '../../model/mesh.ts';
import { alivePort, namePort, triedPorts } from '../../model/reserved-ports.ts';
import { isOfBinding } from './binding.ts';
import type { Difference } from './elements.ts';
import { nameServers } from './names.ts';

/** Marks connections that these rules have translated or allowed. Also defined in packaging/network.sh. */
const ours = '0x1000';

/** Marks connections that another host has forwarded for a client outside the cluster. */
const external = '0x2000';

/**
 * The source address of those connections. It is from the retired 6to4 relay range, because some allowlists treat the
 * documentation ranges as private.
 */
export const externalClient = '192.88.99.254';

/** The source port tells the instance's host who is connecting. Unlike a packet mark, it survives any network. */
const sourcePorts = { external: '1024-32767', cluster: '32768-65535' } as const;

/** Nothing listens on these host ports. The rules forward them to containers, for cluster hosts only. */
export const exposedPorts = { from: 30_000, to: 32_767 } as const;

/** How long the rules remember a packet from another host to one of `notedPorts`. Used by the doctor. */
export const triesKeptMs = 30_000;
const notedPorts = [{ port: alivePort, protocol: 'tcp' }, ...triedPorts]
  .map(({ port, protocol }) => `${protocol} . ${port}`)
  .join(', ');

/** Cloud metadata addresses, which can expose credentials: most providers, then Alibaba, Azure and Oracle. */
const metadata = ['169.254.0.0/16', '100.100.100.200', '168.63.129.16', '192.0.0.192'];

/** Redirects DNS to the name servers' own port, so they do not conflict with whatever uses the host's port 53. */
export function nameElements(range: string): ReadonlyMap<string, string> {
  const all = new Map<string, string>();
  for (const address of nameServers(range)) {
    for (const protocol of ['tcp', 'udp']) {
      all.set(`services ${address} . ${protocol} . 53`, `goto ${protocol}-1`);
      all.set(`${protocol}-endpoints ${address} . 53 . 0`, `${address} . ${namePort}`);
    }
  }
  return all;
}

/**
 * Replaces the whole ruleset in one transaction, without disrupting connections.
 * @param pickers see `changeSteps`
 */
export function* fullSteps(
  range: string,
  elements: Iterable<Difference>,
  pickers: ReadonlySet<string>,
  hasMesh: boolean,
): Generator<void, string> {
  const known = new Set(pickers);
  const text = yield* changeSteps(elements, known);
  return `table ip skep\ndelete table ip skep\n${tableText(range, hasMesh)}${[...pickers].map(pickerText).join('')}${text}`;
}

const meshRules = (range: string): string => `
    iifname "${meshInterface}" ip daddr != ${range} fib daddr type != local accept # a relay must not answer for a dead host
    iifname != "${meshInterface}" ip saddr @cells fib saddr oifname "${meshInterface}" drop # forged: it has not come through the tunnel`;

const sourceNat = (range: string): string => `  chain answers-come-back-here {
    type nat hook postrouting priority srcnat - 10
    ct mark & ${external} == ${external} snat to ${externalClient}
    ip saddr != ${range} oifname "skep-*" accept # a server sees its client, or the host that passed it on
    ct mark & ${ours} == ${ours} oifname != "lo" ip daddr @cells goto to-host
    ct mark & ${ours} == ${ours} ip saddr != ${range} fib saddr type != local ip saddr != @cells accept # to the engine's default network
    ct mark & ${ours} == ${ours} oifname != "lo" masquerade
    ip saddr ${range} oifname != { "lo", "skep-*" } masquerade # a flush takes the engine's own rule for good
  }
  chain to-host {
    ip saddr != ${range} ip saddr != @cells fib saddr type != local meta l4proto { tcp, udp } masquerade to :${sourcePorts.external}
    meta l4proto { tcp, udp } masquerade to :${sourcePorts.cluster}
  }
  chain to-host-network {
    type nat hook input priority 90
    ct mark & ${external} == ${external} snat to ${externalClient}
  }`;

function tableText(range: string, hasMesh: boolean): string {
  const names = `{ ${nameServers(range).join(', ')} }`;
  const services = ipv4RangeText(ipv4Halves(ipv4Range(range))[0]);
  return `table ip skep {
${sets}
  # Before any translation: addresses and ports are still those that the sender asked for.
  chain closed {
    type filter hook prerouting priority mangle
    meta mark set meta mark or ${ours} # without it, the routes of network.sh lead nowhere
    iifname "lo" accept
    iifname "skep-*" iifname . ip saddr != @own-networks drop # a forged source
    ct direction reply accept
    iifname "skep-*" goto from-container
    ip saddr ${range} drop # a server would take it for a container${hasMesh ? meshRules(range) : ''}
    meta l4proto . th dport { ${notedPorts} } ip saddr @cells update @tries { ip saddr . meta l4proto . th dport }
    ip saddr @cells tcp dport ${alivePort} reject with tcp reset
    ip daddr ${range} goto refuse
    meta l4proto . th dport @inside-only fib daddr type local goto refuse
    jump host-ports
  }
  chain from-container {
    ip daddr ${names} meta l4proto { tcp, udp } th dport 53 accept
    ip daddr ${range} goto to-cluster
    ip daddr { ${metadata.join(', ')} } goto refuse
    jump host-ports
    iifname . ip saddr vmap @sources
    goto refuse # nobody knows this container
  }
  chain to-cluster {
    iifname . ip daddr @may-reach accept
    iifname . ip saddr . ip daddr @may-also-reach accept
    iifname . ip daddr @own-networks accept
    goto refuse
  }
  chain host-ports {
    ip daddr @cells ip saddr != @cells meta l4proto { tcp, udp } th dport ${exposedPorts.from}-${exposedPorts.to} jump exposed-ports
    meta l4proto . th dport @guarded fib daddr type local jump guarded-ports
  }
  chain exposed-ports {
    fib daddr type local meta l4proto . th dport != @exposed return # a program of this host
    goto refuse
  }
  chain guarded-ports {
    tcp dport . ip saddr @tcp-guests return
    udp dport . ip saddr @udp-guests return
    goto refuse
  }
  chain loaded {} # for those who ask whether the rules are there
  # The kernel sends few ICMP messages a second, and a TCP client on this host may miss one. A reset always arrives.
  chain refuse {
    meta l4proto tcp reject with tcp reset
    reject with icmp admin-prohibited
  }
  chain dispatch {
    ip daddr . meta l4proto . th dport vmap @services
    ip daddr != 127.0.0.0/8 fib daddr type local meta l4proto . th dport vmap @host-services
  }
  chain arriving {
    type nat hook prerouting priority dstnat - 10
    ip daddr ${names} meta l4proto { tcp, udp } th dport 53 ct mark set ct mark or ${ours} dnat ip to ip daddr : iifname . ip saddr map @name-ports
    ip saddr @cells meta l4proto . th dport @behind-published th sport ${sourcePorts.external} fib daddr type local ct mark set ct mark or ${external}
    jump dispatch
  }
  chain from-host {
    type nat hook output priority -110
    jump dispatch
  }
${sourceNat(range)}
  chain nobody-serves {
    meta l4proto tcp reject with tcp reset
    reject
  }
  chain forwarded {
    type filter hook forward priority filter - 10
    ip daddr ${services} goto nobody-serves
    tcp flags & syn == syn jump fit-segments
  }
  # Containers have an MTU of 1500. Where the host has less, larger packets from outside may vanish without a word.
  chain fit-segments {
    iifname != "skep-*" oifname != "skep-*" ct mark & ${ours} == 0 return
    tcp flags & syn == syn tcp option maxseg size set rt mtu
  }
  chain own {
    type filter hook output priority filter - 10
    ip daddr ${names} accept
    ip daddr ${services} goto nobody-serves
  }
}
`;
}

const sets = `  set cells { type ipv4_addr; }
  set tries { type ipv4_addr . inet_proto . inet_service; flags dynamic, timeout; timeout ${triesKeptMs / 1_000}s; }
  set own-networks { type ifname . ipv4_addr; flags interval; }
  set may-reach { type ifname . ipv4_addr; }
  set may-also-reach { type ifname . ipv4_addr . ipv4_addr; }
  map sources { type ifname . ipv4_addr : verdict; }
  map name-ports { type ifname . ipv4_addr : inet_service; }
  set exposed { type inet_proto . inet_service; }
  set published { type inet_proto . inet_service; }
  set behind-published { type inet_proto . inet_service; }
  set inside-only { type inet_proto . inet_service; }
  set guarded { type inet_proto . inet_service; }
  set tcp-guests { type inet_service . ipv4_addr; flags interval; }
  set udp-guests { type inet_service . ipv4_addr; flags interval; }
  map services { type ipv4_addr . inet_proto . inet_service : verdict; }
  map tcp-endpoints { typeof ip daddr . tcp dport . numgen random mod 65536 : ip daddr . tcp dport; }
  map udp-endpoints { typeof ip daddr . udp dport . numgen random mod 65536 : ip daddr . udp dport; }
  map host-services { type inet_proto . inet_service : verdict; }
  map tcp-host-endpoints { typeof tcp dport . numgen random mod 65536 : ip daddr . tcp dport; }
  map udp-host-endpoints { typeof udp dport . numgen random mod 65536 : ip daddr . udp dport; }`;

const elementsPerStep = 4_000;

/**
 * Renders the differences as one transaction, or an empty string if there are none.
 * @param pickers the loaded chains such as `tcp-3`, updated with any new ones. They are never removed, because adding
 * one makes the kernel revalidate all rules.
 */
export function* changeSteps(
  differences: Iterable<Difference>,
  pickers: Set<string>,
): Generator<void, string> {
  const removed = new Map<string, string[]>();
  const added = new Map<string, string[]>();
  const oldChains: string[] = [];
  const chains: string[] = [];
  const newPickers: string[] = [];
  let count = 0;
  for (const [key, { before, after }] of differences) {
    if (++count % elementsPerStep === 0) yield;
    const space = key.indexOf(' ');
    const [set, element] = [key.slice(0, space), key.slice(space + 1)];
    if (set === 'chain') {
      if (after === undefined)
        oldChains.push(`flush chain ip skep ${element}\ndelete chain ip skep ${element}\n`);
      else chains.push(chainText(element, after.split('\n')));
      continue;
    }
    if (before !== undefined) appendTo(removed, set, element);
    if (after === undefined) continue;
    appendTo(added, set, after === '' ? element : `${element} : ${after}`);
    const picker = after.slice(5);
    if (!(picker.startsWith('tcp-') || picker.startsWith('udp-')) || pickers.has(picker)) continue;
    pickers.add(picker);
    newPickers.push(pickerText(picker));
  }
  const parts = [elementText('delete', removed), oldChains, newPickers, chains, elementText('add', added)];
  return parts.flat().join('');
}

const elementText = (verb: string, lists: ReadonlyMap<string, readonly string[]>): string[] =>
  [...lists].map(
    ([set, list]) =>
      `${verb} element ${isOfBinding(set) ? 'bridge' : 'ip'} skep ${set} { ${list.join(', ')} }\n`,
  );

/** Rewrites the whole chain, so it is idempotent. */
const chainText = (name: string, rules: readonly string[]): string =>
  [
    `add chain ip skep ${name}`,
    `flush chain ip skep ${name}`,
    ...rules.map((rule) => `add rule ip skep ${name} ${rule}`),
  ]
    .map((line) => `${line}\n`)
    .join('');

/**
 * `tcp-3` sends a connection to one of three instances at random, and is shared by all services with three. The second
 * rule catches connections that arrive just as the third instance is removed.
 */
function pickerText(name: string): string {
  const [protocol = '', ...rest] = name.split('-');
  const count = Number(rest.at(-1));
  const isHost = rest.length > 1;
  const pick = (of: number): string =>
    `ct mark set ct mark or ${ours} dnat ip to ${isHost ? '' : 'ip daddr . '}${protocol} dport . numgen random mod ${of} map @${protocol}${isHost ? '-host' : ''}-endpoints`;
  return chainText(name, count === 1 ? [pick(1)] : [pick(count), pick(1)]);
}
