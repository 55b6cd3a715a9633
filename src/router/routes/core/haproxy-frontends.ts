/** Generates an edge host's HAProxy frontends, which match requests and connections to routes. */
import type { EdgeList } from '../../../api/routes/edge-shapes.ts';
import {
  anyHost,
  coversPath,
  edgePortsOf,
  frontPorts,
  isGuarded,
  pathKey,
  type RouteSpec,
} from '../../../model/route.ts';
import { cookieName } from './haproxy-backends.ts';
import { type CertificateFiles, certificateAcls, isSecured, wildcardOf } from './haproxy-certificates.ts';
import { noteAddress, oldProxy, oldProxySections, restoreAddress } from './haproxy-front.ts';
import { headerRule } from './haproxy-limits.ts';
import { byPath, type GuardedPath } from './haproxy-paths.ts';
import { relaySections, type Scheme, toRelay } from './haproxy-relay.ts';
import { routeId, type Target } from './haproxy-targets.ts';
import { type Line, page, quoted, section } from './haproxy-text.ts';
import { addressAcl, noteForwarded } from './haproxy-trust.ts';

export interface Entrance {
  readonly list: EdgeList;
  /** The targets that get requests. */
  readonly open: ReadonlyMap<RouteSpec, readonly Target[]>;
  readonly ports: readonly number[];
  readonly hasIpv6: boolean;
  /** The source address for connections to an old proxy. */
  readonly source: string;
  readonly folder: string;
  readonly certificates: CertificateFiles;
  /** Returns the name of a file with these lines. */
  readonly file: (lines: readonly string[]) => string;
}

export const frontendName = (port: number): string => `port-${port}`;
const hostName = 'req.fhdr(host),host_only,rtrim(.)';
const tlsName = (port: number | undefined): string => `tls-${port}`;
const isHttp = ({ protocol }: RouteSpec): boolean => protocol === 'http';

export function frontends(entrance: Entrance): string[] {
  const { list, ports, folder, certificates } = entrance;
  const isInFront = ports.includes(frontPorts[80]);
  // A catch-all route would take over all of the old proxy's sites.
  const web = list.routes.filter((route) => isHttp(route) && !(isInFront && route.host === anyHost));
  const finding = findRoute(web, entrance);
  const weights = web.flatMap((route) => byWeight(route, entrance));
  const rules = (scheme: Scheme): Line[] => [
    headerRule,
    ...noteForwarded(web),
    ...forwarded(scheme),
    ...finding,
    ...(scheme === 'http' ? ownAnswers(entrance) : misdirected(web, entrance)),
    ...weights,
    ...(isInFront ? [`use_backend ${oldProxy[scheme]} if { var(txn.route) -m str no-route }`] : []),
    'use_backend %[var(txn.route)]',
    `default_backend ${isInFront ? oldProxy[scheme] : 'no-route'}`,
  ];
  // A reload must not close a connection that may have a request in flight.
  const serve = (scheme: Scheme): Line[] => [
    'option idle-close-on-response',
    noteClient,
    ...toRelay(scheme),
    ...rules(scheme),
  ];
  // strict-sni avoids presenting another hostname's certificate.
  const tls = ` ssl crt-list ${certificates.list} strict-sni alpn h2,http/1.1`;
  const inner = quoted(`unix@${folder}/https.sock`);
  const onPort = (port: number): Line[] => {
    if (port === frontPorts[80]) return [...listen(port, '', entrance), ...serve('http')];
    const asked = port === frontPorts[443] ? 443 : port;
    const streams = list.routes.filter((route) => !isHttp(route) && route.listen === asked);
    if (asked !== port)
      return ['mode tcp', ...listen(port, '', entrance), ...findInFront(streams, web, entrance)];
    const isWeb = web.some((route) => edgePortsOf(route).includes(port));
    if (port === 80 && (isWeb || streams.length === 0))
      return [...listen(port, '', entrance), ...serve('http')];
    if (streams.length === 0) return [...listen(port, tls, entrance), ...serve('https')];
    return ['mode tcp', ...listen(port, '', entrance), ...findStream(streams, isWeb ? web : [], entrance)];
  };
  return [
    ...ports.map((port) => section(`frontend ${frontendName(port)}`, onPort(port))),
    // HTTPS uses this internal hop when it shares its port with TCP routes.
    section('backend to-https', ['mode tcp', `server https ${inner} send-proxy-v2`]),
    section('frontend https', [
      `bind ${inner} user haproxy mode 600 accept-proxy${tls}`,
      ...certificateAcls(certificates),
      ...serve('https'),
    ]),
    ...(['http', 'https'] as const).flatMap((scheme) =>
      relaySections(scheme, folder, [noteClient, ...rules(scheme)]),
    ),
    ...tlsEnds(entrance),
    ...(isInFront ? oldProxySections(list, entrance.source) : []),
    section('backend no-route', [
      `http-request return status 404 ${page('No route matches this hostname and path.')}`,
    ]),
  ];
}

/** TCP routes that terminate TLS make a second pass through HAProxy. */
function tlsEnds(entrance: Entrance): string[] {
  const { list, folder, certificates } = entrance;
  const ending = list.routes.filter((route) => !isHttp(route) && route.endsTls === true);
  return [...Map.groupBy(ending, ({ listen }) => tlsName(listen))].flatMap(([name, routes]) => {
    const inner = quoted(`unix@${folder}/${name}.sock`);
    const hosts = new Map(routes.map((route) => [route.host ?? '', lastBackend(route, entrance)]));
    return [
      section(`backend to-${name}`, ['mode tcp', `server tls ${inner} send-proxy-v2`]),
      section(`frontend ${name}`, [
        'mode tcp',
        `bind ${inner} user haproxy mode 600 accept-proxy ssl crt-list ${certificates.list} strict-sni`,
        ...byHost('ssl_fc_sni,lower', hosts, entrance).map((action) => `tcp-request content ${action}`),
        ...routes.flatMap((route) => byWeight(route, entrance)),
        'use_backend %[var(txn.route)]',
      ]),
    ];
  });
}

function listen(port: number, options: string, { hasIpv6, list, ports }: Entrance): Line[] {
  const isInFront = ports.includes(frontPorts[80]);
  const balancers = [
    ...addressAcl('balancer', list.proxyFrom),
    isInFront && noteAddress,
    'tcp-request connection expect-proxy layer4 if balancer',
    isInFront && restoreAddress,
  ];
  return [
    `bind :${port}${options}`,
    hasIpv6 && `bind :::${port} v6only${options}`,
    ...(list.proxyFrom.length === 0 ? [] : balancers),
  ];
}

const alive = '/.well-known/skep/alive';
const challenges = '/.well-known/acme-challenge/';
const token = '%[path,field(4,/)]';

/** Answers health checks and Skep's ACME challenges. Other challenges must still reach instances or the old proxy. */
function ownAnswers({ list, file }: Entrance): Line[] {
  const { acmeThumbprint, acmeHosts = [] } = list;
  return [
    `http-request return status 200 ${page('alive')} if { path ${alive} }`,
    acmeThumbprint !== undefined &&
      acmeHosts.length > 0 &&
      `http-request return status 200 content-type text/plain lf-string '${token}.${acmeThumbprint}' if { path_beg ${challenges} } { path_reg '^${challenges}[A-Za-z0-9_-]+$' } { ${hostName} -m str -f ${file(acmeHosts)} }`,
  ];
}

/**
 * Browsers reuse a connection for all names on its certificate. A 421 makes them open a new one, which can reach that
 * name's TCP route.
 */
function misdirected(web: readonly RouteSpec[], entrance: Entrance): Line[] {
  const streams = entrance.list.routes.filter((route) => !isHttp(route) && route.listen === 443);
  if (streams.length === 0) return [];
  const kinds = new Map([
    ...web.flatMap(({ host = '' }) => (host === anyHost ? [] : [[host, 'web'] as const])),
    ...streams.map(({ host = anyHost }) => [host, 'stream'] as const),
  ]);
  return [
    ...byHost(hostName, kinds, entrance, 'req.kind').map((action) => `http-request ${action}`),
    `http-request return status 421 ${page('This hostname requires a separate connection.')} if { var(req.kind) -m str stream }`,
  ];
}

/** Formatting an address is slow, so do it once per connection, after the PROXY protocol header. */
const noteClient = 'tcp-request session set-var-fmt(sess.client) %[src]';

/** Also removes the `_` spellings of forwarding headers, since some frameworks treat `_` as `-`. */
const forwarded = (scheme: string): Line[] => [
  'http-request del-header x-forwarded -m beg',
  'http-request del-header x_forwarded -m beg',
  'http-request del-header forwarded',
  'http-request del-header x-real-ip',
  'http-request del-header x_real_ip',
  // A proxy behind the edge would drop the headers that a client names here.
  'http-request set-header connection upgrade if { req.hdr(connection) -i upgrade }',
  'http-request del-header connection unless { req.hdr(connection) -i upgrade }',
  'http-request add-header X-Forwarded-For %[var(sess.client)]',
  'http-request add-header X-Real-IP %[var(sess.client)]',
  `http-request add-header X-Forwarded-Proto ${scheme}`,
  'http-request add-header X-Forwarded-Host %[req.fhdr(host)]',
];

/** The backend for requests that no `byWeight` rule matches. */
const lastBackend = (route: RouteSpec, { open }: Entrance): string =>
  open.get(route)?.at(-1)?.backend ?? `${routeId(route)}:closed`;

function byWeight(route: RouteSpec, entrance: Entrance): Line[] {
  const targets = entrance.open.get(route) ?? [];
  if (targets.length < 2) return [];
  const use = ({ backend }: Target, condition: string): string =>
    `use_backend ${backend} if { var(txn.route) -m str -- ${lastBackend(route, entrance)} } { ${condition} }`;
  const remembered = route.sticky === true && isHttp(route) ? targets : [];
  const weightFrom = (at: number): number => targets.slice(at).reduce((all, one) => all + one.weight, 0);
  return [
    ...remembered.map((one) => use(one, `req.cook(${cookieName(one)}) -m found`)),
    ...targets.slice(0, -1).map((one, at) => use(one, `rand(${weightFrom(at)}) lt ${one.weight}`)),
  ];
}

/** Builds actions that set a variable by hostname. An exact name beats a wildcard, which beats the catch-all. */
function byHost(
  sample: string,
  hosts: ReadonlyMap<string, string>,
  entrance: Entrance,
  name = 'txn.route',
): string[] {
  const lines = [...hosts].map(([host, value]) => `${host} ${value}`);
  const wild = lines.filter((line) => line.startsWith('*.')).map((line) => line.slice(2));
  return [
    ...(hosts.has(anyHost) ? [`set-var(${name}) str(${hosts.get(anyHost)})`] : []),
    ...(wild.length === 0 ? [] : [`set-var(${name}) ${sample},field(2,.,0),map_str(${entrance.file(wild)})`]),
    `set-var(${name}) ${sample},map_str(${entrance.file(lines)})`,
  ];
}

/**
 * Maps each hostname either directly to a backend, or to a site: a key that starts with `/`, to which the path is
 * appended.
 */
function findRoute(routes: readonly RouteSpec[], entrance: Entrance): Line[] {
  const ofHost = Map.groupBy(routes, ({ host = '' }) => host);
  const hosts = new Map<string, string>();
  const paths = new Map<string, string>();
  const guarded: GuardedPath[] = [];
  for (const [host, own] of ofHost) {
    const all = [...own];
    for (const wider of [wildcardOf(host), anyHost]) {
      const isLeft = ({ path }: RouteSpec): boolean => !all.some((one) => coversPath(one.path, path));
      all.push(...(ofHost.get(wider) ?? []).filter(isLeft));
    }
    const site = `/${all.some(isGuarded) ? 'guarded' : 'open'}/${host}`;
    hosts.set(host, site);
    for (const route of all) {
      const backend = lastBackend(route, entrance);
      if (all.length === 1 && route.path === '') hosts.set(host, backend);
      else paths.set(`${site}${pathKey(route.path)}`, backend);
      if (all.length > 1 && isGuarded(route)) guarded.push({ site, path: route.path, backend });
    }
  }
  const lines = [...paths].sort(([a], [b]) => b.length - a.length).map((pair) => pair.join(' '));
  return [
    ...byHost(hostName, hosts, entrance).map((action) => `http-request ${action}`),
    ...(lines.length === 0 ? [] : byPath(entrance.file(lines), guarded)),
  ];
}

const streamBackend = (route: RouteSpec, entrance: Entrance): string =>
  route.endsTls ? `to-${tlsName(route.listen)}` : lastBackend(route, entrance);

const serverName = 'req.ssl_sni,lower';
const inspect = 'tcp-request inspect-delay 5s';
/** The condition makes HAProxy wait for the TLS ClientHello, which an action alone would not. */
const afterHello = (action: string): string => `tcp-request content ${action} if { req.ssl_hello_type 1 }`;

/** @param web the HTTP routes that share the port */
function findStream(routes: readonly RouteSpec[], web: readonly RouteSpec[], entrance: Entrance): Line[] {
  const hosts = new Map([
    ...web.flatMap(({ host = '' }) => (host === anyHost ? [] : [[host, 'to-https'] as const])),
    ...routes.map((route) => [route.host ?? '', streamBackend(route, entrance)] as const),
  ]);
  const others = hosts.get('');
  hosts.delete('');
  return [
    others !== undefined && `tcp-request content set-var(txn.route) str(${others})`,
    ...(hosts.size === 0 ? [] : [inspect, ...byHost(serverName, hosts, entrance).map(afterHello)]),
    ...routes.flatMap((route) => byWeight(route, entrance)),
    'use_backend %[var(txn.route)]',
  ];
}

/** For port 443 in front of an old proxy. Without a certificate here, the old proxy is the only one that can answer. */
function findInFront(routes: readonly RouteSpec[], web: readonly RouteSpec[], entrance: Entrance): Line[] {
  const { file, certificates } = entrance;
  const streams = new Map(routes.map((route) => [route.host ?? '', streamBackend(route, entrance)]));
  const sites = new Set(
    web.flatMap(({ host = '', https }) => (https === 'off' || streams.has(host) ? [] : host)),
  );
  const toHttps = (name: string): string =>
    `${afterHello('set-var(txn.route) str(to-https)')} { ${name} -m str -f ${file([...sites])} } ${isSecured(name, certificates)}`;
  const toStreams = byHost(serverName, streams, entrance).map(afterHello);
  // The last matching rule wins, so both kinds of wildcard come before exact names.
  const byName = [inspect, toHttps(`${serverName},regsub(^[^.]+,*)`), ...toStreams, toHttps(serverName)];
  return [
    ...(streams.size + sites.size === 0 ? [] : byName),
    ...routes.flatMap((route) => byWeight(route, entrance)),
    'use_backend %[var(txn.route)]',
    `default_backend ${oldProxy.tls}`,
  ];
}
