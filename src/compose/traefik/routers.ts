/** Reads routers from a service's labels, normalizing Traefik v1, v2 and v3. */

import { imagePort } from '../../model/route.ts';
import type { Service } from '../read/project.ts';
import { cut, distinct, type Location } from '../translate/location.ts';
import { type Match, parseOldRule, parseRule } from './rule.ts';
import {
  byName,
  find,
  isFalse,
  isOn,
  isTrue,
  type Setting,
  type Settings,
  setting,
  under,
  valueOf,
} from './settings.ts';

/** Container or `deploy` labels, without the `traefik.` prefix. Traefik reads each set separately. */
export interface Labels {
  readonly name: string;
  readonly service: Service;
  readonly settings: Settings;
  readonly location: Location;
  readonly isOfSwarm: boolean;
}

/** What Traefik calls a service. */
export interface Backend {
  readonly name: string;
  readonly owner: Labels;
  /** The settings under `loadbalancer`. */
  readonly settings: Settings;
}

export interface Router {
  readonly protocol: 'http' | 'tcp';
  readonly owner: Labels;
  /** Normalized to v3 keys. */
  readonly settings: Settings;
  readonly location: Location;
  readonly parse: (rule: string) => Match[];
  /** The backend's name. Undefined if the router sets none and the labels define several. */
  readonly backend: string | undefined;
  /** Traefik v1 defines middlewares inline in the router. */
  readonly inline: readonly Settings[];
}

export interface Found {
  readonly routers: readonly Router[];
  readonly backends: readonly Backend[];
}

const unneeded = /^((docker|swarm)\.(network|lbswarm)|constraint(-label)?|tags)$/;
const isOld = ({ key }: Setting): boolean =>
  !/^(http|tcp|udp)\./.test(key) &&
  /^([^.]+\.)?(frontend\.|(port|protocol|weight|backend)$)|^backend\./.test(key);

export function routersOf(labels: Labels): Found {
  const rest = labels.settings.filter(
    (one) => !isOld(one) && !/^(enable$|(http|tcp)\.(routers|services|middlewares)\.)/.test(one.key),
  );
  for (const { key, location } of rest) {
    if (unneeded.test(key)) location?.note('Skep does not need this Traefik label to create routes.');
    else if (key.startsWith('udp.'))
      location?.warn('Skep routes do not support UDP. Publish the port under "ports".');
    else if (/mid+l?e?l?wares?$/.test(key))
      location?.refuse(
        'Unknown label, which may be intended to restrict access. Use traefik.http.routers.NAME.middlewares, or remove it.',
      );
    else location?.warn('This Traefik label is not recognized and is ignored.');
  }
  const all = [newRouters(labels, 'http'), newRouters(labels, 'tcp'), oldRouters(labels)];
  return {
    routers: all.flatMap(({ routers }) => routers),
    backends: all.flatMap(({ backends }) => backends),
  };
}

const locationOf = (settings: Settings, labels: Labels): Location =>
  (find(settings, 'rule') ?? settings[0])?.location ?? labels.location;

function newRouters(owner: Labels, protocol: Router['protocol']): Found {
  const defined = [...byName(under(owner.settings, `${protocol}.services`))];
  // Without labels for a backend, Traefik makes one with the name of the service.
  const backends = (defined.length > 0 ? defined : [[owner.name.toLowerCase(), []] as const]).map(
    ([name, own]): Backend => {
      for (const { key, location } of own)
        if (!key.startsWith('loadbalancer.'))
          location?.warn('Skep supports only Traefik services of type "loadbalancer".');
      return { name: `${protocol} ${name}`, owner, settings: under(own, 'loadbalancer') };
    },
  );
  const routers = [...byName(under(owner.settings, `${protocol}.routers`)).values()].map(
    (settings): Router => {
      const named = valueOf(settings, 'service')
        ?.toLowerCase()
        .replace(/@(docker|swarm)$/, '');
      const backend = named ? `${protocol} ${named}` : backends.length === 1 ? backends[0]?.name : undefined;
      return {
        protocol,
        owner,
        settings,
        location: locationOf(settings, owner),
        parse: parseRule,
        backend,
        inline: [],
      };
    },
  );
  return { routers, backends };
}

/** A segment, as in `traefik.admin.port`, inherits the labels without one. */
function oldRouters(owner: Labels): Found {
  const old = owner.settings.filter(isOld);
  const isPlain = ({ key }: Setting): boolean =>
    /^(frontend\.|backend\.(?!port$|frontend\.)|[^.]+$)/.test(key);
  const plain = old.filter(isPlain);
  const segments = [...byName(old.filter((one) => !isPlain(one)))];
  const hasPlain =
    segments.length === 0
      ? plain.length > 0
      : find(plain, 'frontend.rule') && segments.every(([, own]) => find(own, 'frontend.rule'));
  const all = [...(hasPlain ? [['', []] as const] : []), ...segments].map(([segment, own]) => {
    const merged = [...new Map([...plain, ...own].map((one) => [one.key, one])).values()];
    const parts = merged.flatMap(modernised);
    const name = `old ${valueOf(merged, 'backend') ?? owner.name} ${segment}`;
    const settings = under(parts, 'router');
    const inline = [under(parts, 'middleware')];
    const router: Router = {
      protocol: 'http',
      owner,
      settings,
      location: locationOf([...settings, ...merged], owner),
      parse: parseOldRule,
      backend: name,
      inline,
    };
    return { router, backend: { name, owner, settings: under(parts, 'backend') } };
  });
  return { routers: all.map(({ router }) => router), backends: all.map(({ backend }) => backend) };
}

/** Maps v1 keys to current ones. The first match wins. */
const oldKeys: readonly (readonly [RegExp, string])[] = [
  [/^port$/, 'backend.server.port'],
  [/^protocol$/, 'backend.server.scheme'],
  [/^weight$/, 'backend.server.weight'],
  [/^backend\.loadbalancer\.stick(y|iness)/, 'backend.sticky.cookie'],
  [/^backend\./, 'backend.'],
  [/^frontend\.passhostheader$/, 'backend.passhostheader'],
  [/^frontend\.(rule|entrypoints|priority)$/, 'router.$1'],
  [/^frontend\.redirect\.entrypoint$/, 'middleware.redirectscheme.entrypoint'],
  [/^frontend\.redirect\./, 'middleware.redirectregex.'],
  [/^frontend\.auth\.basic$/, 'middleware.basicauth.users'],
  [/^frontend\.auth\.headerfield$/, 'middleware.basicauth.headerfield'],
  [/^frontend\.auth\.(basic|digest|forward)\./, 'middleware.$1auth.'],
  [/^frontend\.whitelist\.?/, 'middleware.ipallowlist.'],
  [/^frontend\./, 'middleware.'],
];

function modernised({ key, value, location }: Setting): Setting[] {
  const [pattern, instead] = oldKeys.find(([one]) => one.test(key)) ?? [];
  if (pattern === undefined || instead === undefined) return [];
  const modern = key.replace(pattern, instead);
  if (!/\.custom(request|response)headers$/.test(modern)) return [setting(modern, value, location)];
  return value.split('||').map((pair) => {
    const [name, text = ''] = cut(pair, ':');
    return setting(`${modern}.${name.trim()}`, text, location);
  });
}

export interface Reached {
  readonly name: string;
  readonly port: number;
  readonly sticky: boolean;
  readonly http2: boolean;
  readonly proxyProtocol: 'v1' | 'v2' | undefined;
}

const honoured = /^(server\.(port|scheme)|sticky(\.cookie)?|proxyprotocol(\.version)?)$/;

/** How a route reaches a backend, or why it cannot. */
export function reach({ owner, settings }: Backend): Reached | string {
  const scheme = valueOf(settings, 'server.scheme')?.toLowerCase() ?? 'http';
  // `ws` is allowed because a WebSocket starts as an HTTP request.
  if (!['http', 'ws', 'h2c'].includes(scheme) || find(settings, 'server.url'))
    return `routes connect to a service's port using http or h2c, without TLS. Check loadbalancer.server.${find(settings, 'server.url') ? 'url' : 'scheme'}`;
  for (const { key, value, location } of settings) {
    if (honoured.test(key) || (key === 'passhostheader' && isTrue(value))) continue;
    if (key.startsWith('sticky.'))
      location?.warn(
        'Skep sets its own session cookie, which expires when the browser closes. Keep only sticky.cookie=true.',
      );
    else if (key.startsWith('healthcheck.'))
      location?.warn('Skep uses the service\'s "healthcheck" instead of this Traefik health check.');
    else if (key === 'passhostheader' && isFalse(value))
      location?.warn("Instances always receive the client's Host header.");
    else if (key.startsWith('loadbalancer.'))
      location?.note('Skep distributes requests evenly across ready instances.');
    else location?.warn('Skep routes do not support this setting, so it is ignored.');
  }
  const { expose = [], ports = [] } = owner.service;
  const exposed = distinct([
    ...expose.filter((one) => !one.endsWith('/udp')).map((one) => Number.parseInt(one, 10)),
    ...ports.filter(({ protocol }) => protocol === 'tcp').map(({ target }) => target),
  ]);
  const written = valueOf(settings, 'server.port');
  // With host networking or another service's network, the port cannot be inferred from the image.
  const isUnknown = exposed.length === 0 && (owner.service.network_mode ?? 'bridge') !== 'bridge';
  if (written === undefined && (owner.isOfSwarm || isUnknown)) {
    return `no label specifies the port for ${owner.name}. Add traefik.http.services.${owner.name}.loadbalancer.server.port`;
  }
  const port = written === undefined ? (exposed.toSorted((a, b) => a - b)[0] ?? imagePort) : Number(written);
  if (written !== undefined && (!Number.isInteger(port) || port < 1 || port > 65_535))
    return `the port for ${owner.name} must be a number from 1 to 65535`;
  const version = valueOf(settings, 'proxyprotocol.version') === '1' ? 'v1' : 'v2';
  const sticky = isOn(settings, 'sticky') && !isFalse(valueOf(settings, 'sticky.cookie'));
  return {
    name: owner.name,
    port,
    sticky,
    http2: scheme === 'h2c',
    proxyProtocol: isOn(settings, 'proxyprotocol') ? version : undefined,
  };
}
