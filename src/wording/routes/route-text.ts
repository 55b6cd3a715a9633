/** Describes routes for the CLI, the terminal UI and the event log. */

import type { EdgeView, RouteView, Traffic } from '../../api/routes/edge-routes.ts';
import { withPort } from '../../model/address.ts';
import { barePath, type ForwardAuth, imagePort, type RouteSpec, routeName } from '../../model/route.ts';

type Target = RouteSpec['targets'][number] | RouteView['targets'][number];

/** `web:80`, or `blue:80 90%, green:80 10%`. A removed LRP has no share. */
export function targetsText({ targets }: { readonly targets: readonly Target[] }): string {
  const isRemoved = (one: Target): boolean => 'ready' in one && one.wanted === undefined;
  const sum = targets.reduce((all, one) => all + (isRemoved(one) ? 0 : one.weight), 0);
  const share = (one: Target): string =>
    isRemoved(one) ? ' removed' : ` ${Number(((100 * one.weight) / (sum || 1)).toFixed(1))}%`;
  const place = ({ guid, port }: Target): string =>
    port === imagePort ? `${guid} on the port exposed by its image` : withPort(guid, port);
  return targets.map((one) => place(one) + (targets.length > 1 ? share(one) : '')).join(', ');
}

/** Parses `LRP[:PORT][=WEIGHT]`. Returns undefined for invalid input. */
export function parseRouteTarget(text: string): { guid: string; port?: number; weight?: number } | undefined {
  const [, guid, port, weight] = /^([\w-]+)(?::([1-9]\d*))?(?:=(\d+)%?)?$/.exec(text) ?? [];
  if (guid === undefined || Number(port) > 65_535 || Number(weight) > 256) return undefined;
  return {
    guid,
    ...(port !== undefined && { port: Number(port) }),
    ...(weight !== undefined && { weight: Number(weight) }),
  };
}

/** Ready and desired instance counts across the targets that receive requests. */
export function readyText({ targets }: Pick<RouteView, 'targets'>): string {
  const sum = (field: 'ready' | 'wanted'): number =>
    targets.reduce((all, one) => all + (one.weight > 0 ? (one[field] ?? 0) : 0), 0);
  return `${sum('ready')}/${sum('wanted')}`;
}

/** Describes a route's non-default settings. */
export function settingsOf(route: Omit<RouteSpec, 'users'> & Pick<RouteView, 'users'>): string[] {
  const headers = (of: string, list: RouteSpec['requestHeaders'] = []): string[] =>
    list.map(({ name, value }) => `${value === '' ? 'removes' : 'sets'} ${of} header ${name}`);
  const https = { redirect: undefined, both: 'HTTP and HTTPS', off: 'HTTP only' }[route.https];
  return [
    route.protocol === 'http'
      ? https
      : route.host === undefined
        ? 'TCP'
        : 'TCP, routed by TLS server name (SNI)',
    route.endsTls && 'TLS terminated at the edge',
    route.redirect && `redirects to ${route.redirect.to}`,
    route.stripPath && `strips ${barePath(route.path)}`,
    ...(route.rewrite ?? []).map(({ from, to }) => `rewrites ${from} to ${to || 'nothing'}`),
    route.http2 && 'HTTP/2 to the instances',
    route.sticky && 'sticky',
    route.perInstance && 'per-instance metrics',
    route.timeoutMs && `timeout ${route.timeoutMs / 1_000}s`,
    route.maxBodyBytes !== undefined && `max body size ${route.maxBodyBytes} bytes`,
    route.rateLimit && `max ${route.rateLimit} requests per second per client`,
    route.users && `basic auth for ${route.users.join(', ')}`,
    route.forwardAuth && loginText(route.forwardAuth),
    route.trustedProxies && `trusted proxies ${route.trustedProxies.join(', ')}`,
    route.allowFrom && allowedText(route.allowFrom),
    ...headers('request', route.requestHeaders),
    ...headers('response', route.responseHeaders),
    route.proxyProtocol && `PROXY protocol ${route.proxyProtocol}`,
  ].filter((text) => typeof text === 'string');
}

export const optionsLine = (route: RouteView): string => `Options: ${settingsOf(route).join('; ') || 'none'}`;

const loginText = ({ guid, port, path, headers }: ForwardAuth): string =>
  `forward auth via ${withPort(guid, port)}${path}${headers ? ` (sets ${headers.join(', ')})` : ''}`;

/** A request rate, latency or connection count. */
export const trafficText = (value: number | undefined): string =>
  value === undefined ? '-' : String(Number(value.toFixed(value < 10 ? 1 : 0)));

export interface TrafficCounts {
  readonly traffic?: Traffic | undefined;
}

export const trafficColumns = [
  { title: 'REQ/S', align: 'right', cell: ({ traffic }: TrafficCounts) => trafficText(traffic?.rate) },
  { title: 'ERR/S', align: 'right', cell: ({ traffic }: TrafficCounts) => trafficText(traffic?.errorRate) },
  {
    title: 'MS',
    align: 'right',
    cell: ({ traffic }: TrafficCounts) => trafficText(traffic?.rate ? traffic.latencyMs : undefined),
  },
  { title: 'OPEN', align: 'right', cell: ({ traffic }: TrafficCounts) => trafficText(traffic?.open) },
] as const;

export interface TrafficRow extends TrafficCounts {
  readonly name: string;
  readonly weight?: string;
  readonly ready?: string;
}

/** One row per target, followed by any per-instance metrics. */
export const trafficRows = ({ targets }: RouteView): TrafficRow[] =>
  targets.flatMap(({ guid, port, weight, ready, wanted, traffic, instances = [] }) => [
    {
      name: withPort(guid, port),
      weight: String(weight),
      ready: wanted === undefined ? 'removed' : `${ready}/${wanted}`,
      traffic,
    },
    ...instances.map((one) => ({ name: `  ${guid}/${one.index}`, traffic: one })),
  ]);

export const partColumns = [
  { title: 'LRP', cell: ({ name }: TrafficRow) => name },
  { title: 'WEIGHT', align: 'right', cell: ({ weight = '' }: TrafficRow) => weight },
  { title: 'READY', align: 'right', cell: ({ ready = '' }: TrafficRow) => ready },
  ...trafficColumns,
] as const;

export const hostsText = (hosts: EdgeView['hosts']): string =>
  hosts.map(({ cellId, address = 'away' }) => `${cellId} (${address})`).join(', ');

export function edgeLines({ hosts, proxyFrom, front, trust }: EdgeView): string[] {
  if (hosts.length === 0) return [];
  return [
    `Edge hosts: ${hostsText(hosts)}`,
    ...(proxyFrom.length === 0 ? [] : [`Load balancers using the PROXY protocol: ${proxyFrom.join(', ')}`]),
    ...(front === undefined ? [] : ['Traffic that matches no route is forwarded to your existing proxy.']),
    `Proxies that applications must trust: ${trust.join(', ')}`,
  ];
}

export const edgeProblems = ({ hosts, problem }: EdgeView): string[] => [
  ...(problem === undefined ? [] : [problem]),
  ...hosts.flatMap((host) => (host.problem === undefined ? [] : `edge host ${host.cellId}: ${host.problem}`)),
];

/** Quotes a wildcard name so that the shell does not expand it. */
export const typedName = (name: string): string => (name.includes('*') ? `'${name}'` : name);

/** The certificate's expiry date, or its state if it is not valid. */
export function certificateCell({ certificate }: RouteView): string {
  if (certificate === undefined) return '';
  const { state, notAfter = 0 } = certificate;
  return state === 'valid' || state === 'expiring' ? new Date(notAfter).toISOString().slice(0, 10) : state;
}

/** Describes the problem that blocks the route's clients, if any. */
export function routeProblemText({ problem, certificate }: RouteView): string | undefined {
  if (problem !== undefined) return problem;
  if (certificate?.state === 'expired') return 'its certificate has expired';
  return certificate?.state === 'failed'
    ? `no certificate: ${certificate.reason ?? 'its private key is missing'}`
    : undefined;
}

function allowedText(ranges: readonly string[]): string {
  const all = ranges.find((range) => range.endsWith('/0'));
  return all === undefined ? `only from ${ranges.join(', ')}` : `from anywhere (${all})`;
}

/**
 * Warns about routes that would deny all requests without these LRPs.
 * @param gone the LRPs being stopped or removed. Routes that target only those are down anyway
 */
export const lostLoginTexts = (
  routes: readonly Pick<RouteSpec, 'host' | 'path' | 'listen' | 'targets' | 'forwardAuth'>[],
  gone: readonly string[],
): string[] =>
  gone.flatMap((guid) => {
    const closed = routes.filter(
      ({ forwardAuth, targets }) =>
        forwardAuth?.guid === guid && targets.some((one) => !gone.includes(one.guid)),
    );
    if (closed.length === 0) return [];
    return `${guid} provides forward auth for ${closed.map(routeName).join(', ')}. Without this service, all requests to the affected routes are denied`;
  });
