/** What one router asks for: a route for each host and path of its rule. */
import { lrpNameOf } from '../../../model/application-names.ts';
import { whyReserved } from '../../../model/reserved-ports.ts';
import { anyHost, barePath, coversPath, type RouteSpec, routeSpecSchema } from '../../../model/route.ts';
import { type Spot, some } from '../translate/spot.ts';
import type { Definitions } from './definitions.ts';
import { type Effects, isGuarded, noEffects } from './effects.ts';
import { type Entrance, entrancesOf } from './entrances.ts';
import { applyNamed, applyOne } from './middlewares.ts';
import { isTraefik } from './own-service.ts';
import { redirectOf } from './redirect.ts';
import { type Backend, type Reached, type Router, reach } from './routers.ts';
import { type Match, RuleProblem } from './rule.ts';
import { find, isOn, isTrue, listOf, valueOf } from './settings.ts';

export interface Claim {
  /** Its `https` is decided later, with all claims for the same requests. */
  readonly route: RouteSpec;
  readonly scheme: Entrance['scheme'];
  readonly toHttps: boolean;
  /** Among the routers that fit a request, Traefik takes the highest. */
  readonly priority: number;
  readonly spot: Spot;
}

export interface Surroundings {
  readonly application: string;
  readonly definitions: Definitions;
  readonly backends: readonly Backend[];
}

const known =
  /^(rule(syntax)?|entrypoints|middlewares|service|priority|tls(\.(certresolver|options|passthrough|domains.*))?)(\[\d+\])?$/;

export function claimsOf(router: Router, around: Surroundings): Claim[] {
  const { settings, spot } = router;
  const backends = around.backends.filter(({ name }) => name === router.backend);
  if (
    router.backend?.endsWith('@internal') ||
    (backends.length > 0 && backends.every(({ owner }) => isTraefik(owner.service)))
  ) {
    return spot.note('This router leads to Traefik itself, so it makes no route.') ?? [];
  }
  reportUnknown(router);
  const entrances = entrancesOf(router, around.definitions).map((entrance) => ({
    entrance,
    effects: effectsOf(router, entrance, around),
  }));
  // Requests that lose their router go to a wider route, which does not check them.
  const leaveOut = (why: string): Claim[] =>
    (entrances.some(({ effects }) => isGuarded(effects.fields))
      ? spot.refuse(`This router protects something, and cannot become a route: ${why}.`)
      : spot.warn(`This router makes no route: ${why}.`)) ?? [];
  const rule = valueOf(settings, 'rule');
  if (!rule) return leaveOut('it has no rule, and Skep does not make up a host name');
  const matches = matchesOf(router, rule);
  if (typeof matches === 'string') return leaveOut(matches);
  if (backends.length === 0) {
    return leaveOut(
      router.backend
        ? 'no label of this application defines its service'
        : 'the labels define several services, and it names none',
    );
  }
  const reached = backends.map(reach);
  const why = reached.find((one) => typeof one === 'string');
  if (why !== undefined) return leaveOut(why);
  const priority = Number(valueOf(settings, 'priority')) || rule.length;
  const shared = sharedFields(
    around.application,
    reached.filter((one) => typeof one !== 'string'),
  );
  return entrances.flatMap(({ entrance, effects }) =>
    matches.flatMap((match) => {
      const own =
        router.protocol === 'tcp' ? tcpFields(router, match, entrance) : httpFields(match, entrance, effects);
      if (typeof own === 'string') return leaveOut(own);
      return own.flatMap(({ toHttps = false, ...fields }): Claim[] => {
        const { data: route, error } = routeSpecSchema.safeParse(
          defined({ ...shared, ...effects.fields, ...fields }),
        );
        if (route === undefined)
          return (
            spot.refuse(
              `No route can have this: ${error.issues[0]?.path.join('.')} ${error.issues[0]?.message}.`,
            ) ?? []
          );
        return [
          {
            route,
            scheme: entrance.scheme,
            toHttps: toHttps || effects.toHttps || entrance.redirects,
            priority,
            spot,
          },
        ];
      });
    }),
  );
}

function reportUnknown({ settings }: Router): void {
  for (const one of settings) {
    if (known.test(one.key)) continue;
    if (one.key.startsWith('observability.')) one.spot?.note('Skep counts the requests of every route.');
    else
      one.spot?.refuse(
        'A router has no such setting, and a mistyped one may have protected something. Correct it, or remove it.',
      );
  }
}

const defined = (fields: object): object =>
  Object.fromEntries(Object.entries(fields).filter(([, value]) => value !== undefined));

function effectsOf(
  { settings, spot, protocol, inline }: Router,
  entrance: Entrance,
  { definitions }: Surroundings,
): Effects {
  const named = settings.find(({ key }) => key.startsWith('middlewares'));
  const use = {
    definitions,
    effects: noEffects(),
    spot: named?.spot ?? spot,
    protocol,
    seen: new Set<string>(),
  };
  if (protocol === 'http') applyNamed(entrance.middlewares, 'docker', use);
  applyNamed(listOf(settings, 'middlewares'), 'docker', use);
  for (const middleware of inline) applyOne(middleware, '', 'docker', use);
  return use.effects;
}

function matchesOf({ parse, spot }: Router, rule: string): Match[] | string {
  try {
    const matches = parse(rule);
    return matches.length > 0 ? matches : 'no request can fit its rule';
  } catch (error) {
    if (!(error instanceof RuleProblem)) throw error;
    return error.isMalformed
      ? (spot.refuse(`The rule cannot be read: ${error.message}.`) ?? [])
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
    proxyProtocol: reached[0]?.proxyProtocol,
  };
}

type Fields = { readonly [Key in keyof RouteSpec]?: RouteSpec[Key] | undefined } & {
  readonly toHttps?: boolean;
};

function httpFields(
  { host = anyHost, path = '', strips }: Match,
  { scheme }: Entrance,
  effects: Effects,
): Fields[] {
  const fieldsAt = (at: string, stripPath: boolean): Fields => ({
    host,
    path: at,
    stripPath: (stripPath && barePath(at) !== '') || undefined,
    requestHeaders: some([...effects.requestHeaders.values()]),
    responseHeaders: some([...effects.responseHeaders.values()]),
    ...redirectOf(effects, host, at, scheme === 'http' ? 'http' : 'https'),
  });
  const inner: Fields[] = [];
  let stripsOwn = strips === true;
  for (const { prefixes, at } of effects.strips) {
    for (const prefix of prefixes.filter((one) => one !== '/')) {
      const wide = prefix.endsWith('/') ? prefix.slice(0, -1) : `${prefix}*`;
      if (barePath(wide) === barePath(path).replace(/\/$/, '')) stripsOwn = true;
      // Only some requests of the router have this prefix, so they get a route of their own.
      else if (coversPath(path, wide)) inner.push(fieldsAt(wide, true));
      else if (coversPath(wide, path))
        at.refuse(
          `A route removes its whole path or nothing, but ${prefix} is a part of ${barePath(path)}. Make them the same.`,
        );
    }
  }
  return [fieldsAt(path, stripsOwn), ...inner];
}

function tcpFields(
  { settings }: Router,
  { host = anyHost, path }: Match,
  { port }: Entrance,
): Fields[] | string {
  if (port === undefined)
    return "no file has the port of its entry point. Add Traefik's static settings with -f";
  if (path !== undefined) return 'TCP has no paths';
  const hasTls = isOn(settings, 'tls');
  const endsTls = hasTls && !isTrue(find(settings, 'tls.passthrough')?.value);
  if (host === anyHost && endsTls) return 'Skep needs a host name for the certificate';
  if (host !== anyHost && !hasTls) return 'only TLS tells a host name, and the router has no TLS';
  const reserved =
    port === 80 || (port === 443 && host === anyHost) ? 'HTTP routes use it' : whyReserved(port);
  if (reserved !== undefined) return `it cannot have port ${port}: ${reserved}`;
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
