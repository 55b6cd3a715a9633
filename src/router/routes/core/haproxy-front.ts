/**
 * Runs HAProxy in front of an existing proxy that keeps ports 80 and 443. The kernel redirects clients to two other
 * ports, where HAProxy serves the routes' hostnames and forwards everything else.
 */
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { frontPorts } from '../../../model/route.ts';
import { type Line, page, section } from './haproxy-text.ts';

export const oldProxy = { http: 'old-http', https: 'old-https', tls: 'old-tls' } as const;

/**
 * Saves the real destination. The PROXY protocol replaces it with the load balancer's address, which would cause a
 * loop.
 */
export const noteAddress = 'tcp-request connection set-var(sess.asked) dst';

export const restoreAddress = 'tcp-request session set-dst var(sess.asked)';

/**
 * Forwards each connection to its original destination, so the old proxy gets only the traffic it got before.
 * @param source a local address that is on no allowlist. The host's own address might be, which would let every client
 * in.
 */
export function oldProxySections({ front }: EdgeList, source: string): string[] {
  const told = front?.proxyProtocol === true ? ' send-proxy-v2' : '';
  const servers = (port: number, options = ''): Line[] => [
    // Fail fast if the old proxy is gone.
    'retries 2',
    'timeout connect 2s',
    // Uses a long timeout, because the old proxy enforces its own.
    'timeout server 1h',
    'use-server six unless { dst 0.0.0.0/0 }',
    `server four 0.0.0.0:${port} source ${source}${options}${told}`,
    `server six [::]:${port} weight 0${options}${told}`,
  ];
  const gone = `http-error status 503 ${page('No route matches this hostname and path, and the fallback proxy is not responding.')}`;
  return [
    section(`backend ${oldProxy.http}`, [gone, ...servers(80)]),
    // Handles the unrouted paths of a routed hostname. The connection stays on this host.
    section(`backend ${oldProxy.https}`, [
      gone,
      ...servers(443, ' ssl verify none sni req.fhdr(host),host_only'),
    ]),
    section(`backend ${oldProxy.tls}`, ['mode tcp', ...servers(443)]),
  ];
}

/** Flushes only the redirect chain. Deleting the table could stop NAT for open connections. */
export const noFrontRules = `add table inet skep-front
add chain inet skep-front lead
flush chain inet skep-front lead
`;

/**
 * nftables rules that run before Docker's. Local programs can still reach the old proxy at 127.0.0.1. The mark lets
 * connections through the host's firewall; see packaging/network.sh.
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
