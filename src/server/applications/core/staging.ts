/** Isolates the deployments of a staging copy, whatever their Compose file says. */

import type { ApplicationService, ApplicationSpec } from '../../../model/application.ts';
import type { Staging } from '../../../model/application-record.ts';
import { pickFields } from '../../../model/definition.ts';
import type { RouteSpec } from '../../../model/route.ts';
import { serviceNames } from '../../../model/service.ts';
import { volumeMounts } from '../../../model/volume-use.ts';
import { copyOf, instancesOf, otherNames } from './copy-of.ts';

/** The route settings that are safe to copy. The password replaces any other login. */
const routeFields = [
  'protocol',
  'path',
  'targets',
  'https',
  'stripPath',
  'sticky',
  'timeoutMs',
  'maxBodyBytes',
  'allowFrom',
  'requestHeaders',
  'responseHeaders',
  'proxyProtocol',
  'http2',
  'trustedProxies',
  'rewrite',
] as const;

/** The routes of one hostname: the preferred one, or else the first that serves its root path. */
export function siteRoutes(routes: readonly RouteSpec[], preferred?: string): RouteSpec[] {
  const served = routes.filter(({ protocol, redirect }) => protocol === 'http' && redirect === undefined);
  const main =
    served.find(({ host }) => host === preferred) ?? served.find(({ path }) => path === '') ?? served[0];
  return served.filter(({ host }) => host === main?.host);
}

function routesOf({ name, services, routes }: ApplicationSpec, { host, hash, target }: Staging): RouteSpec[] {
  const guard = { host, users: [{ name, hash }] };
  const served = services.find(
    (service) => service.name === target?.service && service.lrp.networkMode !== 'none',
  );
  if (target === undefined || served === undefined)
    return siteRoutes(routes, host).map((route) => ({ ...pickFields(route, routeFields), ...guard }));

  const targets = [{ guid: served.lrp.guid, port: target.port, weight: 100 }];
  return [{ protocol: 'http', path: '', https: 'redirect', targets, ...guard }];
}

/** A route can only lead to a port that its service exposes. */
function withTargetPort({ name, lrp }: ApplicationService, { target }: Staging): ApplicationService['lrp'] {
  if (target?.service !== name) return lrp;
  return { ...lrp, expose: [...(lrp.expose ?? []), { port: target.port, protocol: 'tcp' }] };
}

/**
 * Returns the spec without its ways to reach or affect anything outside the copy, and notes on what is left out.
 * Isolating the result again changes nothing.
 */
export function isolate(spec: ApplicationSpec, staging: Staging): { spec: ApplicationSpec; notes: string[] } {
  const notes: string[] = [];
  const taken = new Set(spec.services.flatMap(({ lrp }) => serviceNames(lrp)));

  const services = spec.services.map((original): ApplicationService => {
    const { schedules, lrp: real, update, ...service } = original;
    const lacks = new Set(schedules?.length ? ['its schedules'] : []);
    const lrp = copyOf(withTargetPort(original, staging), {
      guid: real.guid,
      domain: spec.name,
      instances: instancesOf(real),
      aliases: otherNames(real, staging.of).filter((name) => !taken.has(name) && taken.add(name)),
      hasDriver: (name) => spec.volumes.some((volume) => volume.name === name && volume.driver !== undefined),
      lacks: (what) => void lacks.add(what),
    });
    if (lacks.size > 0) notes.push(`${service.name} runs without ${[...lacks].join(', and without ')}`);
    const { canary: _canary, ...policy } = update;
    return { ...service, lrp, update: policy };
  });

  // The other settings could adopt the original's Docker volume, or fill the standby host and the backup target.
  const mounted = new Set(services.flatMap(({ lrp }) => volumeMounts(lrp).map(({ volume }) => volume)));
  const volumes = [...mounted].map((name) => ({
    name,
    backup: 'off' as const,
    ...pickFields(spec.volumes.find((volume) => volume.name === name) ?? { fill: undefined }, ['fill']),
  }));

  const routes = routesOf(spec, staging);
  if (routes.length === 0) notes.push(`no service has an HTTP route, so ${staging.host} is not served`);
  const own = pickFields(spec, ['name', 'secrets', 'withoutRestartPolicy']);
  return { spec: { ...own, services, volumes, routes, middlewares: {}, externalNetworks: [] }, notes };
}
