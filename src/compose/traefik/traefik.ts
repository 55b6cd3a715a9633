/** Converts Traefik labels to routes, and omits any Traefik service in the file. */

import { isRecord } from '../../base/core/collections.ts';
import { applicationLimits, lrpNameOf } from '../../model/application-names.ts';
import { imagePort, type RouteSpec, routeName } from '../../model/route.ts';
import type { Finding } from '../read/finding.ts';
import type { Project, Service } from '../read/project.ts';
import type { Reading } from '../read/reading.ts';
import { distinct, Location } from '../translate/location.ts';
import { type Claim, claimsOf } from './claims.ts';
import { Definitions, type Stored } from './definitions.ts';
import { withLoginLrp } from './login.ts';
import { isKnownKind } from './middlewares.ts';
import { entryPointsOf, isTraefik, staticSettingsOf, withoutServices } from './own-service.ts';
import { type Labels, routersOf } from './routers.ts';
import { byName, find, isFalse, isTrue, type Settings, settingsOf, under, valueOf } from './settings.ts';
import { settle } from './settle.ts';
import { staticRemarks } from './statics.ts';

export interface Routing {
  /** The project to translate, with routes added and with Traefik and its exclusive resources removed. */
  readonly reading: Reading;
  readonly routes: readonly RouteSpec[];
  /** Definitions that other applications may reference. */
  readonly middlewares: Stored;
  readonly findings: readonly Finding[];
}

export interface Elsewhere {
  /** Settings from Traefik's configuration files. */
  readonly files: Settings;
  /** Other applications' stored definitions, by application name. */
  readonly applications: ReadonlyMap<string, Stored>;
}

export const hasTraefikLabels = ({ services }: Project): boolean =>
  Object.values(services).some(({ labels, deploy }) =>
    Object.keys({ ...labels, ...deploy?.labels }).some((key) => /^traefik\./i.test(key)),
  );

export function routingOf(reading: Reading, { files, applications }: Elsewhere): Routing {
  const { project, sources } = reading;
  const findings: Finding[] = [];
  const top = new Location(sources, findings);
  const own = Object.entries(project.services).filter(([, service]) => isTraefik(service));
  const definitions = new Definitions(applications);
  const flags = own.map(([name, service]) => staticSettingsOf(service, top.at('services', name)));
  for (const { setting, severity, text } of flags.flatMap(staticRemarks))
    setting.location?.say(severity, text);
  const statics = flags.map((settings) => [...settings, ...files]);
  for (const [at, settings] of (own.length > 0 ? statics : [files]).entries()) {
    for (const [name, entryPoint] of entryPointsOf(settings, own[at]?.[1])) {
      definitions.add(`${name}@entrypoint`, own[at] ? `service ${own[at][0]}` : 'a file', entryPoint);
    }
    const isExplicit = settings.some(({ key, value }) => key.endsWith('.exposedbydefault') && isFalse(value));
    if (isExplicit) definitions.add('docker@provider', 'Traefik', settingsOf({ exposedByDefault: 'false' }));
  }
  addMiddlewares(definitions, project, files, 'a file', '@file');
  for (const [name, options] of byName(under(files, 'tls.options')))
    definitions.add(`${name}@tls`, 'a file', options);
  const needsEnable = definitions.get('docker@provider').found !== undefined;
  const enabled = withinLimit(labelsOf(project, top), top).filter((labels) => isEnabled(labels, needsEnable));
  for (const { name, settings } of enabled)
    addMiddlewares(definitions, project, settings, `service ${name}`, '');
  const routes = settle(allClaims(enabled, project, definitions));
  if (own.length === 0 && files.length === 0 && routes.some(({ trustedProxies }) => trustedProxies))
    noteForeignEntryPoints(top, applications);
  for (const [at, [name, service]] of own.entries()) {
    const location = top.at('services', name);
    location.note(
      'Skep does not deploy Traefik itself. Its built-in proxy serves the routes, and certificates are obtained automatically.',
    );
    if (files.length === 0 && hasFiles(service, statics[at] ?? [])) {
      location.refuse(
        'Traefik uses configuration files that may restrict access to the routes. Add each file with -f.',
      );
    }
  }
  const middlewares = definitions.stored(
    (name, key) => /@(entrypoint|provider)$/.test(name) || isKnownKind(key),
  );
  const rest =
    own.length === 0
      ? project
      : withoutServices(
          project,
          own.map(([name]) => name),
        );
  return {
    reading: { ...reading, project: withRoutes(rest, routes, middlewares) },
    routes,
    middlewares,
    findings: distinct(findings),
  };
}

function noteForeignEntryPoints(top: Location, applications: Elsewhere['applications']): void {
  for (const [name, stored] of applications) {
    if (!Object.keys(stored).some((key) => key.endsWith('@entrypoint'))) continue;
    top
      .at('services')
      .note(
        `Routes trust the proxies listed in the Traefik entry points of ${name}, even after that application is stopped. To stop trusting them: skep down ${name} --forget`,
      );
  }
}

function hasFiles({ volumes = [], configs = [] }: Service, settings: Settings): boolean {
  const targets = [...volumes, ...configs].map(({ target, source }) => target ?? source ?? '');
  return (
    settings.some(({ key }) => /^(providers\.file|file$|file\.|configfile$)/.test(key)) ||
    targets.some((target) => /(traefik\.(ya?ml|toml)|^\/etc\/traefik\/?)$/.test(target))
  );
}

/** Adds the result under `x-skep` for the translation. Invalid existing values are kept, so they are still rejected. */
function withRoutes(project: Project, routes: readonly RouteSpec[], middlewares: Stored): Project {
  const services = Object.assign(Object.create(null), project.services) as Record<string, Service>;
  for (const [name, service] of Object.entries(project.services)) {
    const added = routes.flatMap((route) => {
      const { protocol: _protocol, host: _host, path: _path, listen: _listen, targets, ...settings } = route;
      const target = targets.find(({ guid }) => guid === lrpNameOf(project.name, name));
      const port = target?.port === imagePort ? undefined : target?.port;
      return target ? { name: routeName(route), port, ...settings } : [];
    });
    const extension = service['x-skep'] ?? {};
    const given: unknown = isRecord(extension) ? (extension['routes'] ?? []) : undefined;
    if (added.length > 0 && Array.isArray(given))
      services[name] = { ...service, 'x-skep': { ...extension, routes: [...given, ...added] } };
  }
  const extension = project['x-skep'] ?? {};
  const given: unknown = isRecord(extension) ? (extension['middlewares'] ?? {}) : undefined;
  if (Object.keys(middlewares).length === 0 || !isRecord(given)) return { ...project, services };
  return { ...project, services, 'x-skep': { ...extension, middlewares: { ...middlewares, ...given } } };
}

function addMiddlewares(
  definitions: Definitions,
  project: Project,
  settings: Settings,
  by: string,
  suffix: string,
): void {
  for (const [protocol, prefix] of [
    ['http', ''],
    ['tcp', 'tcp:'],
  ]) {
    for (const [name, one] of byName(under(settings, `${protocol}.middlewares`))) {
      if (name !== '') definitions.add(`${prefix}${name}${suffix}`, by, withLoginLrp(one, project));
    }
  }
}

function labelsOf(project: Project, top: Location): Labels[] {
  return Object.entries(project.services).flatMap(([name, service]) =>
    [false, true].flatMap((isOfSwarm) => {
      const location = top.at('services', name, ...(isOfSwarm ? ['deploy'] : []), 'labels');
      const settings = under(
        settingsOf((isOfSwarm ? service.deploy : service)?.labels ?? {}, location),
        'traefik',
      );
      return settings.length === 0 ? [] : { name, service, settings, location, isOfSwarm };
    }),
  );
}

const maxLabels = 4_000;

function withinLimit(all: Labels[], top: Location): Labels[] {
  if (all.reduce((sum, { settings }) => sum + settings.length, 0) <= maxLabels) return all;
  return (
    top
      .at('services')
      .refuse(`The file has more than ${maxLabels} Traefik labels. Split it into multiple applications.`) ??
    []
  );
}

function isEnabled({ settings, location }: Labels, needsEnable: boolean): boolean {
  const enable = find(settings, 'enable');
  if (enable === undefined ? !needsEnable : isTrue(enable.value)) return true;
  if (enable !== undefined && !isFalse(enable.value)) enable.location?.refuse('This must be true or false.');
  else if (enable === undefined)
    location.warn('These labels require traefik.enable=true, so no route is created.');
  else if (settings.length > 1) enable.location?.note('No route is created from the other Traefik labels.');
  return false;
}

function allClaims(enabled: readonly Labels[], project: Project, definitions: Definitions): Claim[] {
  const found = enabled.map((labels) => ({ labels, ...routersOf(labels) }));
  const around = { project, definitions, backends: found.flatMap(({ backends }) => backends) };
  const routers = found.flatMap((one) => one.routers);
  for (const { labels, backends, routers: own } of found) {
    const isUsed =
      own.length > 0 || routers.some(({ backend }) => backends.some(({ name }) => name === backend));
    const asks =
      isTrue(valueOf(labels.settings, 'enable')) || backends.some(({ settings }) => settings.length > 0);
    if (isUsed || !asks || isTraefik(labels.service)) continue;
    labels.location.warn(
      'No router points to this service. Unlike Traefik, Skep does not generate a default hostname, so no route is created.',
    );
  }
  const claims: Claim[] = [];
  for (const router of routers) {
    claims.push(...claimsOf(router, around));
    if (claims.length > 5 * applicationLimits.routes) {
      return (
        router.location.refuse(
          `An application can have at most ${applicationLimits.routes} routes. Split the file into multiple applications.`,
        ) ?? []
      );
    }
  }
  return claims;
}
