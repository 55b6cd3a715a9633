/**
 * A Compose project in long form, with the keys of the specification. A key is present only if a file has it or
 * Compose gives it a default. Durations are milliseconds, and sizes are bytes. `extends`, `include`, `env_file` and
 * `label_file` are already applied. Maps have no prototype, so any key is harmless.
 */
import type { Millis } from '../../model/ids.ts';

type Bytes = number;
export type Named<T> = Readonly<Record<string, T>>;
type Strings = readonly string[];
/** `x-` keys hold plain, interpolated data. */
type Extensible<T> = Readonly<T> & { readonly [key: `x-${string}`]: unknown };

export type Project = Extensible<{
  name: string;
  services: Named<Service>;
  /** Includes the `default` network if any service uses it. */
  networks?: Named<Network>;
  volumes?: Named<Volume>;
  secrets?: Named<Secret>;
  configs?: Named<Config>;
  models?: Named<Named<unknown>>;
}>;

export type Service = Extensible<{
  annotations?: Named<string>;
  attach?: boolean;
  blkio_config?: Named<unknown>;
  build?: Build;
  cap_add?: Strings;
  cap_drop?: Strings;
  cgroup?: 'host' | 'private';
  cgroup_parent?: string;
  /** The arguments. An empty list clears the image's command. */
  command?: Strings;
  configs?: readonly FileUse[];
  container_name?: string;
  cpu_count?: number;
  cpu_percent?: number;
  cpu_period?: number;
  cpu_quota?: number;
  /** Microseconds, as is `cpu_rt_runtime`. */
  cpu_rt_period?: number;
  cpu_rt_runtime?: number;
  cpu_shares?: number;
  cpus?: number;
  cpuset?: string;
  credential_spec?: Named<string>;
  /** Includes dependencies implied by `links`, `volumes_from` and `service:NAME`. */
  depends_on?: Named<Dependency>;
  deploy?: Deploy;
  develop?: Named<unknown>;
  device_cgroup_rules?: Strings;
  devices?: readonly Extensible<{ source: string; target?: string; permissions?: string }>[];
  dns?: Strings;
  dns_opt?: Strings;
  dns_search?: Strings;
  domainname?: string;
  entrypoint?: Strings;
  /** Null if the variable is listed but has no value. */
  environment?: Named<string | null>;
  /** `80`, `80/udp` or `8000-8010`. */
  expose?: Strings;
  external_links?: Strings;
  /** Entries in `host=address` form. */
  extra_hosts?: Strings;
  gpus?: readonly DeviceRequest[];
  group_add?: Strings;
  healthcheck?: Healthcheck;
  hostname?: string;
  image?: string;
  init?: boolean;
  ipc?: string;
  isolation?: string;
  labels?: Named<string>;
  links?: Strings;
  logging?: Extensible<{ driver?: string; options?: Named<string> }>;
  mac_address?: string;
  mem_limit?: Bytes;
  mem_reservation?: Bytes;
  mem_swappiness?: number;
  memswap_limit?: Bytes;
  models?: Named<Named<unknown> | null>;
  network_mode?: string;
  /** `{default: null}` if the file names neither networks nor a `network_mode`. */
  networks?: Named<NetworkUse | null>;
  oom_kill_disable?: boolean;
  oom_score_adj?: number;
  pid?: string;
  pids_limit?: number;
  platform?: string;
  ports?: readonly Port[];
  post_start?: readonly Hook[];
  pre_start?: readonly (Partial<Hook> & { image?: string; per_replica?: boolean })[];
  pre_stop?: readonly Hook[];
  privileged?: boolean;
  profiles?: Strings;
  provider?: Named<unknown>;
  pull_policy?: string;
  pull_refresh_after?: string;
  read_only?: boolean;
  /** `no`, `always`, `unless-stopped`, `on-failure` or `on-failure:3`. */
  restart?: string;
  runtime?: string;
  scale?: number;
  secrets?: readonly FileUse[];
  security_opt?: Strings;
  shm_size?: Bytes;
  stdin_open?: boolean;
  stop_grace_period?: Millis;
  stop_signal?: string;
  storage_opt?: Named<string>;
  sysctls?: Named<string>;
  /** `/run` or `/run:size=64m`. */
  tmpfs?: Strings;
  tty?: boolean;
  ulimits?: Ulimits;
  use_api_socket?: boolean;
  user?: string;
  userns_mode?: string;
  uts?: string;
  volumes?: readonly Mount[];
  volumes_from?: Strings;
  working_dir?: string;
}>;

type Ulimits = Named<number | Extensible<{ soft: number; hard: number }>>;

export type Build = Extensible<{
  context: string;
  /** Relative to the context. */
  dockerfile?: string;
  dockerfile_inline?: string;
  additional_contexts?: Named<string>;
  args?: Named<string>;
  cache_from?: Strings;
  cache_to?: Strings;
  entitlements?: Strings;
  extra_hosts?: Strings;
  isolation?: string;
  labels?: Named<string>;
  network?: string;
  no_cache?: boolean;
  no_cache_filter?: readonly string[];
  platforms?: Strings;
  privileged?: boolean;
  provenance?: string;
  pull?: boolean;
  sbom?: string;
  secrets?: readonly FileUse[];
  shm_size?: Bytes;
  ssh?: Named<string>;
  tags?: Strings;
  target?: string;
  ulimits?: Ulimits;
}>;

export type Dependency = Extensible<{
  condition: 'service_started' | 'service_healthy' | 'service_completed_successfully';
  required: boolean;
  restart?: boolean;
}>;

export type Healthcheck = Extensible<{
  /** Starts with `CMD`, `CMD-SHELL` or `NONE`. */
  test?: Strings;
  disable?: boolean;
  interval?: Millis;
  retries?: number;
  start_interval?: Millis;
  start_period?: Millis;
  timeout?: Millis;
}>;

/** A range of container ports becomes one entry for each port. */
export type Port = Extensible<{
  target: number;
  /** `8080`, or a range to choose from: `8000-8010`. */
  published?: string;
  host_ip?: string;
  /** In lower case. */
  protocol: string;
  mode: string;
  name?: string;
  app_protocol?: string;
}>;

export type Mount = Extensible<{
  type: 'bind' | 'volume' | 'tmpfs' | 'cluster' | 'npipe' | 'image';
  /** A volume key or a path. Absent for anonymous volumes. */
  source?: string;
  target: string;
  read_only?: boolean;
  consistency?: string;
  bind?: Extensible<{
    propagation?: string;
    create_host_path?: boolean;
    recursive?: string;
    selinux?: string;
  }>;
  volume?: Extensible<{ labels?: Named<string>; nocopy?: boolean; subpath?: string }>;
  tmpfs?: Extensible<{ size?: Bytes; mode?: number }>;
  image?: Extensible<{ subpath?: string }>;
}>;

/** A service's secret always has a `target`, which may be relative to /run/secrets. */
export type FileUse = Extensible<{
  source: string;
  target?: string;
  uid?: string;
  gid?: string;
  mode?: number;
}>;

export type NetworkUse = Extensible<{
  aliases?: Strings;
  driver_opts?: Named<string>;
  gw_priority?: number;
  interface_name?: string;
  ipv4_address?: string;
  ipv6_address?: string;
  link_local_ips?: Strings;
  mac_address?: string;
  priority?: number;
}>;

type Hook = Extensible<{
  command?: Strings;
  environment?: Named<string | null>;
  privileged?: boolean;
  user?: string;
  working_dir?: string;
}>;

export type Deploy = Extensible<{
  mode?: string;
  endpoint_mode?: string;
  replicas?: number;
  labels?: Named<string>;
  update_config?: UpdateConfig;
  rollback_config?: UpdateConfig;
  resources?: Extensible<{
    limits?: Extensible<{ cpus?: number; memory?: Bytes; pids?: number }>;
    reservations?: Extensible<{
      cpus?: number;
      memory?: Bytes;
      generic_resources?: readonly Extensible<{
        discrete_resource_spec?: Extensible<{ kind?: string; value?: number }>;
      }>[];
      devices?: readonly DeviceRequest[];
    }>;
  }>;
  restart_policy?: Extensible<{ condition?: string; delay?: Millis; max_attempts?: number; window?: Millis }>;
  placement?: Extensible<{
    constraints?: Strings;
    preferences?: readonly Extensible<{ spread?: string }>[];
    max_replicas_per_node?: number;
  }>;
}>;

export type UpdateConfig = Extensible<{
  parallelism?: number;
  delay?: Millis;
  failure_action?: string;
  monitor?: Millis;
  max_failure_ratio?: number;
  order?: 'start-first' | 'stop-first';
}>;

export type DeviceRequest = Extensible<{
  capabilities?: Strings;
  /** The number of devices, or -1 for all. */
  count?: number;
  device_ids?: Strings;
  driver?: string;
  options?: Named<string>;
}>;

interface Resource {
  /** `PROJECT_KEY` unless the file sets a name. External resources default to just the key. */
  name: string;
  external?: boolean;
  labels?: Named<string>;
}

interface Driven extends Resource {
  driver?: string;
  driver_opts?: Named<string>;
}

export type Volume = Extensible<Driven>;

export type Network = Extensible<
  Driven & {
    attachable?: boolean;
    enable_ipv4?: boolean;
    enable_ipv6?: boolean;
    internal?: boolean;
    ipam?: Extensible<{ driver?: string; config?: readonly Named<unknown>[]; options?: Named<string> }>;
  }
>;

interface Content {
  file?: string;
  /** The name of an environment variable. `content` then has its value, if it is set. */
  environment?: string;
  content?: string;
  template_driver?: string;
}

export type Secret = Extensible<Driven & Content>;
export type Config = Extensible<Resource & Content>;
