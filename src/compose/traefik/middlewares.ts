/** Applies middlewares. Rejects any unsupported one that might restrict access. */

import { didYouMean } from '../../base/core/words.ts';
import { isIpv6Range, networkRange } from '../../model/ip.ts';
import { hashKindOf, isTooSlow } from '../../model/password-hash.ts';
import { routeShape } from '../../model/route.ts';
import { durationMs } from '../../model/units.ts';
import type { Project } from '../read/project.ts';
import { cut, type Location } from '../translate/location.ts';
import type { Definitions } from './definitions.ts';
import type { Apply, Effects, Voice } from './effects.ts';
import { headers } from './headers.ts';
import { forwardAuth } from './login.ts';
import { addPrefix, replacePath, replacePathRegex, stripPrefix, stripPrefixRegex } from './paths.ts';
import { besides, byName, isFalse, isTrue, listOf, type Settings, valueOf } from './settings.ts';

const basicAuth: Apply = (settings, { fields, requestHeaders }, at) => {
  for (const one of besides(settings, /^(users(\[\d+\])?|removeheader)$/)) {
    if (one.key === 'realm')
      at(one).warn('Skep uses the route name as the basic authentication realm. Remove this setting.');
    else if (one.key === 'usersfile')
      at(one).refuse('Skep cannot read files inside the Traefik container. List the entries under "users".');
    else
      at(one).refuse(
        `Skep routes do not support ${one.written}. Remove it only if the application does not depend on it.`,
      );
  }
  if (isTrue(valueOf(settings, 'removeheader')))
    requestHeaders.set('authorization', { name: 'Authorization', value: '' });
  const voice = at(settings.find(({ key }) => /^users(\[|$)/.test(key)));
  if (fields.users !== undefined)
    voice.refuse(
      'A Skep route supports one list of basic authentication users, but this Traefik router has two. Remove one.',
    );
  const lines = listOf(settings, 'users');
  if (lines.length === 0 && valueOf(settings, 'usersfile') === undefined)
    voice.refuse('The list of basic authentication users is empty.');
  fields.users = lines.flatMap((line, index) => {
    const [name, written = ''] = cut(line, ':');
    // Traefik reads only the first 60 characters, the length of a bcrypt hash.
    const hash = written.startsWith('$2') ? written.slice(0, 60) : written;
    const who = `user ${index + 1} in the list`;
    if (isTooSlow(hash))
      return (
        voice.refuse(
          `The password hash for ${who} is too slow to verify. Regenerate it with: htpasswd -nB NAME`,
        ) ?? []
      );
    if (hashKindOf(hash) === undefined || !routeShape.users.safeParse([{ name, hash }]).success) {
      const dollars = 'In a Compose file, escape each $ as $$. In .env, put the value in single quotes.';
      return voice.refuse(`The entry for ${who} is not in htpasswd's NAME:HASH format. ${dollars}`) ?? [];
    }

    return { name, hash };
  });
};

const allowList: Apply = (settings, effects, at) => {
  const { fields } = effects;
  for (const one of besides(settings, /^sourcerange(\[\d+\])?$/)) {
    if (one.key === 'rejectstatuscode')
      at(one).warn('Clients blocked by the IP allowlist always receive HTTP status 403.');
    else if (
      (one.key === 'ipstrategy.depth' && one.value === '1') ||
      one.key.startsWith('ipstrategy.excludedips')
    )
      effects.behindProxy = { skips: listOf(settings, 'ipstrategy.excludedips'), at: at(one) };
    else
      at(one).refuse(
        'Skep routes take the client IP from the last X-Forwarded-For address that is not a trusted proxy. List every proxy in forwardedHeaders.trustedIPs, and set ipStrategy.depth=1.',
      );
  }
  const voice = at(settings.find(({ key }) => key.startsWith('sourcerange')));
  if (fields.allowFrom !== undefined)
    voice.refuse('A route supports one IP allowlist, but this router has two. Remove one.');
  const ranges = listOf(settings, 'sourcerange');
  if (ranges.length === 0) voice.refuse('The IP allowlist is empty.');
  // Routes also listen on IPv6, which any allowlist would close.
  if (['0.0.0.0/0', '::/0'].every((everyone) => ranges.includes(everyone))) return;
  fields.allowFrom = ranges.filter((range) => {
    if (networkRange(range) !== undefined) return true;
    if (isIpv6Range(range))
      voice.warn(`Route allowlists support only IPv4, so clients in ${range} will be denied access.`);
    else
      voice.refuse(
        `${JSON.stringify(range.slice(0, 60))} is not a valid IP address or CIDR range, such as 10.0.0.0/8.`,
      );
    return false;
  });
};

const rateLimit: Apply = (settings, { fields }, at) => {
  const average = Number(valueOf(settings, 'average') ?? 0);
  const period = valueOf(settings, 'period') ?? '1s';
  const perSecond =
    (1_000 * average) / (durationMs(/^\d+$/.test(period) ? `${period}s` : period) ?? Number.NaN);
  const others = besides(settings, /^(average|period|burst)$/);
  if (average === 0 && others.length === 0) return;
  if (others.length > 0 || !(perSecond >= 1 && perSecond <= 1_000_000)) {
    at(others[0]).refuse(
      'Rate limits must be per client address and allow at least 1 request per second. Change or remove this limit.',
    );
    return;
  }
  const most = Math.ceil(Math.max(perSecond, Number(valueOf(settings, 'burst')) || 1));
  if (most !== perSecond)
    at().warn(
      `Skep routes have no separate burst limit, so the rate limit is set to ${most} requests per second per client address.`,
    );
  fields.rateLimit = Math.min(most, fields.rateLimit ?? most);
};

const buffering: Apply = (settings, { fields }, at) => {
  const most = Number(valueOf(settings, 'maxrequestbodybytes') ?? 0);
  if (most !== 0) fields.maxBodyBytes = most;
  const [other] = besides(settings, /^maxrequestbodybytes$/);
  if (other)
    at(other).warn(
      'Skep routes stream request and response bodies without buffering. Only maxRequestBodyBytes applies.',
    );
};

const redirectScheme: Apply = (settings, effects, at) => {
  const scheme = valueOf(settings, 'scheme') ?? (valueOf(settings, 'entrypoint') && 'https');
  if (scheme?.toLowerCase() === 'https') effects.toHttps = true;
  else at().warn('Skep routes support only HTTP-to-HTTPS redirects, so this redirect is ignored.');
  if ((valueOf(settings, 'port') ?? '443') !== '443') at().warn('Skep routes always redirect to port 443.');
};

const leftOut =
  (instead: string): Apply =>
  (_settings, _effects, at) =>
    at().warn(`This is ignored. ${instead}`);

const kinds = new Map<string, Apply>([
  ['basicauth', basicAuth],
  ['ipallowlist', allowList],
  ['ipwhitelist', allowList],
  ['headers', headers],
  ['ratelimit', rateLimit],
  ['buffering', buffering],
  ['redirectscheme', redirectScheme],
  ['redirectregex', (settings, { redirects }, at) => redirects.push({ settings, at: at() })],
  ['stripprefix', stripPrefix],
  ['stripprefixregex', stripPrefixRegex],
  ['addprefix', addPrefix],
  ['replacepath', replacePath],
  ['replacepathregex', replacePathRegex],
  ['forwardauth', forwardAuth],
  ['compress', leftOut('Skep passes responses to clients unchanged.')],
  ['contenttype', leftOut('Skep passes responses to clients unchanged.')],
  ['errors', leftOut("Clients see the application's own error pages.")],
  ['retry', leftOut('Skep always retries requests that fail to reach an instance.')],
  ['circuitbreaker', leftOut('Instances that fail their health check do not receive requests.')],
  ['inflightreq', leftOut('Skep does not limit concurrent requests.')],
  ['inflightconn', leftOut('Skep does not limit concurrent connections.')],
]);

/** Values of unknown middleware kinds are never used, and may be a plugin's API keys. */
export const isKnownKind = (key: string): boolean => kinds.has(cut(key, '.')[0]) || key.startsWith('chain.');

export interface Use {
  readonly definitions: Definitions;
  readonly project: Project;
  readonly effects: Effects;
  /** The label that names the middlewares. */
  readonly location: Location;
  readonly protocol: 'http' | 'tcp';
  /** Each middleware is applied once per router, which also breaks cyclic chains. */
  readonly seen: Set<string>;
}

const toHttpsByName =
  /^(https?[-_]?)?(redirect|redir)([-_]?(to)?[-_]?https)?$|^(force|to)[-_]?https$|^https[-_]?only$/;

/** Whether these middlewares only redirect to HTTPS, which routes do automatically. */
export const onlyToHttps = (names: readonly string[], definitions: Definitions): boolean =>
  names.length > 0 &&
  names.every((written) => {
    const key = written.toLowerCase().replace(/@(docker|swarm)$/, '');
    const { found } = definitions.get(key);
    return (
      found?.every((one) => one.key.startsWith('redirectscheme.')) ?? toHttpsByName.test(cut(key, '@')[0])
    );
  });

/** @param provider the default provider for names without `@` */
export function applyNamed(names: readonly string[], provider: string, use: Use): void {
  for (const written of names) {
    const [name, at = provider] = cut(written.toLowerCase(), '@');
    const key = `${use.protocol === 'tcp' ? 'tcp:' : ''}${name}${/^(docker|swarm)$/.test(at) ? '' : `@${at}`}`;
    if (use.seen.has(key)) continue;
    if (use.seen.size > 100) return use.location.refuse('A router can have at most 100 middlewares.');
    use.seen.add(key);
    const { found, conflict } = use.definitions.get(key);
    if (conflict !== undefined)
      use.location.refuse(`Middleware ${written} has conflicting definitions in ${conflict}. Remove one.`);
    else if (found !== undefined) applyOne(found, written, at, use);
    else if (toHttpsByName.test(name) && name.includes('https')) {
      use.effects.toHttps = true;
      use.location.note(
        `Middleware ${written} is not defined. Based on its name, Skep treats it as an HTTPS redirect.`,
      );
    } else {
      const meant = didYouMean(key, use.definitions.names());
      const where =
        'Deploy the stack that defines the middleware first, or add the Traefik configuration file with -f';
      use.location.refuse(
        `Middleware ${written} is not defined, and may restrict access. ${where}${meant ? `. Or ${meant}` : '.'}`,
      );
    }
  }
}

export function applyOne(middleware: Settings, name: string, provider: string, use: Use): void {
  for (const [kind, settings] of byName(middleware)) {
    const at = (one = settings[0]): Voice => {
      const say = (severity: 'refuse' | 'warn' | 'note') => (text: string) =>
        use.location[severity](`Middleware ${name}: ${text}`);
      return one?.location ?? { refuse: say('refuse'), warn: say('warn'), note: say('note') };
    };
    const apply = kinds.get(kind);
    if (kind === 'chain') applyNamed(listOf(settings, 'middlewares'), provider, use);
    else if (apply) apply(settings, use.effects, at, use.project);
    else if (settings.every(({ value }) => isFalse(value))) continue;
    else
      at().refuse(`Skep routes do not support ${kind}. Remove it only if it is not used to restrict access.`);
  }
}
