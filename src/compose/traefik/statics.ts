/** Reports how Skep handles each Traefik setting from flags, environment variables or files. */
import { ipRangeSchema } from '../../model/ip.ts';
import { timeLimitMs } from './own-service.ts';
import { isFalse, isTrue, type Setting, type Settings } from './settings.ts';

export interface Remark {
  readonly setting: Setting;
  readonly severity: 'warning' | 'note';
  readonly text: string;
}

const entry = (rest: string): RegExp => new RegExp(String.raw`^entrypoints\.[^.]+\.(${rest})`);
const resolver = (rest: string): RegExp =>
  new RegExp(String.raw`^(certificatesresolvers\.[^.]+\.)?acme\.(${rest})`);

/** Settings handled or reported elsewhere in the translation. */
const read = [
  entry(
    String.raw`name$|address$|asdefault$|http\.(middlewares|redirections|tls(\.options|\.certresolver)?$)`,
  ),
  entry(String.raw`tls$|tls\.clientca|redirect\.entrypoint$|auth|whitelist|ca\b`),
  /^(providers\.file|file\b|configfile$|defaultentrypoints)|\.exposedbydefault$/,
  /^((http|tcp)\.middlewares|(http|tcp|udp)\.routers|tls\.(options|certificates)|frontends)\b/,
];

/** Settings for things that the edge hosts do automatically. */
const unneeded = [
  /^(providers\.)?(docker|swarm)(\.(endpoint|watch|network|swarmmode\w*|refreshseconds|tls\..*))?$/,
  /^(log(level|\.|$)|debug$|acme$|ping\b|global\.|checknewversion$|sendanonymoususage$|core\.defaultrulesyntax$)/,
  resolver('storage|httpchallenge|tlschallenge|entrypoint|onhostrule|acmelogging'),
];

export const askAdmin = (provider = 'PROVIDER'): string =>
  `The DNS provider cannot be set in a file. Ask an admin to run: skep https dns ${provider} < FILE`;

/** The first match wins, and is reported once for all its keys. */
const leftOut: readonly (readonly [RegExp, string])[] = [
  [/^(api|web)\b/, 'The Traefik dashboard and API are not available. List routes with: skep routes'],
  [/^accesslogs?\b/, "Skep's proxy does not write access logs. For request counts, run: skep routes"],
  [/^metrics\b/, 'Traefik metrics are not available. For request counts, run: skep routes'],
  [
    resolver('email'),
    'The ACME email address cannot be set in a file. Ask an admin to run: skep https set --email ADDRESS',
  ],
  [
    resolver('caserver'),
    'The CA cannot be set in a file. Ask an admin to run: skep https set --directory URL',
  ],
  [
    entry('proxyprotocol'),
    'Trusted PROXY protocol sources cannot be set in a file. See: skep route edge --help',
  ],
  [
    entry(String.raw`http\.tls\.domains`),
    `Skep requests certificates only for route hostnames. ${askAdmin()}`,
  ],
  [
    /^(providers\.)?(docker|swarm)\.constraints|^constraints/,
    "Skep ignores Traefik's provider constraints and creates public routes from all labels. Remove any routers that must stay private.",
  ],
];

export function staticRemarks(settings: Settings): Remark[] {
  const remarks = new Map<string, Remark>();
  const say = (setting: Setting, severity: Remark['severity'], text: string): void =>
    void remarks.set(text, remarks.get(text) ?? { setting, severity, text });
  const provider = settings.find(({ key }) =>
    resolver(String.raw`dnschallenge\.provider|dnsprovider`).test(key),
  );
  const needless: Setting[] = [];
  for (const one of settings) {
    const { key, value } = one;
    const fits = (pattern: RegExp): boolean => pattern.test(key);
    const [, instead] = leftOut.find(([pattern]) => fits(pattern)) ?? [];
    if (fits(entry('address$')) && /\/udp$/i.test(value))
      say(one, 'warning', 'Skep routes do not support UDP. Publish the port under the service\'s "ports".');
    else if (fits(timeLimit)) say(one, ...timeRemark(one));
    else if (read.some(fits) || (isFalse(value) && !key.endsWith('timeout'))) continue;
    else if (unneeded.some(fits)) needless.push(one);
    else if (fits(entry(String.raw`forwardedheaders\.(trustedips|insecure)`))) {
      const problem = trustProblem(one);
      if (problem !== undefined) say(one, 'warning', problem);
    } else if (fits(resolver('dns')))
      say(provider ?? one, 'warning', askAdmin(/^[a-z\d-]{1,40}$/.exec(provider?.value ?? '')?.[0]));
    else
      say(
        one,
        'warning',
        instead ?? `Skep's proxy does not support ${topicOf(one)}, so it is ignored. Remove it.`,
      );
  }
  const topics = [...new Set(needless.map(({ written }) => written.split('.')[0]))];
  if (needless[0])
    say(needless[0], 'note', `These Traefik settings are not needed and are ignored: ${topics.join(', ')}.`);
  return [...remarks.values()];
}

/** Returns the key's leading segments. Deeper ones contain user-chosen names. */
const topicOf = ({ key, written }: Setting): string =>
  written
    .split('.')
    .slice(
      0,
      /^(entrypoints|certificatesresolvers)\./.test(key)
        ? 5
        : /^(providers|experimental|http|tcp|tls)\./.test(key)
          ? 2
          : 1,
    )
    .join('.')
    .slice(0, 120);

function trustProblem({ key, value }: Setting): string | undefined {
  if (key.endsWith('.insecure'))
    return isTrue(value)
      ? undefined
      : 'This must be true or false. Until it is fixed, routes will not trust forwarded headers from any proxy.';
  const wrong = value
    .split(',')
    .find((one) => one.trim() !== '' && !ipRangeSchema.safeParse(one.trim()).success);
  return (
    wrong &&
    `${JSON.stringify(wrong.slice(0, 60))} is not a valid IP address or CIDR range, such as 10.0.0.0/8, so routes will not trust it.`
  );
}

const timeLimit = /^(entrypoints\.[^.]+\.transport\.)?respondingtimeouts\.(read|write)timeout$/;

function timeRemark({ value }: Setting): [Remark['severity'], string] {
  return timeLimitMs(value) === undefined
    ? [
        'warning',
        "Skep routes have a 60s idle timeout and no limit on total request time. To shorten the idle timeout, set the route's timeout in x-skep.",
      ]
    : [
        'note',
        'Skep uses the longest of these timeouts as the route timeout, which limits idle time rather than total request time.',
      ];
}
