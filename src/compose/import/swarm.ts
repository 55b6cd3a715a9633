/**
 * Converts Swarm services to stack files. Service specs contain only the operator's settings, with no image defaults.
 */

import { shellWord } from '../../base/core/text.ts';
import {
  cpus,
  type Data,
  Draft,
  duration,
  environmentOf,
  healthcheckOf,
  type ImportedFile,
  networkUse,
  octal,
  ownLabels,
  ulimitsOf,
} from './draft.ts';
import {
  attachmentsOf,
  type CellNode,
  type EngineVolume,
  type FileRef,
  keyIn,
  type Network,
  type ServiceSpec,
  type Swarm,
  type SwarmConfig,
  type SwarmService,
  stackLabel,
  stackOf,
  type TaskContainer,
  type UpdateConfig,
} from './engine.ts';

export interface SwarmFacts extends Swarm {
  readonly networks: readonly Network[];
  readonly configs: readonly SwarmConfig[];
  readonly volumes: readonly EngineVolume[];
  readonly cells: readonly CellNode[];
}

export function importStack(facts: SwarmFacts, stack: string): ImportedFile {
  const draft = new Draft(stack);
  const services = facts.services.filter(({ Spec }) => stackOf(Spec) === stack);
  for (const service of services.toSorted((a, b) => (a.Spec.Name < b.Spec.Name ? -1 : 1))) {
    const { Spec } = service;
    const key = keyIn(stack, Spec.Name);
    const {
      ContainerSpec = {},
      LogDriver,
      Resources: _a,
      RestartPolicy: _b,
      Placement: _c,
      Networks: _d,
      ...rest
    } = Spec.TaskTemplate;
    draft.unwritten(key, rest, { ForceUpdate: true, Runtime: ['container'] });
    draft.sections.services.set(key, {
      ...containerOf(draft, key, ContainerSpec),
      ...filesOf(draft, key, Spec, facts),
      ...reachOf(draft, key, service, facts),
      logging: { driver: LogDriver?.Name || undefined, options: LogDriver?.Options },
      deploy: { ...deployOf(draft, key, Spec), placement: placementOf(draft, key, service, facts) },
    });
  }
  return draft.finish(`the Swarm ${services[0]?.Spec.Labels?.[stackLabel] ? 'stack' : 'service'} ${stack}`);
}

function containerOf(draft: Draft, key: string, spec: TaskContainer): Data {
  const {
    Image,
    Labels,
    Command,
    Args,
    Hostname,
    Env,
    Dir,
    User,
    Groups,
    TTY,
    OpenStdin,
    ReadOnly,
    Init,
    ...more
  } = spec;
  const { StopSignal, StopGracePeriod, Healthcheck, Hosts, DNSConfig, Sysctls, Ulimits, ...others } = more;
  const { CapabilityAdd, CapabilityDrop, ...rest } = others;
  draft.unwritten(key, rest, { Mounts: true, Secrets: true, Configs: true, Isolation: ['default'] });
  return {
    image: Image,
    entrypoint: Command,
    command: Args,
    hostname: Hostname || undefined,
    working_dir: Dir || undefined,
    user: User || undefined,
    group_add: Groups,
    environment: environmentOf(Env ?? []),
    labels: ownLabels(Labels),
    healthcheck: healthcheckOf(Healthcheck),
    tty: TTY || undefined,
    stdin_open: OpenStdin || undefined,
    read_only: ReadOnly || undefined,
    init: Init || undefined,
    stop_signal: StopSignal || undefined,
    stop_grace_period: duration(StopGracePeriod),
    extra_hosts: Hosts?.flatMap((line) => {
      const [address, ...names] = line.split(/\s+/);
      return names.map((name) => `${name}=${address}`);
    }),
    dns: DNSConfig?.Nameservers,
    dns_search: DNSConfig?.Search,
    dns_opt: DNSConfig?.Options,
    sysctls: Sysctls,
    cap_add: CapabilityAdd,
    cap_drop: CapabilityDrop,
    ulimits: ulimitsOf(Ulimits),
  };
}

function filesOf(draft: Draft, key: string, { Name, TaskTemplate }: ServiceSpec, facts: SwarmFacts): Data {
  const { Mounts, Secrets, Configs } = TaskTemplate.ContainerSpec ?? {};
  const use = (source: string, { File = {} }: FileRef): Data => ({
    source,
    target: File.Name,
    uid: File.UID === '0' ? undefined : File.UID,
    gid: File.GID === '0' ? undefined : File.GID,
    mode: octal(File.Mode === 0o444 ? undefined : File.Mode),
  });
  const configOf = (ref: FileRef): Data[] => {
    const {
      Name: name = '',
      Data: base64 = '',
      Templating,
    } = facts.configs.find(({ ID }) => ID === ref.ConfigID)?.Spec ?? {};
    if (name === '' || ref.File === undefined) {
      draft.notes.add(
        `${key}: config ${ref.ConfigName} was omitted because Swarm does not provide a file for it.`,
      );
      return [];
    }
    const path = `${draft.name}.configs/${name.replace(/[^\w.-]|^\./g, '_')}`;
    draft.others.set(path, base64);
    return [
      use(draft.declare('configs', name, { file: `./${path}`, template_driver: Templating?.Name }), ref),
    ];
  };
  return {
    volumes: Mounts?.map((mount) => {
      const Source = mount.Source?.replace(/\{\{\s*\.Service\.Name\s*\}\}/g, () => Name);
      return draft.mount(key, { ...mount, ...(Source && { Source }) }, facts.volumes);
    }),
    secrets: Secrets?.map((ref) =>
      use(draft.declare('secrets', ref.SecretName ?? '', { external: true }), ref),
    ),
    configs: Configs?.flatMap(configOf),
  };
}

function reachOf(draft: Draft, key: string, { Spec, Endpoint }: SwarmService, facts: SwarmFacts): Data {
  let mode: string | undefined;
  const networks = attachmentsOf(Spec).flatMap(({ Target, Aliases }) => {
    const network = facts.networks.find(({ Id, Name }) => Id === Target || Name === Target);
    // A manager lists host-local networks under different IDs from those in service specs.
    if (network === undefined)
      draft.notes.add(`${key}: network ${Target} was omitted because it was not found on this host.`);
    else if (network.Name === 'host') mode = 'host';
    if (network === undefined || network.Name === 'host' || network.Name === 'bridge') return [];
    const isShared = facts.services.some(
      (other) =>
        stackOf(other.Spec) !== draft.stack && attachmentsOf(other.Spec).some((one) => one.Target === Target),
    );
    const name = draft.network(network, network.Labels?.[stackLabel] === draft.stack, isShared);
    return [[name, networkUse((Aliases ?? []).filter((alias) => alias !== key))]];
  });
  const ports = (Spec.EndpointSpec?.Ports ?? []).map(
    ({ TargetPort, PublishedPort, Protocol, PublishMode }) => {
      const chosen = Endpoint?.Ports?.find(
        (one) => one.TargetPort === TargetPort && one.Protocol === Protocol,
      );
      if (!PublishedPort && chosen?.PublishedPort)
        draft.notes.add(
          `${key}: Swarm assigned published port ${chosen.PublishedPort} to ${TargetPort}. Skep will assign a different one.`,
        );
      return {
        target: TargetPort,
        published: PublishedPort ? `${PublishedPort}` : undefined,
        protocol: Protocol === 'tcp' ? undefined : Protocol,
        mode: PublishMode === 'host' ? 'host' : undefined,
      };
    },
  );
  return { network_mode: mode, networks: Object.fromEntries(networks), ports };
}

/** Omits the defaults that Swarm fills in on update, since the operator did not choose them. */
const updateOf = (config: UpdateConfig = {}): Data => ({
  parallelism: config.Parallelism === 1 ? undefined : config.Parallelism,
  delay: duration(config.Delay),
  monitor: config.Monitor === 5e9 ? undefined : duration(config.Monitor),
  failure_action: config.FailureAction === 'pause' ? undefined : config.FailureAction,
  max_failure_ratio: config.MaxFailureRatio || undefined,
  order: config.Order === 'stop-first' ? undefined : config.Order,
});

function deployOf(draft: Draft, key: string, spec: ServiceSpec): Data {
  const { Mode = {}, EndpointSpec, TaskTemplate } = spec;
  const { Resources: { Limits, Reservations } = {}, RestartPolicy: policy = {} } = TaskTemplate;
  const job = Mode.ReplicatedJob ? 'replicated-job' : Mode.GlobalJob ? 'global-job' : undefined;
  if (job) draft.notes.add(`${key} is a job. Skep will run it again unless you remove it from the file.`);
  draft.unwritten(key, Reservations, { NanoCPUs: true, MemoryBytes: true });
  return {
    mode: job ?? (Mode.Global && 'global'),
    replicas: Mode.Replicated?.Replicas ?? Mode.ReplicatedJob?.TotalCompletions,
    endpoint_mode: EndpointSpec?.Mode === 'dnsrr' ? 'dnsrr' : undefined,
    labels: ownLabels(spec.Labels),
    resources: {
      limits: {
        cpus: cpus(Limits?.NanoCPUs),
        memory: Limits?.MemoryBytes || undefined,
        pids: Limits?.Pids || undefined,
      },
      reservations: { cpus: cpus(Reservations?.NanoCPUs), memory: Reservations?.MemoryBytes || undefined },
    },
    restart_policy: {
      condition: policy.Condition ?? (job ? 'on-failure' : 'any'),
      delay: policy.Delay === 5e9 ? undefined : duration(policy.Delay),
      max_attempts: policy.MaxAttempts || undefined,
      window: duration(policy.Window),
    },
    update_config: updateOf(spec.UpdateConfig),
    rollback_config: updateOf(spec.RollbackConfig),
  };
}

/** Translates placement rules, since Skep identifies hosts by cell name and has its own labels. */
function placementOf(draft: Draft, key: string, { Spec }: SwarmService, { cells, nodes }: SwarmFacts): Data {
  const { Constraints, Preferences, MaxReplicas } = Spec.TaskTemplate.Placement ?? {};
  const spreads = (Preferences ?? []).flatMap(({ Spread }) => Spread?.SpreadDescriptor ?? []);
  for (const text of [...(Constraints ?? []), ...spreads]) {
    const [, kind, label] = /^\s*(node|engine)\.labels\.([^\s=!]+)/.exec(text) ?? [];
    for (const { ID, Spec: own, Description } of label === undefined ? [] : nodes) {
      const value = (kind === 'node' ? own.Labels : Description?.Engine?.Labels)?.[label ?? ''];
      const cell = cells.find(({ nodeId }) => nodeId === ID)?.cellId;
      if (value !== undefined && cell !== undefined)
        draft.notes.add(
          `A service's placement depends on a Swarm node label. To set the same label in Skep: skep host label ${cell} ${shellWord(`${label}=${value}`)}`,
        );
    }
  }
  const constraints = Constraints?.map((text) => {
    const [, field, sign, value] = /^\s*node\.(id|hostname)\s*([=!]=)\s*(.*?)\s*$/i.exec(text) ?? [];
    if (value === undefined) return text;
    const cell = cells.find((one) => (field === 'id' ? one.nodeId : one.hostname) === value);
    if (cell === undefined)
      draft.notes.add(`${key}: ${text} refers to a node that is not in the Skep cluster.`);
    return cell === undefined ? text : `node.hostname ${sign} ${cell.cellId}`;
  });
  return {
    constraints,
    preferences: spreads.map((spread) => ({ spread })),
    max_replicas_per_node: MaxReplicas || undefined,
  };
}

export interface SwarmSecret {
  readonly name: string;
  /** Running containers on Skep cells that have the secret. */
  readonly holders: readonly {
    readonly cellId: string;
    readonly container: string;
    readonly secret: string;
  }[];
}

export function secretsOf({ services, tasks, cells }: SwarmFacts, stacks: readonly string[]): SwarmSecret[] {
  const refs = services.flatMap(({ Spec }) =>
    stacks.includes(stackOf(Spec)) ? (Spec.TaskTemplate.ContainerSpec?.Secrets ?? []) : [],
  );
  return [...new Map(refs.map(({ SecretName = '', SecretID = '' }) => [SecretName, SecretID]))].map(
    ([name, secret]) => ({
      name,
      holders: tasks.flatMap(({ NodeID, Spec, Status }) => {
        const cellId = cells.find(({ nodeId }) => nodeId === NodeID)?.cellId;
        const container = Status.State === 'running' ? Status.ContainerStatus?.ContainerID : undefined;
        const hasIt = Spec.ContainerSpec?.Secrets?.some(({ SecretID }) => SecretID === secret) === true;
        return hasIt && cellId !== undefined && container !== undefined
          ? [{ cellId, container, secret }]
          : [];
      }),
    }),
  );
}
