/**
 * Binds each container to its addresses, so `NET_RAW` cannot spoof them. The engine only names a container's bridge
 * port while starting it, so the kernel creates the binding: each container gets a random MAC address, and the first
 * port to send from it claims it. No other container can know that address in advance.
 */
import { intBetween, type Rng } from '../../base/core/rng.ts';
import type { Elements } from './elements.ts';

/** A bridge port, and the only MAC address that it may use. */
export interface Claim {
  readonly port: string;
  readonly mac: string;
}

/** 0x06 marks a local unicast address. Docker's own begin with 0x02. */
export const secretMac = (rng: Rng): string =>
  [6, ...Array.from({ length: 5 }, () => intBetween(rng, 0, 255))]
    .map((byte) => byte.toString(16).padStart(2, '0'))
    .join(':');

export const bindingElements = (mac: string, address: string, subnet: string): Elements =>
  new Map([
    [`bound-macs ${mac}`, ''],
    [`bound-addresses ${mac} . ${address}`, ''],
    [`bound-subnets ${subnet}`, ''],
  ]);

/** Whether a set name or element key belongs to the bridge table. */
export const isOfBinding = (set: string): boolean => set.startsWith('bound-');

const chains = ['arriving', 'bound', 'stranger', 'passing', 'leaving'];

/**
 * Replaces the rules and flushes the agent-managed sets, but keeps the table, which holds the kernel's claims. The
 * rules apply to all of the host's bridges, because not every kernel can match on a port's bridge.
 */
export const bindingText = `table bridge skep {
  set bound-macs { type ether_addr; }
  set bound-addresses { type ether_addr . ipv4_addr; }
  set bound-subnets { type ipv4_addr; flags interval; }
  set claims { type ifname . ether_addr; flags dynamic; size 65535; }
  set claimed-macs { type ether_addr; flags dynamic; size 65535; }
  set claimed-ports { type ifname; flags dynamic; size 65535; }
  chain arriving { type filter hook prerouting priority -300; }
  chain passing { type filter hook forward priority -300; }
  chain leaving { type filter hook postrouting priority -300; }
  chain bound {}
  chain stranger {}
  chain loaded {}
}
${chains.map((chain) => `flush chain bridge skep ${chain}`).join('\n')}
flush set bridge skep bound-macs
flush set bridge skep bound-addresses
flush set bridge skep bound-subnets
table bridge skep {
  chain arriving {
    iifname . ether saddr @claims goto bound
    iifname @claimed-ports drop
    ether saddr @claimed-macs drop
    ether saddr != @bound-macs goto stranger
    add @claims { iifname . ether saddr } add @claimed-macs { ether saddr } add @claimed-ports { iifname } goto bound
    drop
  }
  chain bound {
    ether type ip ether saddr . ip saddr @bound-addresses accept
    ether type arp ether saddr . arp saddr ip @bound-addresses arp saddr ether . arp saddr ip @bound-addresses accept
    drop # also IPv6 and VLAN frames
  }
  # A port of somebody else's bridge, or a container that has not used its own MAC address yet.
  chain stranger {
    meta protocol ip ip saddr @bound-subnets drop
    meta protocol ip ip daddr @bound-subnets drop
    meta protocol arp arp saddr ip @bound-subnets drop
    meta protocol arp arp daddr ip @bound-subnets drop
    meta protocol { 0x8100, 0x88a8 } @ll,112,16 & 0xfff == 0 drop # a second tag behind VLAN 0 would hide the addresses
  }
  chain passing {
    oifname @claimed-ports iifname != @claimed-ports drop
  }
  chain leaving {
    ether daddr @bound-macs oifname . ether daddr != @claims drop # a bridge floods what it cannot place
  }
}
table inet skep-frames
delete table inet skep-frames
table inet skep-frames {
  chain arriving {
    type filter hook prerouting priority raw
    meta nfproto ipv6 iifname "skep-*" drop
    ether daddr & ff:ff:ff:ff:ff:f0 == 01:80:c2:00:00:00 drop # a bridge hands these to the host past its own rules
  }
  chain loaded {}
}
`;

/** Adds claims, or deletes them. */
export function claimsText(verb: 'add' | 'delete', claims: readonly Claim[]): string {
  if (claims.length === 0) return '';
  const line = (set: string, text: (claim: Claim) => string): string =>
    `${verb} element bridge skep ${set} { ${[...new Set(claims.map(text))].join(', ')} }\n`;
  return [
    line('claims', ({ port, mac }) => `"${port}" . ${mac}`),
    line('claimed-macs', ({ mac }) => mac),
    line('claimed-ports', ({ port }) => `"${port}"`),
  ].join('');
}
