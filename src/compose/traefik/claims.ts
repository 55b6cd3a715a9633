/** Converts a router into claims: one route per host and path in its rule. */
import { lrpNameOf } from '../../model/application-names.ts';
import { whyReserved } from '../../model/reserved-ports.ts';
import { anyHost, applicationRouteSchema, barePath, isGuarded, type RouteSpec } from '../../model/route.ts';
import type { Project } from '../read/project.ts';
import { type Location, some } from '../translate/location.ts';
import type { Definitions } from './definitions.ts';
import { type Effects, noEffects } from './effects.ts';
import { type Entrance, entrancesOf } from './entrances.ts';
import { applyNamed, applyOne, onlyToHttps } from './middlewares.ts';
import { isTraefik } from './own-service.ts';
import { pathChanges } from './paths.ts';
import { redirectOf } from './redirect.ts';
import { type Backend, type Reached, type Router, reach } from './routers.ts';
import { asciiHost, type Match, RuleProblem } from './rule.ts';
import { find, isOn, isTrue, listOf, valueOf } from './settings.ts';
import { askAdmin } from './statics.ts';

export interface Claim {
  /** Its `https` is decided later, with all claims for the same requests. */
  readonly route: RouteSpec;
  readonly scheme: Entrance['scheme'];
  readonly toHttps: boolean;
  /** Traefik picks the matching router with the highest priority. */
  readonly priority: number;
  readonly location: Location;
}

export interface Surroundings {
  readonly project: Project;
  readonly definitions: Definitions;
  readonly backends: readonly Backend[];
}

const known =
  /^(rule(syntax)?|entrypoints|middlewares|service|priority|tls(\.(certresolver|options|passthrough|domains.*))?)(\[\d+\])?$/;

export function claimsOf(router: Router, around: Surroundings): Claim[] {
  const { settings, location } = router;
  const backends = around.backends.filter(({ name }) => name === router.backend);
  if (leadsToTraefik(router, backends)) return reportOwn(router, around.definitions) ?? [];
  reportUnknown(router);
  const entrances = entrancesOf(router, around.definitions).map((entrance) => ({
    entrance,
    effects: effectsOf(router, entrance, around),
  }));
  // Dropping a protected router is an error, because its requests would fall through to a broader, unprotected route.
  const leaveOut = (why: string): Claim[] =>
    (entrances.some(({ effects }) => isGuarded(effects.fields))
      ? location.refuse(
          `This Traefik router restricts access, but cannot be converted to a Skep route: ${why}.`,
        )
      : location.warn(`Cannot convert this Traefik router to a Skep route: ${why}.`)) ?? [];
  const rule = valueOf(settings, 'rule');
  if (!rule) return leaveOut('the router has no rule, and Skep does not generate a default hostname');
  const matches = matchesOf(router, rule);
  if (typeof matches === 'string') return leaveOut(matches);
  if (backends.length === 0) {
    return leaveOut(
      router.backend
        ? "the router's service is not defined in this application's labels"
        : 'the labels define multiple services, and the router does not specify which one to use',
    );
  }
  const reached = backends.map(reach);
  const why = reached.find((one) => typeof one === 'string');
  if (why !== undefined) return leaveOut(why);
  reportDomains(router, matches);
  const priority = Number(valueOf(settings, 'priority')) || rule.length;
  const shared = sharedFields(
    around.project.name,
    reached.filter((one) => typeof one !== 'string'),
  );
  return entrances.flatMap(({ entrance, effects }) =>
    matches.flatMap((match) => {
      const own =
        router.protocol === 'tcp'
          ? tcpFields(router, match, entrance)
          : httpFields(match, entrance, effects, location);
      if (typeof own === 'string') return leaveOut(own);
      return own.flatMap(({ toHttps = false, ...fields }): Claim[] => {
        const { data: route, error } = applicationRouteSchema.safeParse(
          defined({ ...shared, ...effects.fields, ...fields }),
        );
        if (route === undefined)
          return location.refuse(`Invalid route: ${issueText(error.issues[0])}.`) ?? [];
        return [
          {
            route,
            scheme: entrance.scheme,
            toHttps: toHttps || effects.toHttps || entrance.redirects,
            priority,
            location,
          },
        ];
      });
    }),
  );
}

const issueText = (issue?: { readonly path: PropertyKey[]; readonly message: string }): string =>
  issue?.path[0] === 'rewrite'
    ? "the router's middlewares rewrite the path more than 8 times, or use prefixes that are too long"
    : `${issue?.path.join('.')} ${issue?.message}`;

const leadsToTraefik = ({ backend }: Router, backends: readonly Backend[]): boolean =>
  backend?.endsWith('@internal') === true ||
  (backends.length > 0 && backends.every(({ owner }) => isTraefik(owner.service)));

function reportOwn({ settings, location }: Router, definitions: Definitions): undefined {
  if (onlyToHttps(listOf(settings, 'middlewares'), definitions))
    return location.note(
      'Skep routes redirect to HTTPS automatically, so this Traefik router is not needed.',
    );
  return location.warn(
    'This router points to Traefik itself, so no route is created. Remove it, and list routes with: skep routes',
  );
}

/** Reports on `tls.domains`. Skep requests certificates by route hostname instead. */
function reportDomains({ settings }: Router, matches: readonly Match[]): void {
  const labels = settings.filter(({ key }) => key.startsWith('tls.domains'));
  const names = labels.flatMap(({ value }) => value.split(',')).map((name) => asciiHost(name.trim()));
  const others = [...new Set(names)].filter(
    (name) => name !== '' && !matches.some(({ host }) => host === name),
  );
  const wildcard = labels.find(({ value }) => value.includes('*.'));
  const location = (wildcard ?? labels[0])?.location;
  if (others.length > 0)
    location?.warn(
      `Skep requests certificates only for route hostnames, not for ${others.slice(0, 3).join(', ').slice(0, 200)}. Remove tls.domains.${wildcard ? ` Hostnames that the CA cannot reach require a DNS challenge. ${askAdmin()}` : ''}`,
    );
  else if (wildcard) location?.note(`Wildcard certificates require a DNS challenge. ${askAdmin()}`);
}

function reportUnknown({ settings }: Router): void {
  for (const one of settings) {
    if (known.test(one.key)) continue;
    if (one.key.startsWith('observability.'))
      one.location?.warn(
        'Skep counts requests for every route, but does not log or trace them. Remove this setting.',
      );
    else
      one.location?.refuse(
        'Unknown router option. A typo here could leave the route unprotected. Fix or remove it.',
      );
  }
}

const defined = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));

function effectsOf(
  { settings, location, protocol, inline }: Router,
  entrance: Entrance,
  { definitions, project }: Surroundings,
): Effects {
  const named = settings.find(({ key }) => key.startsWith('middlewares'));
  const use = {
    definitions,
    project,
    effects: noEffects(),
    location: named?.location ?? location,
    protocol,
    seen: new Set<string>(),
  };
  if (protocol === 'http') applyNamed(entrance.middlewares, 'docker', use);
  applyNamed(listOf(settings, 'middlewares'), 'docker', use);
  for (const middleware of inline) applyOne(middleware, '', 'docker', use);
  return use.effects;
}

function matchesOf({ parse, location }: Router, rule: string): Match[] | string {
  try {
    const matches = parse(rule);
    return matches.length > 0 ? matches : "the router's rule can never match a request";
  } catch (error) {
    if (!(error instanceof RuleProblem)) throw error;
    return error.isMalformed
      ? (location.refuse(`Cannot parse the rule: ${error.message}.`) ?? [])
      : error.message;
  }
}

function sharedFields(application: string, reached: readonly Reached[]) {
  return {
    targets: [
      ...new Map(
        reached.map(({ name, port }) => [name, { guid: lrpNameOf(application, name), port }]),
      ).values(),
    ],
    sticky: reached.some(({ sticky }) => sticky) || undefined,
    http2: reached[0]?.http2 || undefined,
    proxyProtocol: reached[0]?.proxyProtocol,
  };
}

type Fields = { readonly [Key in keyof RouteSpec]?: RouteSpec[Key] | undefined } & {
  readonly toHttps?: boolean;
};

function httpFields(
  { host = anyHost, path = '', strips }: Match,
  entrance: Entrance,
  effects: Effects,
  location: Location,
): Fields[] {
  return pathChanges(effects, path, strips === true).map((change) => ({
    host,
    path: change.path,
    stripPath: (change.strips && barePath(change.path) !== '') || undefined,
    rewrite: some(change.rewrite),
    requestHeaders: some([
      ...(change.prefix && !effects.requestHeaders.has('x-forwarded-prefix')
        ? [{ name: 'X-Forwarded-Prefix', value: change.prefix }]
        : []),
      ...effects.requestHeaders.values(),
    ]),
    responseHeaders: some([...effects.responseHeaders.values()]),
    trustedProxies: trustOf(entrance, effects, location),
    timeoutMs: entrance.timeoutMs,
    ...redirectOf(effects, host, change.path, entrance.scheme === 'http' ? 'http' : 'https'),
  }));
}

/**
 * Skep's access checks use the address forwarded by a trusted proxy, while Traefik's use the connecting address. Where
 * the two differ, keeping the check safe takes precedence over trusting the proxy.
 */
function trustOf(
  { trusts, redirects }: Entrance,
  effects: Effects,
  location: Location,
): string[] | undefined {
  if (redirects) return undefined;
  const { fields, behindProxy, loginTrusts } = effects;
  const trustsAll = trusts?.some((range) => range.endsWith('/0')) === true;
  if (behindProxy !== undefined) {
    if (trusts === undefined || trustsAll || behindProxy.skips.some((one) => !trusts.includes(one)))
      behindProxy.at.refuse(
        "Skep routes accept X-Forwarded-For only from trusted proxies. List them in the entry point's forwardedHeaders.trustedIPs.",
      );
    else
      behindProxy.at.note(
        'The route takes the client IP from the last X-Forwarded-For address that is not a trusted proxy. Clients that connect directly are identified by their own address.',
      );
    return trusts;
  }
  const wouldBeFooled =
    trustsAll && (fields.rateLimit !== undefined || (fields.forwardAuth !== undefined && !loginTrusts));
  if (trusts === undefined || (fields.allowFrom === undefined && !wouldBeFooled)) return trusts;
  return location.warn(
    "This router filters on the connection's source IP, so its route does not trust any proxy. To filter clients behind a proxy, set forwardedHeaders.trustedIPs, and set ipStrategy.depth=1 in the IP allowlist.",
  );
}

function tcpFields(
  { settings }: Router,
  { host = anyHost, path }: Match,
  { port }: Entrance,
): Fields[] | string {
  if (port === undefined)
    return "the port of the router's entry point is not defined. Add Traefik's static configuration with -f";
  if (path !== undefined) return 'TCP routes cannot match a path';
  const hasTls = isOn(settings, 'tls');
  const endsTls = hasTls && !isTrue(find(settings, 'tls.passthrough')?.value);
  if (host === anyHost && endsTls) return 'a hostname is required for the certificate';
  if (host !== anyHost && !hasTls) return 'matching a hostname requires TLS, which this router does not use';
  const reserved =
    port === 80 || (port === 443 && host === anyHost)
      ? 'the port is reserved for HTTP routes'
      : whyReserved(port);
  if (reserved !== undefined) return `it cannot use port ${port}: ${reserved}`;
  return [
    {
      protocol: 'tcp',
      listen: port,
      host: host === anyHost ? undefined : host,
      https: 'off',
      endsTls: endsTls || undefined,
    },
  ];
}
