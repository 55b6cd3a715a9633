/** Selects the interface for a public address, and generates its keepalived config and nftables rules. */

import { z } from 'zod';
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { ipv4Number, ipv4Overlaps, ipv4Range, ipv4RangeText, ipv4Size } from '../../../model/ipv4-range.ts';
import type { AddressDuty, WantedAddress } from '../../../model/public-address.ts';
import { edgePortsOf } from '../../../model/route.ts';

export interface HostNetwork {
  /** This host's cluster address. */
  readonly own: string;
  readonly addresses: readonly { readonly name: string; readonly local: string; readonly bits: number }[];
  readonly defaultRoutes: readonly { readonly dev?: string; readonly gateway?: string }[];
}

export interface Link {
  readonly interface: string;
  /** The host's own address on that interface. */
  readonly via: string;
  /** True if the public address is in the interface's subnet, so it is resolved with ARP. */
  readonly isNeighbour: boolean;
}

export type LinkedDuty = AddressDuty & Link;

/** The interface for an address, or why this host cannot hold it. */
export function linkFor(
  wanted: WantedAddress,
  { own, addresses, defaultRoutes }: HostNetwork,
): Link | string {
  const { address } = wanted;
  if (defaultRoutes.some(({ gateway }) => gateway === address)) return 'it is the gateway address';
  // Ignore the /32 address that keepalived itself adds.
  const fixed = addresses.filter(({ local, bits }) => local !== address || bits < 32 || local === own);
  const same = fixed.find(({ local }) => local === address);
  if (same !== undefined) return `it is the host's own address on ${same.name}`;
  const usable = fixed
    .filter(({ name }) => name !== 'lo' && name === (wanted.interface ?? name))
    .map((one) => ({ ...one, range: ipv4Range(`${one.local}/${one.bits}`) }));
  const near = usable.find(({ range }) => ipv4Overlaps(range, ipv4Range(address)));
  if (near !== undefined && near.bits < 31) {
    const place = ipv4Number(address) - near.range.first;
    if (place === 0 || place === ipv4Size(near.range) - 1)
      return `it is the ${place === 0 ? 'network' : 'broadcast'} address of ${ipv4RangeText(near.range)}`;
  }
  const chosen =
    near ??
    usable.find(({ name }) => name === (wanted.interface ?? defaultRoutes[0]?.dev)) ??
    usable.find(({ local }) => local === own);
  if (chosen === undefined)
    return `no interface ${wanted.interface ?? 'for this network'} with an IPv4 address was found`;
  return { interface: chosen.name, via: chosen.local, isNeighbour: near !== undefined };
}

/** A nonstandard VRRP multicast group, to avoid interference with routers and other keepalived instances. */
const group = '224.0.0.219';

export const proxyUseSchema = z.object({
  /** HAProxy's ports. Empty if there are no routes, since HAProxy is not running then. */
  ports: z.array(z.number()),
  /** True if port 80 accepts plain HTTP from this host. */
  speaksHttp: z.boolean(),
});
export type ProxyUse = z.infer<typeof proxyUseSchema>;

export function proxyUseOf({ routes, proxyFrom }: EdgeList): ProxyUse {
  const isBalancer = proxyFrom.some((range) => ipv4Overlaps(ipv4Range(range), ipv4Range('127.0.0.1')));
  return {
    ports: [...new Set(routes.flatMap(edgePortsOf))],
    speaksHttp: !isBalancer && routes.every(({ listen }) => listen !== 80),
  };
}

export const aliveRequest = 'GET /.well-known/skep/alive HTTP/1.0';
const askAlive = ` && echo ${aliveRequest} >&3 && echo >&3 && grep -q ^HTTP/....200 <&3`;

/** Requires two failures, so an HAProxy restart does not trigger a failover. */
const proxyCheck = ({ speaksHttp }: ProxyUse): string => `vrrp_script proxy {
  script "/bin/bash -c 'exec 2>/dev/null 3<>/dev/tcp/127.0.0.1/80${speaksHttp ? askAlive : ''}'"
  interval 1
  timeout 2
  fall 2
}
`;

/**
 * @param duties those with a priority
 * @param device where the addresses are added, if not on the interface that advertises them
 */
export function keepalivedConf(duties: readonly LinkedDuty[], proxy: ProxyUse, device?: string): string {
  const hasProxy = proxy.ports.length > 0;
  const instances = duties.map(
    (duty) => `vrrp_instance ${duty.address} {
  state BACKUP
  nopreempt
  interface ${duty.interface}
  virtual_router_id ${duty.routerId}
  priority ${duty.priority}
  advert_int 0.2
  virtual_ipaddress {
    ${duty.address}/32${device === undefined ? '' : ` dev ${device} no_track`}
  }
${hasProxy ? '  track_script {\n    proxy\n  }\n' : ''}}
`,
  );
  return `# The agent of Skep writes this file.
global_defs {
  vrrp_version 3
  vrrp_mcast_group4 ${group}
  vrrp_garp_master_refresh 2
  vrrp_higher_prio_send_advert true
  vrrp_priority -20
  max_auto_priority -1
  dynamic_interfaces
  enable_script_security
  script_user nobody
}
${hasProxy ? proxyCheck(proxy) : ''}${instances.join('')}`;
}

/**
 * These rules keep connections alive through a planned move. Each host translates the public address to its own, so
 * it can still answer when the address is gone. The next holder passes on the packets of connections that it does not
 * know. The mark takes VRRP past a firewall of iptables: see packaging/network.sh.
 */
export function addressRules(duties: readonly LinkedDuty[], ports: readonly number[]): string {
  const clear = 'add table ip skep-address\ndelete table ip skep-address\n';
  if (duties.length === 0) return clear;
  const each = (action: (duty: LinkedDuty) => string | undefined): string =>
    duties
      .filter((duty) => ports.length > 0 && action(duty) !== undefined)
      .map(
        (duty) =>
          `iifname "${duty.interface}" ip daddr ${duty.address} tcp dport { ${ports.join(', ')} } ${action(duty)}`,
      )
      .join('\n    ');
  const unknown = 'ct state new,invalid tcp flags & syn == 0 fib daddr type local';
  return `${clear}table ip skep-address {
  chain relay {
    type filter hook prerouting priority mangle - 1;
    ip daddr ${group} ip protocol 112 ct mark set ct mark or 0x1000
    ${each((duty) => duty.relayTo && `${unknown} dup to ${duty.relayTo} device "${duty.interface}" drop`)}
    # Nothing translates an invalid packet, so the kernel would answer it with a reset.
    ${each(() => 'ct state invalid drop')}
  }
  chain own {
    type nat hook prerouting priority dstnat + 10;
    ${each(({ via }) => `dnat to ${via}`)}
  }
}
`;
}

/** A keepalived that stops advertises priority 0, which triggers an immediate failover. A restart must not. */
export const restartRules = `table ip skep-address {
  chain restart {
    type filter hook output priority filter;
    ip daddr ${group} ip protocol 112 @nh,176,8 0 drop
  }
}
`;
