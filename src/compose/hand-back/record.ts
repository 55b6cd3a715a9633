/** Describes a Compose project's containers for the migration record. */

import type { InspectedProject } from '../../api/applications/compose-projects.ts';
import { type ApplicationSpec, inDependencyOrder } from '../../model/application.ts';
import type { CellId } from '../../model/ids.ts';
import type { MigratedMount, OriginalContainer, OriginalProject } from '../../model/migration.ts';
import { type Container, nameOf, projectLabel } from '../import/engine.ts';

interface Service {
  readonly key: string;
  readonly containers: readonly Container[];
}

type Dependency = ApplicationSpec['services'][number]['dependsOn'][number];

/** Builds the body of `saveMigration`. Call it before any container is stopped. */
export function originalProject(
  host: CellId,
  spec: ApplicationSpec,
  services: readonly Service[],
  sources: InspectedProject['sources'] = {},
): OriginalProject & { isRunning: boolean } {
  const all = services.flatMap(({ containers }) => containers);
  const isRunning = all.some(({ State }) => State.Running);

  const nodes = services.map((one) => ({
    ...one,
    name: one.key,
    dependsOn: dependenciesOf(spec, one, services),
  }));
  const oneShots = nodes.flatMap(({ dependsOn }) =>
    dependsOn.filter(({ condition }) => condition === 'completed'),
  );
  // Services in a dependency cycle start last.
  const ordered = [...new Set([...inDependencyOrder(nodes), ...nodes])];

  const containers = ordered.flatMap(({ key, containers, dependsOn }) =>
    containers
      .toSorted((a, b) => a.Name.localeCompare(b.Name, 'en', { numeric: true }))
      .map(
        (container, index): OriginalContainer => ({
          id: container.Id,
          name: nameOf(container),
          service: key,
          imageId: container.Image,
          restart: container.HostConfig.RestartPolicy?.Name || 'no',
          maxRetries: container.HostConfig.RestartPolicy?.MaximumRetryCount ?? 0,
          shouldRun:
            (container.State.Running || !isRunning) && !oneShots.some(({ service }) => service === key),
          needsHealthy: dependsOn.flatMap(({ service, condition }) =>
            condition === 'healthy' ? service : [],
          ),
          mounts: migratedMounts(spec, key, container, { host, index, sources }),
        }),
      ),
  );
  return { host, project: all[0]?.Config.Labels?.[projectLabel] ?? spec.name, containers, isRunning };
}

const conditions = new Map<string, Dependency['condition']>([
  ['service_healthy', 'healthy'],
  ['service_completed_successfully', 'completed'],
]);

/** Prefers the label that Compose 2 sets, since the file may have changed after the containers were created. */
function dependenciesOf(
  spec: ApplicationSpec,
  { key, containers }: Service,
  all: readonly Service[],
): Dependency[] {
  const [first] = containers;
  const label = first?.Config.Labels?.['com.docker.compose.depends_on'];
  const declared = label
    ? label.split(',').map((entry): Dependency => {
        const [service = '', condition = ''] = entry.split(':');
        return { service, condition: conditions.get(condition) ?? 'started' };
      })
    : (spec.services.find(({ name }) => name === key)?.dependsOn ?? []);

  const networkOwner = all.find((other) =>
    other.containers.some((one) =>
      [one.Id, nameOf(one)].some((name) => first?.HostConfig.NetworkMode === `container:${name}`),
    ),
  );
  return networkOwner ? [...declared, { service: networkOwner.key, condition: 'started' }] : declared;
}

interface Place {
  readonly host: CellId;
  readonly index: number;
  readonly sources: InspectedProject['sources'];
}

function migratedMounts(
  { services }: ApplicationSpec,
  key: string,
  { Mounts }: Container,
  { host, index, sources }: Place,
): MigratedMount[] {
  const service =
    services.find(({ name }) => name === key) ??
    services.find(({ lrp }) => lrp.sidecars?.some(({ name }) => name === key));
  const member =
    service?.name === key ? service.lrp : service?.lrp.sidecars?.find(({ name }) => name === key);

  return (Mounts ?? []).flatMap(({ Source, Destination, Name, RW }) => {
    const mount = member?.mounts?.find(({ path }) => path === Destination);
    if (mount?.kind !== 'volume' || RW === false || !Source) return [];

    const volume = mount.each ? `${mount.volume}.${service?.lrp.everyCell ? host : index}` : mount.volume;
    // A Docker volume is migrated whole, even if the container mounts only a part of it.
    const origin = Name
      ? { dockerVolume: Name }
      : { subpath: mount.subpath, resolvedSource: sources[Source]?.resolved };
    return { source: Source.replace(/\/+$/, ''), target: Destination, volume, ...origin };
  });
}
