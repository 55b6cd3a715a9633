/** The parts of Docker's API types that Skep reads. Durations are in nanoseconds. */

import { hasInheritedComposeLabels } from '../../api/applications/compose-projects.ts';

export type Labels = Readonly<Record<string, string>>;
/** The engine may return more fields. Those that Skep does not import are reported. */
type Open<T> = Readonly<Partial<T>>;
type List<T> = readonly T[] | null;

export const stackLabel = 'com.docker.stack.namespace';
export const projectLabel = 'com.docker.compose.project';
export const serviceLabel = 'com.docker.compose.service';

export type Healthcheck = Open<{
  Test: List<string>;
  Interval: number;
  Timeout: number;
  StartPeriod: number;
  StartInterval: number;
  Retries: number;
}>;
export type Ulimit = { readonly Name: string; readonly Soft: number; readonly Hard: number };

export type EngineMount = Open<{
  Type: string;
  Source: string;
  Target: string;
  ReadOnly: boolean;
  BindOptions: Open<{ Propagation: string }>;
  TmpfsOptions: Open<{ SizeBytes: number; Mode: number }>;
  VolumeOptions: Open<{
    NoCopy: boolean;
    Subpath: string;
    Labels: Labels;
    DriverConfig: Open<{ Name: string; Options: Labels }>;
  }>;
}>;

export type FileRef = Open<{
  File: Open<{ Name: string; UID: string; GID: string; Mode: number }>;
  SecretID: string;
  SecretName: string;
  ConfigID: string;
  ConfigName: string;
}>;

export type TaskContainer = Open<{
  Image: string;
  Labels: Labels;
  Command: List<string>;
  Args: List<string>;
  Hostname: string;
  Env: List<string>;
  Dir: string;
  User: string;
  Groups: List<string>;
  TTY: boolean;
  OpenStdin: boolean;
  ReadOnly: boolean;
  Init: boolean;
  Mounts: List<EngineMount>;
  StopSignal: string;
  StopGracePeriod: number;
  Healthcheck: Healthcheck;
  Hosts: List<string>;
  DNSConfig: Open<{ Nameservers: List<string>; Search: List<string>; Options: List<string> }>;
  Secrets: List<FileRef>;
  Configs: List<FileRef>;
  Sysctls: Labels;
  CapabilityAdd: List<string>;
  CapabilityDrop: List<string>;
  Ulimits: List<Ulimit>;
}>;

export type UpdateConfig = Open<{
  Parallelism: number;
  Delay: number;
  FailureAction: string;
  Monitor: number;
  MaxFailureRatio: number;
  Order: string;
}>;
export type SwarmPort = Open<{
  Protocol: string;
  TargetPort: number;
  PublishedPort: number;
  PublishMode: string;
}>;
type Attachment = { readonly Target: string; readonly Aliases?: List<string> };

export type TaskTemplate = Open<{
  ContainerSpec: TaskContainer;
  Resources: Open<{
    Limits: Open<{ NanoCPUs: number; MemoryBytes: number; Pids: number }>;
    Reservations: Open<{ NanoCPUs: number; MemoryBytes: number }>;
  }>;
  RestartPolicy: Open<{ Condition: string; Delay: number; MaxAttempts: number; Window: number }>;
  Placement: Open<{
    Constraints: List<string>;
    Preferences: List<{ readonly Spread?: { readonly SpreadDescriptor: string } }>;
    MaxReplicas: number;
  }>;
  Networks: List<Attachment>;
  LogDriver: Open<{ Name: string; Options: Labels }>;
}>;

export type ServiceSpec = { readonly Name: string; readonly TaskTemplate: TaskTemplate } & Open<{
  Labels: Labels;
  Mode: Open<{
    Replicated: Open<{ Replicas: number }>;
    Global: object;
    ReplicatedJob: Open<{ TotalCompletions: number; MaxConcurrent: number }>;
    GlobalJob: object;
  }>;
  UpdateConfig: UpdateConfig;
  RollbackConfig: UpdateConfig;
  Networks: List<Attachment>;
  EndpointSpec: Open<{ Mode: string; Ports: List<SwarmPort> }>;
}>;

export interface SwarmService {
  readonly ID: string;
  readonly Version: { readonly Index: number };
  readonly Spec: ServiceSpec;
  /** Includes the ports that Swarm assigned. */
  readonly Endpoint?: Open<{ Ports: List<SwarmPort> }>;
}

export interface SwarmTask {
  readonly ServiceID: string;
  readonly NodeID?: string;
  readonly Spec: TaskTemplate;
  readonly Status: { readonly State: string; readonly ContainerStatus?: Open<{ ContainerID: string }> };
}

export interface SwarmNode {
  readonly ID: string;
  readonly Spec: Open<{ Labels: Labels }>;
  readonly Description?: Open<{ Hostname: string; Engine: Open<{ Labels: Labels }> }>;
}

export interface SwarmConfig {
  readonly ID: string;
  readonly Spec: { readonly Name: string } & Open<{ Data: string; Templating: Open<{ Name: string }> }>;
}

export type Network = { readonly Id: string; readonly Name: string } & Open<{
  Driver: string;
  Internal: boolean;
  Attachable: boolean;
  Labels: Labels | null;
  Options: Labels | null;
}>;

export type EngineVolume = { readonly Name: string } & Open<{ Driver: string; Options: Labels | null }>;

/** The config of a container or an image. */
export type ContainerConfig = Open<{
  Image: string;
  Hostname: string;
  Domainname: string;
  User: string;
  Env: List<string>;
  Cmd: List<string>;
  Entrypoint: List<string>;
  WorkingDir: string;
  Labels: Labels | null;
  ExposedPorts: object | null;
  Healthcheck: Healthcheck;
  StopSignal: string;
  StopTimeout: number;
  Tty: boolean;
  OpenStdin: boolean;
}>;

export type HostConfig = Open<{
  NetworkMode: string;
  PortBindings: Readonly<Record<string, List<Open<{ HostIp: string; HostPort: string }>>>> | null;
  RestartPolicy: Open<{ Name: string; MaximumRetryCount: number }>;
  AutoRemove: boolean;
  Mounts: List<EngineMount>;
  Tmpfs: Labels | null;
  LogConfig: Open<{ Type: string; Config: Labels | null }>;
  Devices: List<{
    readonly PathOnHost: string;
    readonly PathInContainer: string;
    readonly CgroupPermissions: string;
  }>;
  Ulimits: List<Ulimit>;
  NanoCpus: number;
  Memory: number;
  MemorySwap: number;
}>;

export interface Container {
  readonly Id: string;
  /** Has a leading slash. */
  readonly Name: string;
  /** The ID of the container's image. */
  readonly Image: string;
  readonly State: { readonly Running: boolean; readonly FinishedAt?: string };
  readonly Config: ContainerConfig;
  readonly HostConfig: HostConfig;
  readonly Mounts?: List<
    { readonly Type: string; readonly Destination: string } & Open<{
      Name: string;
      Source: string;
      RW: boolean;
    }>
  >;
  readonly NetworkSettings?: Open<{
    Networks: Readonly<
      Record<string, Open<{ Aliases: List<string>; IPAMConfig: Open<{ IPv4Address: string }> | null }>>
    > | null;
  }>;
}

export interface Swarm {
  readonly services: readonly SwarmService[];
  readonly tasks: readonly SwarmTask[];
  readonly nodes: readonly SwarmNode[];
}

/** A cell with its engine's hostname and Swarm node ID. */
export interface CellNode {
  readonly cellId: string;
  readonly hostname: string;
  readonly nodeId?: string | undefined;
}

export const nameOf = ({ Name }: Container): string => Name.replace(/^\//, '');

export const attachmentsOf = ({ TaskTemplate, Networks }: ServiceSpec): readonly Attachment[] =>
  TaskTemplate.Networks ?? Networks ?? [];

/** Strips the stack prefix to get the key used in the stack file. */
export const keyIn = (stack: string, name: string): string =>
  name.startsWith(`${stack}_`) && /^[a-z\d]/i.test(name.slice(stack.length + 1))
    ? name.slice(stack.length + 1)
    : name;

/** A service that belongs to no stack becomes its own application. */
export const stackOf = ({ Name, Labels }: ServiceSpec): string => Labels?.[stackLabel] ?? Name;

const composeLabelsOf = ({ Config: { Labels } }: Container) =>
  hasInheritedComposeLabels(Labels) ? undefined : Labels;

/** A container outside any project is its own application. */
export const projectOf = (container: Container): string =>
  composeLabelsOf(container)?.[projectLabel] ?? nameOf(container);

export const serviceOf = (container: Container): string =>
  composeLabelsOf(container)?.[serviceLabel] ?? nameOf(container);

/** False for containers created by Swarm, Skep or `docker compose run`. */
export const isPlainContainer = (labels: Labels | null | undefined): boolean =>
  labels?.['com.docker.swarm.task.id'] === undefined &&
  labels?.['skep.cluster'] === undefined &&
  labels?.['com.docker.compose.oneoff'] !== 'True';
