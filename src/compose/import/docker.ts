/** Converts running containers to Compose files, removing the image defaults that the engine merges in. */
import {
  cpus,
  type Data,
  Draft,
  environmentOf,
  healthcheckOf,
  type ImportedFile,
  networkUse,
  none,
  ownLabels,
  ulimitsOf,
} from './draft.ts';
import {
  type Container,
  type ContainerConfig,
  type EngineVolume,
  type Network,
  nameOf,
  projectLabel,
  projectOf,
  serviceOf,
} from './engine.ts';

export interface DockerFacts {
  /** Plain containers only, including stopped ones. */
  readonly containers: readonly Container[];
  /** Keyed by image ID. */
  readonly images: ReadonlyMap<string, ContainerConfig>;
  readonly networks: readonly Network[];
  readonly volumes: readonly EngineVolume[];
  /** Undefined if this host is not a cell. */
  readonly cellId: string | undefined;
}

export function importProject(facts: DockerFacts, project: string): ImportedFile {
  const draft = new Draft(project);
  const own = facts.containers.filter((one) => projectOf(one) === project);
  const running = Map.groupBy(
    own.filter(({ State }) => State.Running),
    serviceOf,
  );
  for (const name of own.map(serviceOf))
    if (!running.has(name)) draft.notes.add(`${name} was skipped because it is not running.`);
  for (const [key, [first, ...others]] of [...running].toSorted(([a], [b]) => (a < b ? -1 : 1))) {
    if (first === undefined) continue;
    const mounts = mountsOf(draft, key, first, facts);

    const stays = mounts.hasFolder && facts.cellId !== undefined;
    if (stays)
      draft.notes.add(
        `${key} uses a bind mount, so the generated Compose file pins the service to host ${facts.cellId}.`,
      );
    const sources = (one: Container): string => `${one.Mounts?.map(({ Source }) => Source).sort()}`;
    if (others.some((one) => sources(one) !== sources(first)))
      draft.notes.add(
        `${key}: its containers use different volumes. The generated Compose file uses the volumes from ${nameOf(first)}.`,
      );
    draft.sections.services.set(key, {
      ...configOf(draft, key, first, facts.images.get(first.Image) ?? {}),
      ...hostOf(draft, key, first),
      ...networksOf(draft, key, first, facts),
      volumes: mounts.volumes,
      secrets: mounts.secrets,
      depends_on: dependenciesOf(first, running),
      deploy: {
        replicas: others.length > 0 ? others.length + 1 : undefined,
        placement: { constraints: stays ? [`node.hostname == ${facts.cellId}`] : undefined },
      },
    });
  }
  return draft.finish(
    `the ${own[0]?.Config.Labels?.[projectLabel] ? 'Compose project' : 'container'} ${project}`,
  );
}

function configOf(draft: Draft, key: string, container: Container, image: ContainerConfig): Data {
  const { Image, Hostname, Domainname, User, Env, Cmd, Entrypoint, WorkingDir, Labels, ...more } =
    container.Config;
  const { ExposedPorts, Healthcheck, StopSignal, StopTimeout, Tty, OpenStdin, ...rest } = more;
  const harmless = [
    'AttachStdin',
    'AttachStdout',
    'AttachStderr',
    'StdinOnce',
    'Volumes',
    'ArgsEscaped',
    'Shell',
    'OnBuild',
  ];
  draft.unwritten(key, rest, Object.fromEntries(harmless.map((field) => [field, true])));
  const own = <T>(value: T, ofImage: unknown): T | undefined =>
    JSON.stringify(value || null) === JSON.stringify(ofImage || null) ? undefined : value;
  const hasEntrypoint = own(Entrypoint ?? [], image.Entrypoint ?? []) !== undefined;
  const { NetworkMode, PortBindings } = container.HostConfig;
  const isNumbered = new RegExp(`[_-]${key.replace(/\W/g, '\\$&')}[_-]\\d+$`).test(nameOf(container));
  return {
    image: Image,
    container_name: isNumbered || nameOf(container) === key ? undefined : nameOf(container),
    entrypoint: hasEntrypoint ? (Entrypoint?.[0] ? Entrypoint : none) : undefined,
    // Overriding the entrypoint discards the image's command, so write it out.
    command: hasEntrypoint ? Cmd : own(Cmd, image.Cmd),
    hostname:
      container.Id.startsWith(Hostname ?? '') || /^(host$|container:)/.test(NetworkMode ?? '')
        ? undefined
        : Hostname,
    domainname: Domainname || undefined,
    working_dir: own(WorkingDir, image.WorkingDir) || undefined,
    user: own(User, image.User) || undefined,
    environment: environmentOf((Env ?? []).filter((line) => !image.Env?.includes(line))),
    labels: ownLabels(Labels, image.Labels),
    healthcheck: healthcheckOf(own(Healthcheck, image.Healthcheck)),
    expose: Object.keys(ExposedPorts ?? {}).filter(
      (port) => !(port in { ...image.ExposedPorts, ...PortBindings }),
    ),
    stop_signal: own(StopSignal, image.StopSignal),
    stop_grace_period: StopTimeout === undefined ? undefined : `${StopTimeout}s`,
    tty: Tty || undefined,
    stdin_open: OpenStdin || undefined,
  };
}

/** Settings that map directly to a Compose key. */
const renamed: Readonly<Record<string, string>> = {
  CapAdd: 'cap_add',
  CapDrop: 'cap_drop',
  CgroupParent: 'cgroup_parent',
  CpuPeriod: 'cpu_period',
  CpuQuota: 'cpu_quota',
  CpusetCpus: 'cpuset',
  CpuShares: 'cpu_shares',
  Dns: 'dns',
  DnsOptions: 'dns_opt',
  DnsSearch: 'dns_search',
  ExtraHosts: 'extra_hosts',
  GroupAdd: 'group_add',
  Init: 'init',
  Memory: 'mem_limit',
  MemoryReservation: 'mem_reservation',
  OomScoreAdj: 'oom_score_adj',
  PidMode: 'pid',
  PidsLimit: 'pids_limit',
  Privileged: 'privileged',
  ReadonlyRootfs: 'read_only',
  Runtime: 'runtime',
  SecurityOpt: 'security_opt',
  ShmSize: 'shm_size',
  StorageOpt: 'storage_opt',
  Sysctls: 'sysctls',
};
/** Settings handled elsewhere or set automatically by the engine. */
const handled =
  'Binds Mounts VolumesFrom NetworkMode AutoRemove ConsoleSize MaskedPaths ReadonlyPaths CgroupnsMode ContainerIDFile'.split(
    ' ',
  );
const usual: Readonly<Data> = { Runtime: 'runc', ShmSize: 64 * 2 ** 20, PidsLimit: -1 };

function hostOf(draft: Draft, key: string, { HostConfig }: Container): Data {
  const { PortBindings, RestartPolicy, Tmpfs, LogConfig, Devices, Ulimits, NanoCpus, MemorySwap, ...more } =
    HostConfig;
  const fields = Object.entries(more);
  draft.unwritten(key, Object.fromEntries(fields.filter(([field]) => !Object.hasOwn(renamed, field))), {
    ...Object.fromEntries(handled.map((field) => [field, true])),
    IpcMode: ['private', 'shareable'],
    MemorySwappiness: [-1],
    Isolation: ['default'],
  });
  const same = fields.flatMap(([field, value]) =>
    Object.hasOwn(renamed, field) && value && value !== usual[field] ? [[renamed[field], value]] : [],
  );
  const { Name: restart, MaximumRetryCount: tries } = RestartPolicy ?? {};
  const ports = Object.entries(PortBindings ?? {}).flatMap(([port, bindings]) =>
    (bindings ?? []).map(({ HostIp, HostPort }) => ({
      target: Number.parseInt(port, 10),
      published: HostPort || undefined,
      host_ip: HostIp || undefined,
      protocol: port.split('/')[1]?.replace('tcp', '') || undefined,
    })),
  );
  return {
    restart: !restart || restart === 'no' ? undefined : tries ? `${restart}:${tries}` : restart,
    ports,
    ...Object.fromEntries(same),
    memswap_limit:
      MemorySwap && HostConfig.Memory && MemorySwap !== 2 * HostConfig.Memory ? MemorySwap : undefined,
    cpus: cpus(NanoCpus),
    tmpfs: Object.entries(Tmpfs ?? {}).map(([path, options]) => (options ? `${path}:${options}` : path)),
    devices: Devices?.map((one) => `${one.PathOnHost}:${one.PathInContainer}:${one.CgroupPermissions}`),
    ulimits: ulimitsOf(Ulimits),
    logging: {
      driver: LogConfig?.Type === 'json-file' ? undefined : LogConfig?.Type,
      options: LogConfig?.Config,
    },
  };
}

const hasNetworkOf = ({ HostConfig }: Container, owner: Container): boolean =>
  [owner.Id, nameOf(owner)].some((name) => HostConfig.NetworkMode === `container:${name}`);

function networksOf(draft: Draft, key: string, container: Container, facts: DockerFacts): Data {
  const { NetworkMode: mode = '' } = container.HostConfig;
  const owner = facts.containers.find((one) => hasNetworkOf(container, one));
  for (const other of facts.containers)
    if (other.State.Running && hasNetworkOf(other, container) && projectOf(other) !== projectOf(container))
      draft.notes.add(
        `${nameOf(other)} shares the network of ${key}, and will lose connectivity if you migrate only the services in this file. Add that container to this file first.`,
      );
  if (owner !== undefined && projectOf(owner) === projectOf(container))
    return { network_mode: `service:${serviceOf(owner)}` };
  if (owner !== undefined) {
    const named = container.Config.Labels?.[projectLabel] ? '' : ` and container_name: ${nameOf(container)}`;
    draft.notes.add(
      `${key} shares the network of ${nameOf(owner)}, so it cannot run on its own. Move it into the file for ${projectOf(owner)}, with network_mode: service:${serviceOf(owner)}${named}.`,
    );
    return { network_mode: `container:${nameOf(owner)}` };
  }
  if (/^(host$|none$|container:)/.test(mode)) return { network_mode: mode };
  const given = [key, nameOf(container), container.Id.slice(0, 12), container.Config.Hostname];
  const uses = Object.entries(container.NetworkSettings?.Networks ?? {}).flatMap(
    ([name, { Aliases, IPAMConfig }]) => {
      if (name === 'bridge') return [];
      const network = facts.networks.find(({ Name }) => Name === name) ?? { Id: '', Name: name };
      const isShared = facts.containers.some(
        (other) => projectOf(other) !== draft.stack && name in { ...other.NetworkSettings?.Networks },
      );
      const aliases = [...new Set(Aliases)].filter((alias) => !given.includes(alias));
      const address = IPAMConfig?.IPv4Address ? { ipv4_address: IPAMConfig.IPv4Address } : undefined;
      return [
        [
          draft.network(network, network.Labels?.[projectLabel] === draft.stack, isShared),
          networkUse(aliases, address),
        ],
      ];
    },
  );
  return { networks: Object.fromEntries(uses) };
}

/** Anonymous volumes keep their generated Docker names, so they are adopted too. */
function mountsOf(draft: Draft, key: string, { Mounts, HostConfig }: Container, facts: DockerFacts) {
  const [volumes, secrets]: [Data[], Data[]] = [[], []];
  let hasFolder = false;
  for (const { Type, Name, Source = '', Destination: Target, RW } of Mounts?.toSorted((a, b) =>
    a.Destination < b.Destination ? -1 : 1,
  ) ?? []) {
    const asked = HostConfig.Mounts?.find((one) => one.Target === Target);
    const secret = /^\/run\/secrets\/([\w.-]+)$/.exec(Target)?.[1];
    if (Type === 'tmpfs' && asked === undefined) continue;
    if (Type === 'bind' && secret !== undefined) {
      secrets.push({
        source: draft.declare('secrets', `${draft.name}_${key}_${secret}`, { file: Source }),
        target: secret,
      });
      continue;
    }
    hasFolder ||= Type === 'bind' && !/^\/etc\/(localtime|timezone)$/.test(Source);
    volumes.push(
      draft.mount(
        key,
        { ...asked, Type, Source: Name ?? Source, Target, ReadOnly: RW === false },
        facts.volumes,
      ),
    );
  }
  return { volumes, secrets, hasFolder };
}

/** Compose stores dependencies in a label, as `db:service_healthy:false,cache:service_started:false`. */
function dependenciesOf({ Config }: Container, running: ReadonlyMap<string, unknown>): Data {
  const all = (Config.Labels?.['com.docker.compose.depends_on'] ?? '')
    .split(',')
    .map((one) => one.split(':'));
  return Object.fromEntries(
    all.flatMap(([name = '', condition = 'service_started']) =>
      running.has(name) ? [[name, { condition }]] : [],
    ),
  );
}
