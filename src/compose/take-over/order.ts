/** Decides when each old service stops, and what Skep runs until then. */
import type { ApplicationService, ApplicationSpec } from '../../model/application.ts';
import { serviceNamesOf } from '../../model/application-names.ts';
import { systemPath } from '../../model/host-mounts.ts';
import { rolloutAtOnceMax } from '../../model/rollout.ts';
import { allMounts, volumeMounts } from '../../model/volume-use.ts';
import type { Project } from '../read/project.ts';
import { textsOf } from '../translate/dialled.ts';
import { joinsNetwork, type Old, type OldMount } from './old.ts';

/**
 * When an old service stops:
 * - `first`: before Skep starts anything, because the cell cannot prevent two writers or the new service also needs the
 * port
 * - `volume`: once the new service is waiting only for its Docker volume
 * - `port`: once the new service is ready without the port
 * - `last`: once everything is ready
 */
export type Turn = 'first' | 'volume' | 'port' | 'last';

export const serviceFor = (
  { services }: ApplicationSpec,
  { key }: Pick<Old, 'key'>,
): ApplicationService | undefined =>
  services.find(({ name }) => name === key) ?? services.find((one) => serviceNamesOf(one).includes(key));

/** The container that replaces an old service: a service's main container, or a sidecar. */
export function memberFor(spec: ApplicationSpec, old: Pick<Old, 'key'>) {
  const service = serviceFor(spec, old);
  return service?.name === old.key
    ? service.lrp
    : service?.lrp.sidecars?.find(({ name }) => name === old.key);
}

/** Groups the services so that each stops before those it depends on, as in `docker compose down`. */
export function inStopOrder(project: Project, olds: readonly Old[]): Old[][] {
  const needed = olds.filter(({ key }) =>
    olds.some((other) => project.services[other.key]?.depends_on?.[key]),
  );
  if (needed.length === olds.length) return olds.length === 0 ? [] : [needed];
  return [olds.filter((old) => !needed.includes(old)), ...inStopOrder(project, needed)];
}

const withoutSpaces = (text: string | undefined) => text?.replace(/\s/g, '');

/** Finds the Compose volume that corresponds to this Docker volume. */
export function entryOf({ services, volumes }: ApplicationSpec, { isVolume, source }: OldMount) {
  const entry = volumes.find(({ adopt }) => isVolume && withoutSpaces(adopt) === withoutSpaces(source));
  const isMounted = services.some(({ lrp }) =>
    volumeMounts(lrp).some(({ volume }) => volume === entry?.name),
  );
  return isMounted ? entry : undefined;
}

export const holdsData = ({ isVolume, isReadOnly, source, target }: OldMount): boolean =>
  !isReadOnly && (isVolume || !(systemPath.test(source) || target.startsWith('/run/secrets/')));

const portText = ({
  hostPort,
  protocol = 'tcp',
}: {
  hostPort?: number | undefined;
  protocol?: string | undefined;
}) => `${hostPort}/${protocol}`;

const portsOf = ({ lrp }: ApplicationService): string[] =>
  [...(lrp.service?.publish ?? []), ...lrp.fixedPorts].map(portText);

export const heldPorts = ({ services }: ApplicationSpec, { ports }: Old): string[] =>
  [...new Set(ports)].filter((port) => services.some((one) => portsOf(one).includes(port)));

export function turnOf(spec: ApplicationSpec, old: Old): Turn {
  if (old.stopsFirst) return 'first';

  const isAdopted = (mount: OldMount): boolean => {
    const entry = entryOf(spec, mount);
    return entry !== undefined && entry.driver === undefined;
  };
  const own = serviceFor(spec, old)?.lrp;
  // Single files are uploaded with the application, so the new service does not write to the original.
  const isShared = (mount: OldMount): boolean =>
    holdsData(mount) &&
    !isAdopted(mount) &&
    (mount.isVolume
      ? entryOf(spec, mount) !== undefined
      : allMounts(own ?? {}).some(({ path }) => path === mount.target));
  const hasPorts = heldPorts(spec, old).length > 0;
  if (old.mounts.some(isShared) || own?.networkMode === 'host') return 'first';
  // If a replica is missing, Swarm could start it just after the cell's check.
  if (old.mounts.some(isAdopted)) return hasPorts || (old.isUp && !old.isSteady) ? 'first' : 'volume';
  return hasPorts ? 'port' : 'last';
}

/** Whether the text has the name as a word, as `DB_HOST=db` and `postgres://db:5432` do. */
export const mentions = (text: string, names: readonly string[]): boolean =>
  text
    .toLowerCase()
    .split(/[^\w.-]+/)
    .some((word) => names.some((name) => [name, `tasks.${name}`].some((one) => one.toLowerCase() === word)));

/**
 * New services cannot reach old ones, so each waits for the stateful services it mentions, and client-facing services
 * wait for all of them. Until then, the old service keeps using the old data.
 */
export function withOrder(spec: ApplicationSpec, project: Project, olds: readonly Old[]): ApplicationSpec {
  const withData = olds
    .filter((old) => ['first', 'volume'].includes(turnOf(spec, old)))
    .flatMap((old) => serviceFor(spec, old) ?? []);
  const needs = new Map(spec.services.map(({ name, dependsOn }) => [name, [...dependsOn]]));
  const reaches = (from: string, to: string, seen = new Set<string>()): boolean =>
    from === to ||
    (!seen.has(from) && (needs.get(from) ?? []).some(({ service }) => reaches(service, to, seen.add(from))));
  const wait = (name: string, service: string): void => {
    const own = needs.get(name) ?? [];
    if (reaches(service, name) || own.some((one) => one.service === service && one.condition !== 'started'))
      return;
    needs.set(name, [...own.filter((one) => one.service !== service), { service, condition: 'healthy' }]);
  };
  for (const { name, lrp, dependsOn } of spec.services) {
    const text = serviceNamesOf({ name, lrp })
      .flatMap((one) => textsOf(project.services[one] ?? {}))
      .join(' ');
    for (const other of withData) {
      const names = [other.name, ...(other.lrp.service?.aliases ?? [])];
      if (mentions(text, names) || dependsOn.some(({ service }) => service === other.name))
        wait(name, other.name);
    }
  }
  for (const { name, lrp } of spec.services) {
    if (!spec.routes.some(({ targets }) => targets.some(({ guid }) => guid === lrp.guid))) continue;
    for (const other of withData) wait(name, other.name);
  }
  return {
    ...spec,
    services: spec.services.map((one) => ({ ...one, dependsOn: needs.get(one.name) ?? [] })),
  };
}

/** Exposes ports only inside the application while the old services still hold them on the hosts. */
export function withoutPorts(spec: ApplicationSpec, olds: readonly Old[]): ApplicationSpec {
  const held = olds.flatMap(({ ports }) => ports);
  const isFree = (port: Parameters<typeof portText>[0]): boolean => !held.includes(portText(port));
  const services = spec.services.map((service) => {
    const { lrp } = service;
    if (!portsOf(service).some((port) => held.includes(port))) return service;
    const publish = lrp.service?.publish?.filter(isFree) ?? [];
    const own = lrp.service && {
      service: { ...lrp.service, publish: publish.length > 0 ? publish : undefined },
    };
    const inside = [...(lrp.service?.publish ?? []), ...lrp.fixedPorts]
      .filter((port) => !isFree(port))
      .map(({ containerPort: port, protocol = 'tcp' }) => ({ port, protocol }));
    const all = new Map(
      [...(lrp.expose ?? []), ...inside].map((one) => [`${one.port}/${one.protocol}`, one]),
    );
    const expose = lrp.networkMode === undefined ? [...all.values()] : undefined;
    return { ...service, lrp: { ...lrp, ...own, expose, fixedPorts: lrp.fixedPorts.filter(isFree) } };
  });
  return { ...spec, services };
}

/** Adding a host port requires new containers. Nothing serves the port until they run, so replace them all at once. */
export function inOneStep(spec: ApplicationSpec): ApplicationSpec {
  const update = { atOnce: rolloutAtOnceMax, steadyMs: 1_000, watchMs: 0 };
  return { ...spec, services: spec.services.map((one) => ({ ...one, update })) };
}

/** Whether a rollback can restart the old service while Skep is still running, because it has no data or ports. */
export const returnsEarly = (spec: ApplicationSpec, old: Old): boolean =>
  turnOf(spec, old) === 'last' && !joinsNetwork(old);
