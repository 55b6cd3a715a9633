/** Applies middlewares. One that may protect something and cannot be honoured is refused. */

import { didYouMean } from '../../base/core/words.ts';
import { isIpv6Range, networkRange } from '../../model/ip.ts';
import { hashKindOf, isTooSlow } from '../../model/password-hash.ts';
import { routeShape } from '../../model/route.ts';
import type { Project } from '../read/project.ts';
import { durationMs } from '../read/units.ts';
import { cut, type Spot } from '../translate/spot.ts';
import type { Definitions } from './definitions.ts';
import type { Apply, Effects, Voice } from './effects.ts';
import { headers } from './headers.ts';
import { forwardAuth } from './login.ts';
import { addPrefix, replacePath, replacePathRegex, stripPrefix, stripPrefixRegex } from './paths.ts';
import { besides, byName, isFalse, isTrue, listOf, type Settings, valueOf } from './settings.ts';

const basicAuth: Apply = (settings, { fields, requestHeaders }, at) => {
  for (const one of besides(settings, /^(users(\[\d+\])?|removeheader)$/)) {
    if (one.key === 'realm') at(one).warn('The login shows the name of the route instead. Remove this.');
    else if (one.key === 'usersfile')
      at(one).refuse('Skep cannot read a file in the container of Traefik. Put its lines into "users".');
    else
      at(one).refuse(
        `Routes have nothing like ${one.written}, and the application may rely on it. Remove it if it does not.`,
      );
  }
  if (isTrue(valueOf(settings, 'removeheader')))
    requestHeaders.set('authorization', { name: 'Authorization', value: '' });
  const voice = at(settings.find(({ key }) => /^users(\[|$)/.test(key)));
  if (fields.users !== undefined)
    voice.refuse('A route has one list of users, but this router has two. Keep one.');
  const lines = listOf(settings, 'users');
  if (lines.length === 0 && valueOf(settings, 'usersfile') === undefined)
    voice.refuse('The list of users is empty.');
  fields.users = lines.flatMap((line, index) => {
    const [name, written = ''] = cut(line, ':');
    // Traefik reads only the 60 characters that a hash of bcrypt has.
    const hash = written.startsWith('$2') ? written.slice(0, 60) : written;
    const who = `user ${index + 1} of the list`;
    if (isTooSlow(hash))
      return (
        voice.refuse(`The hash of ${who} is too slow to check. Make it again with: htpasswd -nB NAME`) ?? []
      );
    if (hashKindOf(hash) === undefined || !routeShape.users.safeParse([{ name, hash }]).success) {
      const dollars = 'In a Compose file, write each $ as $$. In .env, put the value in single quotes.';
      return voice.refuse(`The entry of ${who} is not NAME:HASH as htpasswd makes it. ${dollars}`) ?? [];
    }

    return { name, hash };
  });
};

const allowList: Apply = (settings, effects, at) => {
  const { fields } = effects;
  for (const one of besides(settings, /^sourcerange(\[\d+\])?$/)) {
    if (one.key === 'rejectstatuscode') at(one).warn('Other addresses get the status 403.');
    else if (
      (one.key === 'ipstrategy.depth' && one.value === '1') ||
      one.key.startsWith('ipstrategy.excludedips')
    )
      effects.behindProxy = { skips: listOf(settings, 'ipstrategy.excludedips'), at: at(one) };
    else
      at(one).refuse(
        'Routes check the last address that is no trusted proxy. Name every proxy in forwardedHeaders.trustedIPs, and write ipStrategy.depth=1.',
      );
  }
  const voice = at(settings.find(({ key }) => key.startsWith('sourcerange')));
  if (fields.allowFrom !== undefined)
    voice.refuse('A route has one list of addresses, but this router has two. Keep one.');
  const ranges = listOf(settings, 'sourcerange');
  if (ranges.length === 0) voice.refuse('The list of addresses is empty.');
  fields.allowFrom = ranges.filter((range) => {
    if (networkRange(range) !== undefined) return true;
    if (isIpv6Range(range)) voice.warn(`Routes list only IPv4 addresses, so ${range} is kept out.`);
    else voice.refuse(`${JSON.stringify(range.slice(0, 60))} is no address or range such as 10.0.0.0/8.`);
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
      'A route limits the requests of one address in one second, to 1 or more. Write such a limit, or remove this one.',
    );
    return;
  }
  const most = Math.ceil(Math.max(perSecond, Number(valueOf(settings, 'burst')) || 1));
  if (most !== perSecond)
    at().warn(`Routes know no burst, so an address may send ${most} requests in every second.`);
  fields.rateLimit = Math.min(most, fields.rateLimit ?? most);
};

const buffering: Apply = (settings, { fields }, at) => {
  const most = Number(valueOf(settings, 'maxrequestbodybytes') ?? 0);
  if (most !== 0) fields.maxBodyBytes = most;
  const [other] = besides(settings, /^maxrequestbodybytes$/);
  if (other) at(other).warn('Routes pass bodies on as they come. Only maxRequestBodyBytes counts.');
};

const redirectScheme: Apply = (settings, effects, at) => {
  const scheme = valueOf(settings, 'scheme') ?? (valueOf(settings, 'entrypoint') && 'https');
  if (scheme?.toLowerCase() === 'https') effects.toHttps = true;
  else at().warn('Routes redirect only to HTTPS, so Skep leaves this out.');
  if ((valueOf(settings, 'port') ?? '443') !== '443') at().warn('Routes redirect to port 443.');
};

const leftOut =
  (instead: string): Apply =>
  (_settings, _effects, at) =>
    at().warn(`Skep leaves this out. ${instead}`);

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
  ['compress', leftOut('Answers stay as the application sends them.')],
  ['contenttype', leftOut('Answers stay as the application sends them.')],
  ['errors', leftOut('Clients see the error pages of the application.')],
  ['retry', leftOut('A request that has reached no instance is always tried again.')],
  ['circuitbreaker', leftOut('An instance that fails its health check gets no requests.')],
  ['inflightreq', leftOut('The number of open requests has no limit.')],
  ['inflightconn', leftOut('The number of open connections has no limit.')],
]);

/** The values of other kinds are never used, and may be keys of a plugin. */
export const isKnownKind = (key: string): boolean => kinds.has(cut(key, '.')[0]) || key.startsWith('chain.');

export interface Use {
  readonly definitions: Definitions;
  readonly project: Project;
  readonly effects: Effects;
  /** The label that names the middlewares. */
  readonly spot: Spot;
  readonly protocol: 'http' | 'tcp';
  /** Each middleware counts once for a router, which also ends a chain that names itself. */
  readonly seen: Set<string>;
}

const toHttpsByName =
  /^(https?[-_]?)?(redirect|redir)([-_]?(to)?[-_]?https)?$|^(force|to)[-_]?https$|^https[-_]?only$/;

/** Whether these middlewares only send clients to HTTPS, as routes do by themselves. */
export const onlyToHttps = (names: readonly string[], definitions: Definitions): boolean =>
  names.length > 0 &&
  names.every((written) => {
    const key = written.toLowerCase().replace(/@(docker|swarm)$/, '');
    const { found } = definitions.get(key);
    return (
      found?.every((one) => one.key.startsWith('redirectscheme.')) ?? toHttpsByName.test(cut(key, '@')[0])
    );
  });

/** @param provider of whoever names them: a name without `@` is looked up there */
export function applyNamed(names: readonly string[], provider: string, use: Use): void {
  for (const written of names) {
    const [name, at = provider] = cut(written.toLowerCase(), '@');
    const key = `${use.protocol === 'tcp' ? 'tcp:' : ''}${name}${/^(docker|swarm)$/.test(at) ? '' : `@${at}`}`;
    if (use.seen.has(key)) continue;
    if (use.seen.size > 100) return use.spot.refuse('A router can have 100 middlewares at most.');
    use.seen.add(key);
    const { found, conflict } = use.definitions.get(key);
    if (conflict !== undefined)
      use.spot.refuse(`The middleware ${written} is defined in different ways by ${conflict}. Keep one.`);
    else if (found !== undefined) applyOne(found, written, at, use);
    else if (toHttpsByName.test(name) && name.includes('https')) {
      use.effects.toHttps = true;
      use.spot.note(
        `No file defines the middleware ${written}. By its name, Skep takes it for a redirect to HTTPS.`,
      );
    } else {
      const meant = didYouMean(key, use.definitions.names());
      const where = "Apply the stack that defines it first, or add Traefik's own file with -f";
      use.spot.refuse(
        `No file defines the middleware ${written}, and it may protect something. ${where}${meant ? `. Or ${meant}` : '.'}`,
      );
    }
  }
}

export function applyOne(middleware: Settings, name: string, provider: string, use: Use): void {
  for (const [kind, settings] of byName(middleware)) {
    const at = (one = settings[0]): Voice => {
      const say = (severity: 'refuse' | 'warn' | 'note') => (text: string) =>
        use.spot[severity](`Middleware ${name}: ${text}`);
      return one?.spot ?? { refuse: say('refuse'), warn: say('warn'), note: say('note') };
    };
    const apply = kinds.get(kind);
    if (kind === 'chain') applyNamed(listOf(settings, 'middlewares'), provider, use);
    else if (apply) apply(settings, use.effects, at, use.project);
    else if (settings.every(({ value }) => isFalse(value))) continue;
    else
      at().refuse(
        `Routes have nothing like ${kind}, and it may protect something. Remove it if it does not.`,
      );
  }
}
