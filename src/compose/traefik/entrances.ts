/** Resolves a router's entry points: their port, TLS mode and middlewares. */
import { some } from '../translate/location.ts';
import type { Definitions } from './definitions.ts';
import type { Router } from './routers.ts';
import { find, isOn, isTrue, listOf, type Settings, under, valueOf } from './settings.ts';

export interface Entrance {
  /** Undefined if unknown. */
  readonly port: number | undefined;
  /** `unknown` if the router has no entry point and Traefik's static configuration is unavailable. */
  readonly scheme: 'http' | 'https' | 'unknown';
  /** Whether it redirects all clients to HTTPS. */
  readonly redirects: boolean;
  readonly middlewares: readonly string[];
  /** The proxies whose `X-Forwarded-For` is trusted. */
  readonly trusts?: string[] | undefined;
  readonly timeoutMs?: number | undefined;
}

const webName = /^(web|http)s?[-_]?(in)?(secured?|ssl|tls)?$/;
const giveSettings = 'Deploy the Traefik stack first, or add its static configuration with -f.';

function namesOf({ settings, protocol }: Router, definitions: Definitions) {
  const named = listOf(settings, 'entrypoints').map((name) => name.toLowerCase());
  const known = definitions.entryPoints();
  const of = (name: string): Settings => definitions.get(`${name}@entrypoint`).found ?? [];
  const defaults = known.filter((name) => isTrue(valueOf(of(name), 'default')));
  const open = known.filter((name) => !find(of(name), 'closed'));
  const web = open.filter((name) => /^(80|443)$/.test(valueOf(of(name), 'port') ?? ''));
  // A router without entry points listens on all of them. Restricted ones add nothing to the open ones.
  const names =
    [named, defaults, protocol === 'http' ? web : [], open, known].find((list) => list.length > 0) ?? [];
  return { names, open };
}

export function entrancesOf(router: Router, definitions: Definitions): Entrance[] {
  const { settings, protocol } = router;
  const location = find(settings, 'entrypoints')?.location ?? router.location;
  const hasTls = isOn(settings, 'tls');
  const { names, open } = namesOf(router, definitions);
  if (hasTls) checkTlsOptions(valueOf(settings, 'tls.options'), router, definitions);
  if (names.length === 0)
    return [{ port: undefined, scheme: hasTls ? 'https' : 'unknown', redirects: false, middlewares: [] }];
  return names.flatMap((name): Entrance[] => {
    const { found, conflict } = definitions.get(`${name}@entrypoint`);
    if (conflict !== undefined)
      location.refuse(
        `Entry point ${name} has conflicting definitions in ${conflict}. Add the correct configuration with -f.`,
      );
    if (found === undefined) {
      const isSecure = /secure|https|ssl|tls/.test(name);
      if (webName.test(name))
        return [
          {
            port: isSecure ? 443 : 80,
            scheme: isSecure || hasTls ? 'https' : 'http',
            redirects: false,
            middlewares: [],
          },
        ];
      if (protocol === 'tcp')
        return (
          location.warn(
            `The port for entry point ${name} is not defined, so no route is created. ${giveSettings}`,
          ) ?? []
        );
      return (
        location.refuse(
          `Traefik entry point ${name} is not defined, so Skep cannot tell whether it is meant to be public. ${giveSettings}`,
        ) ?? []
      );
    }
    const closed = valueOf(found, 'closed');
    if (closed !== undefined) {
      if (names.some((other) => open.includes(other))) return [];
      location.refuse(
        `Entry point ${name} ${closed}, but routes are exposed on every edge host. Use a public entry point, and protect the router with ipallowlist.`,
      );
    }
    if (closed === undefined && find(found, 'unpublished'))
      location.warn(
        'Traefik does not publish any ports here, but Skep exposes this route on every edge host.',
      );
    const port = Number(valueOf(found, 'port'));
    if (protocol === 'http' && port !== 80 && port !== 443)
      location.warn(`Entry point ${name} uses port ${port}, but HTTP routes listen on 80 and 443.`);
    const isSecure = isTrue(valueOf(found, 'tls'));
    if (isSecure && !hasTls && protocol === 'http')
      checkTlsOptions(valueOf(found, 'options'), router, definitions);
    const redirects = isTrue(valueOf(found, 'redirects'));
    return [
      {
        port,
        scheme: isSecure || hasTls ? 'https' : 'http',
        redirects,
        middlewares: listOf(found, 'middlewares'),
        trusts: some(listOf(found, 'trusts')),
        timeoutMs: Number(valueOf(found, 'timeout')) || undefined,
      },
    ];
  });
}

/** Checks the TLS options, which may require client certificates. */
function checkTlsOptions(
  written: string | undefined,
  { settings, location: ruleLocation }: Router,
  definitions: Definitions,
): void {
  if (isTrue(valueOf(settings, 'tls.passthrough'))) return;
  const name = (written ?? 'default').toLowerCase().replace(/@.*/, '');
  const location = find(settings, 'tls.options')?.location ?? ruleLocation;
  const { found, conflict } = definitions.get(`${name}@tls`);
  if (found === undefined && name === 'default') return;
  if (found === undefined || conflict !== undefined) {
    location.refuse(
      `TLS options ${name} may require client certificates. Add the file that defines them with -f.`,
    );
  } else if (under(found, 'clientauth').length > 0) {
    location.refuse(
      `TLS options ${name} request client certificates, which routes do not support. Use a TCP route to pass TLS through to the service.`,
    );
  } else location.warn(`TLS options ${name} are ignored; routes accept TLS 1.2 and later. Remove them.`);
}
