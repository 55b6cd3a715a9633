/** The whole configuration of HAProxy on an edge host, as text. It needs HAProxy 2.6 or later. */
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import { anyHost, frontPorts, headerBytes, type RouteSpec } from '../../../model/route.ts';
import { closedSection, sharedSections, targetSection } from './haproxy-backends.ts';
import {
  type Certificates,
  certificatesFor,
  certificateTexts,
  type HeldCertificate,
} from './haproxy-certificates.ts';
import { frontends } from './haproxy-frontends.ts';
import { bufferSizes, silenceDefaults } from './haproxy-limits.ts';
import { loginFrontend, loginHeaderBytes, loginScript, loginSection } from './haproxy-login.ts';
import { apr1Script, needsApr1 } from './haproxy-passwords.ts';
import { poolKeyword } from './haproxy-pool.ts';
import { rewrittenMaxBytes } from './haproxy-rewrite.ts';
import type { Stats } from './haproxy-stats.ts';
import { routeId, slotCount, type Target } from './haproxy-targets.ts';
import { quoted, section } from './haproxy-text.ts';
import { unansweredScript } from './haproxy-unanswered.ts';

export interface ProxyFacts {
  readonly list: EdgeList;
  readonly targets: readonly Target[];
  readonly certificates: readonly HeldCertificate[];
  /** The ports to listen on, excluding those used by other programs. */
  readonly ports: readonly number[];
  /** IDs of the routes whose settings HAProxy rejected. */
  readonly refused: ReadonlySet<string>;
  /** Stats from the running worker, if any. */
  readonly stats: Stats | undefined;
  readonly folder: string;
  readonly hasIpv6: boolean;
  /** The source address for connections to an old proxy. */
  readonly source: string;
  /** How long a request waits for an instance. */
  readonly holdMs: number;
  readonly digest: (text: string) => string;
}

export interface ProxyConfig {
  readonly text: string;
  /**
   * Files that the config references. All except the certificate lists are content-addressed, so a new config does not
   * modify the old one's files.
   */
  readonly files: ReadonlyMap<string, string>;
  /** Not included in `mark`. */
  readonly certificates: Certificates;
  /** A fingerprint that changes when HAProxy must reload. HAProxy reports it as its description. */
  readonly mark: string;
}

const textOf = (lines: readonly string[]): string => lines.map((line) => `${line}\n`).join('');

export function proxyConfig(facts: ProxyFacts): ProxyConfig {
  const { list, targets, refused, ports, stats, digest } = facts;
  const files = new Map<string, string>();
  const file = (lines: readonly string[]): string => {
    const text = textOf(lines);
    const name = `lists/${digest(text)}`;
    files.set(name, text);
    return name;
  };
  const open = Map.groupBy(
    targets.filter(({ route, weight }) => weight > 0 && !refused.has(routeId(route))),
    ({ route }) => route,
  );
  const hasTls = ports.includes(443) || ports.includes(frontPorts[443]);
  const hosts = new Set(list.routes.flatMap(({ host = anyHost }) => (host === anyHost ? [] : host)));
  const certificates = certificatesFor([...hosts], facts.certificates, hasTls, digest);
  for (const [name, lines] of certificateTexts(certificates)) files.set(name, textOf(lines));
  const logins = list.routes.filter(({ forwardAuth }) => forwardAuth !== undefined);
  const backends = list.routes.flatMap((route) => {
    const own = open.get(route);
    if (refused.has(routeId(route))) return [closedSection(route, 'the proxy rejected its configuration')];
    if (own === undefined) return [closedSection(route, 'all of its targets have weight 0')];
    const sections = own.map((one) =>
      targetSection(one, slotCount(one, stats?.get(one.backend)), certificates.files, logins),
    );
    return [...sharedSections(route), loginSection(own[0]), ...sections].filter((one) => one !== false);
  });
  const scripts = [
    unansweredScript,
    ...(list.routes.some(needsApr1) ? [apr1Script] : []),
    ...(logins.length > 0 ? [loginScript(facts.folder)] : []),
  ];
  const body = [
    global(facts, file(scripts)),
    defaults(facts),
    ...frontends({ ...facts, open, file, certificates: certificates.files }),
    ...(logins.length > 0 ? [loginFrontend(facts.folder)] : []),
    ...backends,
  ].join('\n');
  const mark = digest(body.replace(/^( {2}server \w+) [\d.:]+( disabled)?/gm, '$1'));
  const head = '# The agent of Skep writes this file. To change it, use: skep route';
  return {
    text: `${head}\n${body.replace('global\n', `global\n  description ${mark}\n`)}`,
    files,
    certificates,
    mark,
  };
}

/** Bytes to reserve for the edge's additions to a request, since the body may fill the rest of the buffer. */
const addedBytes = (route: RouteSpec): number =>
  headerBytes(route) +
  (route.forwardAuth?.headers ? loginHeaderBytes : 0) +
  (route.rewrite ? rewrittenMaxBytes : 0);

function global({ folder, list }: ProxyFacts, script: string): string {
  const added = Math.ceil(Math.max(0, ...list.routes.map(addedBytes)) / 1_024) * 1_024;
  return section('global', [
    'default-path config',
    'user haproxy',
    'group haproxy',
    `stats socket ${quoted(`${folder}/worker.sock`)} mode 600 level admin`,
    // Prevents another HAProxy from sharing a port with this one and taking half of the clients.
    'noreuseport',
    ...poolKeyword,
    'fd-hard-limit 131072',
    // After a reload the old process finishes its uploads and WebSockets.
    'hard-stop-after 24h',
    'mworker-max-reloads 100',
    ...bufferSizes(added),
    // A larger window, because the default limits HTTP/2 uploads to 64 KiB per round trip.
    'tune.h2.initial-window-size 1048576',
    // Required by normalize-uri.
    'expose-experimental-directives',
    'ssl-default-bind-options ssl-min-ver TLSv1.2',
    // This way, HAProxy without Lua rejects only the routes that need the script.
    '.if feature(LUA)',
    `lua-load-per-thread ${quoted(`${folder}/${script}`)}`,
    '.endif',
  ]);
}

/** Also the delay between connection attempts. */
const connectMs = 500;

const defaults = ({ holdMs, list }: ProxyFacts): string =>
  section('defaults', [
    'mode http',
    'balance roundrobin',
    // Only requests that never reached an instance are retried.
    `retries ${Math.ceil(holdMs / connectMs)}`,
    'option redispatch 1',
    `timeout connect ${connectMs}`,
    ...silenceDefaults(list.routes),
    'timeout http-request 10s',
    'timeout http-keep-alive 60s',
    // Keepalives close connections whose peer has lost power.
    'option tcpka',
    'clitcpka-idle 60s',
    'srvtcpka-idle 2s',
    'srvtcpka-intvl 2s',
    'srvtcpka-cnt 15',
    // Without a large pool, connections from the previous half second would crowd out new ones.
    'default-server pool-purge-delay 250ms pool-low-conn 10000',
  ]);

/** Finds the route whose section contains the line in HAProxy's error message. */
export function blamedRoute(
  routes: readonly RouteSpec[],
  text: string,
  complaint: string,
): RouteSpec | undefined {
  const line = Number(/:(\d+)\]/.exec(complaint)?.[1] ?? 0);
  const title = text.split('\n', line).findLast((one) => /^\w/.test(one));
  return routes.find((route) => title?.includes(` ${routeId(route)}:`));
}

/**
 * nftables rules that skep-proxy.service loads while HAProxy restarts. Clients retry a dropped SYN, but give up on a
 * refused connection.
 */
export const pauseRules = (ports: readonly number[]): string => `table inet skep-proxy
delete table inet skep-proxy
table inet skep-proxy {
  set ports { type inet_service; timeout 5s; }
  chain pause {
    type filter hook input priority filter - 10
    tcp dport @ports tcp flags & (syn | ack) == syn drop
  }
}
${ports.map((port) => `add element inet skep-proxy ports { ${port} }\n`).join('')}`;
