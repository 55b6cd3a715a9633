/** Handles a Traefik service in the Compose file: reads its entry points and omits the service. */

import { ipRangeSchema } from '../../model/ip.ts';
import { durationMs } from '../../model/units.ts';
import type { Named, Project, Service } from '../read/project.ts';
import { cut, type Location } from '../translate/location.ts';
import {
  byName,
  isOn,
  isTrue,
  listOf,
  type Setting,
  type Settings,
  setting,
  under,
  valueOf,
} from './settings.ts';

export const isTraefik = ({ image = '' }: Service): boolean => /(^|\/)traefik(:[^/]*|@.*)?$/.test(image);

/** Reads the static configuration from the service's flags and environment. */
export function staticSettingsOf(
  { command = [], entrypoint = [], environment = {} }: Service,
  location: Location,
): Setting[] {
  const variables = Object.entries(environment).flatMap(([name, value]) =>
    name.startsWith('TRAEFIK_')
      ? setting(
          name.slice('TRAEFIK_'.length).replaceAll('_', '.'),
          value ?? '',
          location.at('environment', name),
        )
      : [],
  );
  const words = [...entrypoint, ...command];
  const flags = words.flatMap((word, at) => {
    if (!word.startsWith('--')) return [];
    const next = words[at + 1];
    const [key, value = next === undefined || next.startsWith('-') ? 'true' : next] = cut(word.slice(2), '=');
    const own =
      at < entrypoint.length ? location.at('entrypoint', at) : location.at('command', at - entrypoint.length);
    return key.toLowerCase() === 'entrypoints' ? oldEntryPoint(value, own) : setting(key, value, own);
  });
  return [...variables, ...flags];
}

/** Parses a Traefik v1 entry point, such as `Name:https Address::443 TLS`. */
function oldEntryPoint(text: string, location: Location): Setting[] {
  const pairs = text
    .replace(/^['"]|['"]$/g, '')
    .split(/\s+/)
    .map((word) => cut(word, ':'));
  const name = pairs.find(([key]) => key.toLowerCase() === 'name')?.[1] ?? '';
  return pairs.map(([key, value = 'true']) => setting(`entrypoints.${name}.${key}`, value, location));
}

const [usualTimeoutMs, longestTimeoutMs] = [60_000, 86_400_000];

/**
 * Converts a Traefik request time limit (0 means none) to a route timeout. Returns undefined if it is below the default
 * idle timeout, where it would cut off responses that Traefik waited for.
 */
export function timeLimitMs(text: string): number | undefined {
  const ms = durationMs(/^\d+$/.test(text) ? `${text}s` : text);
  if (ms === undefined || (ms > 0 && ms < usualTimeoutMs)) return undefined;
  return Math.min(Math.round(ms) || longestTimeoutMs, longestTimeoutMs);
}

function trustedOf(own: Settings): string[] {
  if (isTrue(valueOf(own, 'forwardedheaders.insecure'))) return ['0.0.0.0/0', '::/0'];
  return listOf(own, 'forwardedheaders.trustedips').flatMap((one) => ipRangeSchema.safeParse(one).data ?? []);
}

/**
 * Extracts each entry point's route settings. `port` is the port that clients connect to. `closed` describes an access
 * restriction that a route cannot reproduce.
 */
export function entryPointsOf(settings: Settings, traefik: Service | undefined): Map<string, Setting[]> {
  const defaults = listOf(settings, 'defaultentrypoints').map((name) => name.toLowerCase());
  const entryPoints = new Map<string, Setting[]>();
  for (const [name, own] of byName(under(settings, 'entrypoints'))) {
    const [, address = '', port, protocol] =
      /^(.*):(\d+)(?:\/(tcp|udp))?$/i.exec(valueOf(own, 'address') ?? '') ?? [];
    if (port === undefined || protocol?.toLowerCase() === 'udp') continue;
    const published = traefik?.ports?.find((one) => one.target === Number(port) && one.protocol === 'tcp');
    const bound = [address, published?.host_ip ?? ''].find((one) => !/^(|0\.0\.0\.0|\[?::\]?)$/.test(one));
    const isUnpublished = traefik !== undefined && traefik.network_mode !== 'host' && published === undefined;
    const hasOldGuard = ['auth', 'whitelist', 'whitelistsourcerange', 'ca', 'tls.clientca'].some((key) =>
      own.some((one) => one.key.replace(/\[\d+\]$/, '') === key || one.key.startsWith(`${key}.`)),
    );
    // Version 1 has one set of limits for all entry points.
    const limits = [...under(own, 'transport.respondingtimeouts'), ...under(settings, 'respondingtimeouts')]
      .filter(({ key }) => /^(read|write)timeout$/.test(key))
      .flatMap(({ value }) => timeLimitMs(value) ?? []);
    const fields = {
      port: cut(published?.published || port, '-')[0],
      tls: (isOn(own, 'http.tls') || isOn(own, 'tls') || port === '443') && 'true',
      redirects: (isOn(own, 'http.redirections') || isOn(own, 'redirect.entrypoint')) && 'true',
      default: (isTrue(valueOf(own, 'asdefault')) || defaults.includes(name)) && 'true',
      middlewares: listOf(own, 'http.middlewares').join(','),
      options: valueOf(own, 'http.tls.options'),
      trusts: trustedOf(own).join(','),
      timeout: limits.length > 0 && String(Math.max(...limits)),
      unpublished: isUnpublished && 'true',
      closed:
        (bound && `listens only on ${bound}`) ||
        (isUnpublished && traefik.ports !== undefined && 'is not published') ||
        (hasOldGuard && 'has its own access control'),
    };
    entryPoints.set(
      name,
      Object.entries(fields).flatMap(([key, value]) => (value ? setting(key, value) : [])),
    );
  }
  return entryPoints;
}

const keep = <T>(all: Named<T>, isKept: (name: string) => boolean): Named<T> =>
  Object.assign(
    Object.create(null),
    Object.fromEntries(Object.entries(all).filter(([name]) => isKept(name))),
  );

const usesOf = (service: Service) => ({
  networks: Object.keys(service.networks ?? {}),
  volumes: (service.volumes ?? []).map(({ source }) => source),
  secrets: [...(service.secrets ?? []), ...(service.build?.secrets ?? [])].map(({ source }) => source),
  configs: (service.configs ?? []).map(({ source }) => source),
});

/** Also removes resources that only these services use. */
export function withoutServices(project: Project, names: readonly string[]): Project {
  const stays = (name: string): boolean => !names.includes(name);
  const services = Object.create(null) as Record<string, Service>;
  for (const [name, service] of Object.entries(keep(project.services, stays))) {
    services[name] = service.depends_on
      ? { ...service, depends_on: keep(service.depends_on, stays) }
      : service;
  }
  const theirs = Object.values(keep(project.services, (name) => !stays(name))).map(usesOf);
  const ours = Object.values(services).map(usesOf);
  const rest = (['networks', 'volumes', 'secrets', 'configs'] as const).flatMap((section) => {
    const isUsedBy = (users: typeof ours, name: string): boolean =>
      users.some((uses) => uses[section].includes(name));
    const all = project[section];
    return all ? [[section, keep(all, (name) => isUsedBy(ours, name) || !isUsedBy(theirs, name))]] : [];
  });
  return { ...project, ...Object.fromEntries(rest), services };
}
