/**
 * A deployment may skip services, with `skep up SERVICE` or an inactive profile. Its revision still covers the whole
 * application and records those services as they are running, so that a rollback restores what actually ran.
 */
import { SkepError } from '../../base/core/errors.ts';
import {
  type ApplicationSecret,
  type ApplicationService,
  type ApplicationSpec,
  withNeeded,
} from '../../model/application.ts';
import type { Application, Revision } from '../../model/application-record.ts';
import { type DesiredLrp, type DesiredLrpSpec, desiredLrpSpecSchema } from '../../model/desired-lrp.ts';
import { routeName, routeSpecSchema } from '../../model/route.ts';
import { secretText, usesOf, usesOfOne } from '../../model/secret-use.ts';
import { volumeMounts } from '../../model/volume-use.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { isApplying, ownLrp } from '../records/applications.ts';
import type { ComparedSecret } from './secrets.ts';

/** What a deployment leaves unchanged. */
export interface Kept {
  /** Keyed by LRP name. */
  readonly lrps: ReadonlyMap<string, DesiredLrp>;
  readonly routes: ReadonlySet<string>;
  readonly volumes: ReadonlySet<string>;
}

interface Narrowing {
  readonly state: ClusterState;
  readonly application: Application | undefined;
  readonly current: Revision | undefined;
  readonly only?: readonly string[] | undefined;
  readonly noDeps?: boolean | undefined;
  readonly keep?: readonly string[] | undefined;
}

interface Parts extends Narrowing {
  readonly file: ApplicationSpec;
  /** The services that are updated to match the file. */
  readonly chosen: readonly ApplicationService[];
  readonly staying: readonly ApplicationService[];
}

export function withKept(file: ApplicationSpec, narrowing: Narrowing): { spec: ApplicationSpec; kept: Kept } {
  const { state, application, current, only, keep = [] } = narrowing;
  const unknown = only?.find((name) => !file.services.some((one) => one.name === name));
  if (unknown !== undefined)
    throw new SkepError('InvalidRequest', `${file.name} has no service ${unknown}`, { field: 'spec' });
  const chosen = only === undefined ? file.services : selectedIn(file, narrowing);
  const running = (application?.services ?? []).flatMap(({ name, guid }) => {
    const stays = (only !== undefined || keep.includes(name)) && !guidsOf(chosen).has(guid);
    const lrp = stays ? ownLrp(state, file.name, guid) : undefined;
    return lrp === undefined ? [] : [{ name, lrp }];
  });
  const lrps = new Map(running.map(({ lrp }) => [lrp.guid, lrp]));
  if (only === undefined && lrps.size === 0)
    return { spec: file, kept: { lrps, routes: new Set(), volumes: new Set() } };
  const staying = running.map(({ name, lrp }) => serviceOf(name, lrp, current));
  const parts = { ...narrowing, file, chosen, staying };
  const all = [...chosen.map((service) => (only ? withPortsInUse(service, parts) : service)), ...staying];
  const [routes, volumes] = [routesOf(parts), volumesOf(parts)];
  const networks = new Set(all.flatMap(({ lrp }) => lrp.networks?.map(({ name }) => name) ?? []));
  const external = new Set([...file.externalNetworks, ...(current?.externalNetworks ?? [])]);
  return {
    spec: {
      ...file,
      services: all.map((service) => withoutLostNeeds(service, all)),
      routes: [...routes.changed, ...routes.kept],
      volumes: [...volumes.changed, ...volumes.kept],
      secrets: secretsOf(parts),
      middlewares: { ...(only && current?.middlewares), ...file.middlewares },
      externalNetworks: [...external].filter((name) => networks.has(name)),
    },
    kept: {
      lrps,
      routes: new Set(routes.kept.map(routeName)),
      volumes: volumes.keptNames,
    },
  };
}

const selectedIn = (
  { services }: ApplicationSpec,
  { only = [], noDeps }: Pick<Narrowing, 'only' | 'noDeps'>,
) => (noDeps ? services.filter(({ name }) => only.includes(name)) : withNeeded(services, only));

/** Keeps the ports that unchanged services connect to, even if the client could not read their configuration. */
function withPortsInUse(service: ApplicationService, { current, staying }: Parts): ApplicationService {
  const { lrp } = service;
  const before = current?.services.find(({ name }) => name === service.name);
  const lost = (before?.dialled ?? []).filter(
    ({ by, port }) =>
      staying.some(({ name }) => name === by) && !lrp.expose?.some((one) => one.port === port),
  );
  const ports = (before?.lrp.expose ?? []).filter(({ port }) => lost.some((one) => one.port === port));
  if (ports.length === 0 || lrp.networkMode !== undefined) return service;

  const expose = [...(lrp.expose ?? []), ...ports].sort((a, b) => a.port - b.port);
  return { ...service, lrp: { ...lrp, expose }, dialled: [...service.dialled, ...lost] };
}

export const withoutKeptVolumes = (revision: Revision, { volumes }: Kept): Revision => ({
  ...revision,
  volumes: revision.volumes.filter(({ name }) => !volumes.has(name)),
});

const guidsOf = (services: readonly ApplicationService[]): Set<string> =>
  new Set(services.map(({ lrp }) => lrp.guid));

/** An LRP as a client would send it. */
export function askedFor(lrp: DesiredLrp, applied: Pick<DesiredLrpSpec, 'instances'>): DesiredLrpSpec {
  const asked = Object.entries(lrp).filter(([field]) => Object.hasOwn(desiredLrpSpecSchema.shape, field));
  // Skep manages the instance count of global and autoscaled services.
  const instances =
    lrp.everyCell === true ? 1 : lrp.autoscale === undefined ? lrp.instances : applied.instances;
  return { ...(Object.fromEntries(asked) as DesiredLrpSpec), instances };
}

/** The service may be missing from the revision if a failed deployment did not remove it. */
function serviceOf(name: string, running: DesiredLrp, current: Revision | undefined): ApplicationService {
  const applied = current?.services.find(({ lrp }) => lrp.guid === running.guid);
  const lrp = askedFor(running, applied?.lrp ?? running);
  const { canary, ...update } = applied?.update ?? {};
  // The service may have been scaled down, and a rollback rejects a canary that covers every instance.
  const hasRoom = canary !== undefined && (canary < lrp.instances || lrp.everyCell || lrp.autoscale);
  return {
    name,
    dependsOn: [],
    dialled: [],
    ...applied,
    lrp,
    update: { ...update, ...(hasRoom && { canary }) },
  };
}

const withoutLostNeeds = (service: ApplicationService, all: readonly ApplicationService[]) => ({
  ...service,
  dependsOn: service.dependsOn.filter((on) =>
    all.some(({ name, lrp }) => name === on.service && (on.condition !== 'completed' || lrp.completes)),
  ),
});

/**
 * A route is updated from the file if it targets a selected service. Unselected services are never added as targets.
 */
function routesOf({ state, application, only, file, chosen, staying }: Parts) {
  const [changes, stays, inFile] = [guidsOf(chosen), guidsOf(staying), guidsOf(file.services)];
  const live = (name: string) => state.edge.routes.get(name)?.value;
  const changed = file.routes.flatMap((route) => {
    const targets = route.targets.filter(({ guid }) => changes.has(guid));
    const others = (live(routeName(route))?.targets ?? []).filter(
      ({ guid }) => stays.has(guid) && (!inFile.has(guid) || route.targets.some((one) => one.guid === guid)),
    );
    return targets.length === 0 ? [] : [{ ...route, targets: [...targets, ...others] }];
  });
  const names = new Set(changed.map(routeName));
  const others = (application?.routes ?? []).flatMap((name) => (names.has(name) ? [] : (live(name) ?? [])));
  const kept: typeof changed = [];
  for (const route of others.map((one) => routeSpecSchema.parse(one))) {
    const targets = route.targets.filter(({ guid }) => stays.has(guid) || (only && changes.has(guid)));
    // Without `only`, a target that was removed from the route in the file is also removed in the cluster.
    const isWhole = only !== undefined || targets.length === route.targets.length;
    if (targets.length > 0) (isWhole ? kept : changed).push({ ...route, targets });
  }
  return { changed, kept };
}

function volumesOf({ current, only, file, chosen, staying }: Parts) {
  const mounts = (services: Parts['chosen'], name: string): boolean =>
    services.some(({ lrp }) => volumeMounts(lrp).some(({ volume }) => volume === name));
  const changed = file.volumes.filter(({ name }) => only === undefined || mounts(chosen, name));
  const kept = (current?.volumes ?? []).filter(
    ({ name }) => !changed.some((one) => one.name === name) && mounts(staying, name),
  );
  // This includes volumes without settings, which would otherwise get the application's failover.
  const keptNames = staying
    .flatMap(({ lrp }) => volumeMounts(lrp).map(({ volume }) => volume))
    .filter((name) => !changed.some((one) => one.name === name) && !mounts(chosen, name));
  return { changed, kept, keptNames: new Set([...kept.map(({ name }) => name), ...keptNames]) };
}

/** Secrets that only unselected services use carry no value, so they keep the stored one. */
function secretsOf({ application, current, file, chosen, staying }: Parts): ApplicationSecret[] {
  const own = new Set(
    [...(application?.secrets ?? []), ...(current?.secrets.filter((one) => !one.external) ?? [])].map(
      secretText,
    ),
  );
  const stored = staying
    .flatMap(({ lrp }) => usesOf(lrp))
    .map(({ kind, name }) => ({
      kind,
      name,
      ...(!own.has(secretText({ kind, name })) && { external: true }),
    }));
  const given = file.secrets.filter((secret) => chosen.some(({ lrp }) => usesOfOne(lrp, secret).length > 0));
  return [...new Map([...stored, ...given].map((one) => [secretText(one), one])).values()];
}

/** Warns about mismatches between the unchanged and the updated parts of the application. */
export function keptWarnings(
  file: ApplicationSpec,
  { lrps, routes }: Kept,
  { application, only, noDeps }: Narrowing,
  secrets: readonly ComparedSecret[],
): string[] {
  const chosen = selectedIn(file, { only, noDeps }).map(({ name }) => name);
  const nameOf = (guid: string) => application?.services.find((one) => one.guid === guid)?.name;
  const values = [...lrps.values()].flatMap((lrp) =>
    secrets
      .filter((one) => one.change && usesOfOne(lrp, one).some(({ signal }) => signal === undefined))
      .map((one) => `${nameOf(lrp.guid)} keeps the old value of ${secretText(one)}`),
  );
  const ports = file.services.flatMap(({ name, lrp: { guid }, dialled }) => {
    const lrp = lrps.get(guid);
    const isClosed = (port: number) =>
      lrp !== undefined && lrp.networkMode !== 'host' && !lrp.expose?.some((one) => one.port === port);
    return dialled
      .filter(({ by, port }) => chosen.includes(by) && isClosed(port))
      .map(({ by, port }) => `${by} connects to port ${port} on ${name}, which is not exposed yet`);
  });
  const left = [...(only ? routes : [])]
    .filter((name) => !file.routes.some((route) => routeName(route) === name))
    .map((name) => `route ${name} is kept, although it is not defined in the Compose files`);
  const open = (application && isApplying(application) ? application.apply.steps : [])
    .filter(({ state, action }) => state === 'waiting' && action !== 'keep')
    .filter(({ kind, name }) => only !== undefined && (kind === 'route' || !chosen.includes(name)))
    .map(
      ({ kind, name }) =>
        `this cancels the deployment in progress, which has not yet applied ${kind} ${name}`,
    );
  const way = only ? "'skep up' without service names" : "'skep up' with the service's profile enabled";
  return [...values, ...ports, ...left, ...open].map((text) => `${text}. To fix this, run ${way}`);
}
