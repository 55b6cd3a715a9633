/** The HAProxy configuration that connects a Unix socket on a follower's host to the primary's, over mutual TLS. */

import { withPort } from '../../../model/address.ts';
import { mirrorPort } from '../../../model/reserved-ports.ts';
import { quoted } from '../../../router/routes/core/haproxy-text.ts';

export const tunnelDomain = 'mirror.skep.internal';

export interface TunnelLayout {
  readonly folder: string;
  /** Containers can create symlinks below this directory, so HAProxy is confined to it. */
  readonly chroot: string;
  readonly keyFile: string;
  readonly address: string;
  readonly incoming: readonly {
    readonly follower: string;
    readonly fingerprint: string;
    readonly socket: string;
  }[];
  readonly outgoing: readonly {
    readonly follower: string;
    readonly address: string;
    readonly socket: string;
    readonly caFile: string;
  }[];
}

const keepalive = ['cli', 'srv'].flatMap((side) => [
  `option ${side}tcpka`,
  `${side}tcpka-idle 5s`,
  `${side}tcpka-intvl 5s`,
]);

const section = (title: string, lines: readonly string[]): string => `${[title, ...lines].join('\n  ')}\n`;

/** @param mark identifies the configuration once HAProxy has loaded it */
export function tunnelConfig(layout: TunnelLayout, mark: string): string {
  const { folder, chroot, keyFile, incoming, outgoing } = layout;
  const tls = (caFile: string): string =>
    `ssl ssl-min-ver TLSv1.3 no-tls-tickets crt ${quoted(keyFile)} ca-file ${quoted(caFile)} verify required tcp-ut 30s`;

  const listener = section('frontend followers', [
    `bind ${withPort(layout.address, mirrorPort)} ${tls(`${folder}/followers.pem`)}`,
    ...incoming.map(
      ({ follower, fingerprint }) =>
        `use_backend in-${follower} if { ssl_fc_sni -i ${follower}.${tunnelDomain} } { ssl_c_der,sha2,hex -m str -i ${fingerprint} }`,
    ),
  ]);

  return [
    section('global', [
      `description ${mark}`,
      `chroot ${quoted(chroot)}`,
      'user haproxy',
      'group haproxy',
      'nbthread 1',
      'maxconn 400',
      `stats socket ${quoted(`${folder}/worker.sock`)} mode 600 level admin`,
    ]),
    section('defaults', [
      'mode tcp',
      'retries 0',
      'timeout connect 3s',
      'timeout client 30s',
      'timeout server 30s',
      'timeout tunnel 1h',
      ...keepalive,
    ]),
    ...(incoming.length > 0 ? [listener] : []),
    ...incoming.map(({ follower, socket }) =>
      section(`backend in-${follower}`, [`server database unix@${socket}`]),
    ),
    ...outgoing.map(({ follower, address, socket, caFile }) =>
      section(`listen out-${follower}`, [
        `bind ${quoted(`unix@${socket}`)} mode 666`,
        `server primary ${quoted(withPort(address, mirrorPort))} ${tls(caFile)} no-ssl-reuse sni str(${follower}.${tunnelDomain})`,
      ]),
    ),
  ].join('');
}
