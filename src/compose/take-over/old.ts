/** Finds an application's existing Swarm or Compose services, and how to stop and restart each. */
import { applicationOf } from '../../api/applications/compose-projects.ts';
import {
  attachmentsOf,
  type Container,
  keyIn,
  nameOf,
  projectLabel,
  projectOf,
  type ServiceSpec,
  type Swarm,
  type SwarmPort,
  type SwarmService,
  serviceOf,
  stackOf,
} from '../import/engine.ts';
import type { Project } from '../read/project.ts';

export interface Engine extends Swarm {
  readonly hostname: string;
  readonly containers: readonly Container[];
}

export interface OldMount {
  readonly isVolume: boolean;
  /** Empty for an anonymous volume, which Swarm deletes with its container. */
  readonly source: string;
  readonly target: string;
  readonly isReadOnly: boolean;
}

export interface Old {
  /** The service's key in the Compose file. */
  readonly key: string;
  /** The Docker name of the service, or of its containers. */
  readonly names: readonly string[];
  /** Whether it is running or may start automatically. */
  readonly isUp: boolean;
  /** Where its containers run: ids of nodes, or the name of this host. */
  readonly places: readonly string[];
  /** Set if the whole project stops before Skep starts anything. */
  readonly stopsFirst?: boolean;
  /** Whether all desired containers are running. */
  readonly isSteady: boolean;
  /** Ports with their protocol, such as `8080/tcp`. */
  readonly ports: readonly string[];
  readonly mounts: readonly OldMount[];
  readonly networks: readonly string[];
  /** Its variables and its command, which may name other services. */
  readonly text: string;
  readonly service?: SwarmService;
  readonly containers: readonly Container[];
}

/** Label that stores a stopped service's replicas and ports, so they can be restored later. */
const stoppedLabel = 'skep.stopped';
/** A constraint that no node matches. It stops a global service, which cannot be scaled to zero. */
const nowhere = 'node.labels.skep.stopped==true';

const constraintsOf = ({ TaskTemplate }: ServiceSpec): readonly string[] =>
  TaskTemplate.Placement?.Constraints ?? [];
export const isIngress = ({ PublishMode, PublishedPort }: SwarmPort): boolean =>
  PublishMode !== 'host' && !!PublishedPort;
const isAlive = (state: string): boolean => ['preparing', 'ready', 'starting', 'running'].includes(state);

function ofService(service: SwarmService, { tasks }: Engine): Old {
  const { ID, Spec } = service;
  const { Mode = {}, EndpointSpec, TaskTemplate } = Spec;
  const { Mounts, Env, Command, Args } = TaskTemplate.ContainerSpec ?? {};
  const alive = tasks.filter(({ ServiceID, Status }) => ServiceID === ID && isAlive(Status.State));
  const wanted = Mode.Global
    ? Number(!constraintsOf(Spec).includes(nowhere))
    : (Mode.Replicated?.Replicas ?? 0);
  const ports = (EndpointSpec?.Ports ?? []).filter(({ PublishedPort }) => PublishedPort);
  return {
    key: keyIn(stackOf(Spec), Spec.Name),
    names: [Spec.Name],
    // Swarm keeps the ports of its routing mesh for a service without instances.
    isUp: wanted + alive.length > 0 || ports.some(isIngress),
    places: [...new Set(alive.flatMap(({ NodeID }) => NodeID ?? []))],
    isSteady: alive.filter(({ Status }) => Status.State === 'running').length >= Math.max(1, wanted),
    ports: [...ports, ...(isStopped(Spec) ? (hadOf(Spec, true)?.ports ?? []) : [])].map(
      ({ PublishedPort, Protocol = 'tcp' }) => `${PublishedPort}/${Protocol}`,
    ),
    mounts: (Mounts ?? [])
      .filter(({ Type }) => Type === 'volume' || Type === 'bind')
      .map(({ Type, Source = '', Target = '', ReadOnly = false }) => ({
        isVolume: Type === 'volume',
        source: Source.replace(/\{\{\s*\.Service\.Name\s*\}\}/g, () => Spec.Name),
        target: Target,
        isReadOnly: ReadOnly,
      })),
    networks: attachmentsOf(Spec).map(({ Target }) => Target),
    text: [Env, Command, Args].flat().join(' '),
    service,
    containers: [],
  };
}

function ofContainers(key: string, containers: readonly Container[], { hostname }: Engine): Old {
  const running = containers.filter(({ State }) => State.Running);
  const meant = running.length > 0 ? running : containers;
  const portsOf = ({ HostConfig }: Container): string[] =>
    Object.entries(HostConfig.PortBindings ?? {}).flatMap(([port, bindings]) =>
      (bindings ?? []).map(({ HostPort }) => `${HostPort}/${port.split('/')[1] ?? 'tcp'}`),
    );
  return {
    key,
    names: containers.map(nameOf),
    isUp: running.length > 0,
    places: running.length > 0 ? [hostname] : [],
    isSteady: true,
    ports: meant.flatMap(portsOf),
    mounts: meant
      .flatMap(({ Mounts }) => Mounts ?? [])
      .filter(({ Type }) => Type === 'volume' || Type === 'bind')
      .map(({ Name, Source = '', Destination, RW }) => ({
        isVolume: Name !== undefined,
        source: Name ?? Source,
        target: Destination,
        isReadOnly: RW === false,
      })),
    networks: meant.flatMap(({ NetworkSettings }) => Object.keys(NetworkSettings?.Networks ?? {})),
    text: meant.flatMap(({ Config }) => [Config.Env, Config.Cmd].flat()).join(' '),
    containers,
  };
}

/** Whether it shares another container's network. Docker can start it only while that container runs. */
export const joinsNetwork = ({ containers }: Old): boolean =>
  containers.some(({ HostConfig }) => HostConfig.NetworkMode?.startsWith('container:'));

/**
 * Adds the services that share these services' networks. If left running, they would not regain the network after a
 * restart.
 */
export function withJoiners(olds: readonly Old[], all: readonly Old[]): Old[] {
  const found = new Set(olds);
  for (const { containers } of found) {
    const modes = containers.flatMap((one) => [`container:${one.Id}`, `container:${nameOf(one)}`]);
    for (const other of all)
      if (other.containers.some(({ HostConfig }) => modes.includes(HostConfig.NetworkMode ?? '')))
        found.add(other);
  }
  return [...found];
}

/**
 * `own` are the old services defined in the file, in a valid start order. `others` are all other running services. Jobs
 * are never stopped, since they finish on their own.
 * @param keys the services that Skep runs
 */
export function findOld(engine: Engine, { name, services }: Project, keys: readonly string[]) {
  const keyOf = (one: Container): string | undefined => {
    const named = keys.find((key) => services[key]?.container_name === nameOf(one));
    if (applicationOf(projectOf(one)) === name) return serviceOf(one);
    return one.Config.Labels?.[projectLabel] === undefined ? named : undefined;
  };
  const all = [
    ...engine.services.map((service) => {
      const isJob = service.Spec.Mode?.ReplicatedJob ?? service.Spec.Mode?.GlobalJob;
      return {
        old: ofService(service, engine),
        isOurs: applicationOf(stackOf(service.Spec)) === name && !isJob,
      };
    }),
    ...[...Map.groupBy(engine.containers, (one) => keyOf(one) ?? `/${projectOf(one)}/${serviceOf(one)}`)].map(
      ([key, containers]) => ({ old: ofContainers(key, containers, engine), isOurs: !key.startsWith('/') }),
    ),
  ];
  const own = all.flatMap(({ old, isOurs }) => (isOurs && keys.includes(old.key) ? old : []));
  own.sort((a, b) => Number(joinsNetwork(a)) - Number(joinsNetwork(b)));
  const rest = all.filter(({ old }) => old.isUp && !own.includes(old));
  return {
    own,
    others: rest.map(({ old }) => old),
    left: rest.flatMap(({ old, isOurs }) => (isOurs ? old : [])),
  };
}

/** True if the engine does not say when the container stopped. */
export const hasRunSince = ({ State }: Container, time: number): boolean =>
  State.Running || !(Date.parse(State.FinishedAt ?? '') < time);

interface Had {
  readonly replicas?: number | undefined;
  readonly ports: readonly SwarmPort[];
}

/** Returns the replicas and ports to restore, or undefined if the service was stopped by something other than Skep. */
function hadOf({ Mode, EndpointSpec, Labels }: ServiceSpec, isStopped: boolean): Had | undefined {
  if (!isStopped)
    return { replicas: Mode?.Replicated?.Replicas, ports: (EndpointSpec?.Ports ?? []).filter(isIngress) };
  try {
    const { replicas, ports } = JSON.parse(Labels?.[stoppedLabel] ?? '') as Had;
    return { replicas, ports: [...ports] };
  } catch {
    return undefined;
  }
}

const isStopped = (spec: ServiceSpec): boolean =>
  (spec.Mode?.Global ? constraintsOf(spec).includes(nowhere) : spec.Mode?.Replicated?.Replicas === 0) &&
  !spec.EndpointSpec?.Ports?.some(isIngress);

const changed = (
  spec: ServiceSpec,
  had: Had,
  ports: readonly SwarmPort[],
  Constraints: readonly string[],
): ServiceSpec => ({
  ...spec,
  ...(had.replicas !== undefined && { Mode: { Replicated: { Replicas: had.replicas } } }),
  EndpointSpec: { ...spec.EndpointSpec, Ports: ports },
  TaskTemplate: { ...spec.TaskTemplate, Placement: { ...spec.TaskTemplate.Placement, Constraints } },
});

/** Pins the service to its current node, since it would get an empty volume anywhere else. */
export const pinOf = ({ service, places, mounts }: Old): string | undefined =>
  service?.Spec.Mode?.Replicated && places.length === 1 && mounts.some((one) => one.isVolume && one.source)
    ? `node.id==${places[0]}`
    : undefined;

/** Returns undefined if the service is already stopped. */
export function stoppedSpec(old: Old): ServiceSpec | undefined {
  const spec = old.service?.Spec;
  const had = spec && !isStopped(spec) ? hadOf(spec, false) : undefined;
  if (spec === undefined || had === undefined) return undefined;
  const more = spec.Mode?.Global ? nowhere : pinOf(old);
  const constraints = [...new Set([...constraintsOf(spec), ...(more ? [more] : [])])];
  const ports = (spec.EndpointSpec?.Ports ?? []).filter((port) => !isIngress(port));
  const Labels = { ...spec.Labels, [stoppedLabel]: JSON.stringify(had) };
  return { ...changed(spec, { ...had, replicas: had.replicas && 0 }, ports, constraints), Labels };
}

/** Returns undefined if there is nothing to restore. */
export function restartedSpec(spec: ServiceSpec): ServiceSpec | undefined {
  const had = isStopped(spec) ? hadOf(spec, true) : undefined;
  const constraints = constraintsOf(spec).filter((one) => one !== nowhere);
  return had && changed(spec, had, [...(spec.EndpointSpec?.Ports ?? []), ...had.ports], constraints);
}

/**
 * Returns the containers that were running before the migration. One that exited earlier with no restart policy had
 * finished its work.
 * @param since when the migration started, in ms since 1970
 */
export const containersBack = ({ containers }: Old, since: number): Container[] =>
  containers.filter(
    ({ State, HostConfig }) =>
      State.Running ||
      HostConfig.RestartPolicy?.Name === 'unless-stopped' ||
      Date.parse(State.FinishedAt ?? '') >= since,
  );

/**
 * The command that restarts the old service. No quoting is needed, because Docker names cannot contain shell
 * metacharacters.
 */
export function commandBack(old: Old, since: number, waits: boolean): string | undefined {
  const spec = old.service?.Spec;
  if (spec === undefined) {
    const names = containersBack(old, since).map(nameOf);
    return names.length === 0 ? undefined : `docker start ${names.join(' ')}`;
  }
  const had = hadOf(spec, isStopped(spec));
  const ports = had?.ports.map(
    (one) =>
      `--publish-add published=${Number(one.PublishedPort)},target=${Number(one.TargetPort)}${one.Protocol === 'udp' ? ',protocol=udp' : ''}`,
  );
  // Without the timeout, this would wait forever on a service whose health depends on the database.
  const update = 'docker service update';
  const how = spec.Mode?.Global ? `--constraint-rm ${nowhere}` : `--replicas ${Number(had?.replicas)}`;
  return (
    ports &&
    [waits ? `timeout 60 ${update} --quiet` : `${update} --detach`, how, ...ports, spec.Name].join(' ')
  );
}
