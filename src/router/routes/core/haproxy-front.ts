/**
 * HAProxy in front of an old proxy, which keeps the ports 80 and 443. The kernel leads their clients to two other
 * ports. There HAProxy serves the host names of routes, and passes all others on.
 */
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { frontPorts } from '../../../model/route.ts';
import { type Line, page, section } from './haproxy-text.ts';

export const oldProxy = { http: 'old-http', https: 'old-https', tls: 'old-tls' } as const;

/** A load balancer names its own address by the PROXY protocol. A connection to that one would come back here. */
export const noteAddress = 'tcp-request connection set-var(sess.asked) dst';

export const restoreAddress = 'tcp-request session set-dst var(sess.asked)';

/**
 * Each connection goes to the address that its client asked for, so the old proxy gets only what it got before.
 *
 * @param source an address of this host that no list of allowed addresses has. The host's own address might be on one,
 * and then every client would get in.
 */
export function oldProxySections({ front }: EdgeList, source: string): string[] {
  const told = front?.proxyProtocol === true ? ' send-proxy-v2' : '';
  const servers = (port: number, options = ''): Line[] => [
    // Nobody waits for a proxy that is gone.
    'retries 2',
    'timeout connect 2s',
    // The old proxy has limits of its own.
    'timeout server 1h',
    'use-server six unless { dst 0.0.0.0/0 }',
    `server four 0.0.0.0:${port} source ${source}${options}${told}`,
    `server six [::]:${port} weight 0${options}${told}`,
  ];
  const gone = `http-error status 503 ${page('No route matches this hostname and path, and the fallback proxy is not responding.')}`;
  return [
    section(`backend ${oldProxy.http}`, [gone, ...servers(80)]),
    // For the other paths of a host name that has a route. The connection stays on this host.
    section(`backend ${oldProxy.https}`, [
      gone,
      ...servers(443, ' ssl verify none sni req.fhdr(host),host_only'),
    ]),
    section(`backend ${oldProxy.tls}`, ['mode tcp', ...servers(443)]),
  ];
}

/** The rest of the table stays. Without it the kernel may stop translating the connections that are open. */
export const noFrontRules = `add table inet skep-front
add chain inet skep-front lead
flush chain inet skep-front lead
`;

/**
 * Rules for nft. They come before those of Docker. Programs of the host still reach the old proxy at 127.0.0.1. The mark
 * lets the connection through the host's firewall: see packaging/network.sh.
 */
export const frontRules = (source: string): string => `table inet skep-front
delete table inet skep-front
table inet skep-front {
  chain lead {
    tcp flags & (syn | ack) != syn return # it was open before the kernel began to follow connections
    tcp dport 80 ct mark set ct mark or 0x1000 dnat to :${frontPorts[80]}
    tcp dport 443 ct mark set ct mark or 0x1000 dnat to :${frontPorts[443]}
  }
  chain arriving {
    type nat hook prerouting priority -120
    fib daddr type local jump lead
  }
  chain from-host {
    type nat hook output priority -120
    meta nfproto ipv4 ip saddr != ${source} ip daddr != 127.0.0.0/8 fib daddr type local jump lead
  }
  chain direct {
    type filter hook input priority filter - 10
    tcp dport { ${frontPorts[80]}, ${frontPorts[443]} } ct state new ct status & dnat == 0 reject with tcp reset
  }
  chain loaded {} # for those who ask whether the rules are there
}
`;
