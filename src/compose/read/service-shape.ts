/** The keys of a service. */
import { devices, fileUses, mounts, secretUses } from './mounts.ts';
import { ports } from './ports.ts';
import {
  anything,
  child,
  either,
  fields,
  listOf,
  mappingOfAny,
  named,
  oneOrList,
  refuse,
  type Shape,
  single,
} from './shape.ts';
import { isNull, itemsAt, leaf, mappingOf, type Node, shown, textAt, withDefaults } from './tree.ts';
import {
  buildArguments,
  bytes,
  checked,
  count,
  duration,
  environment,
  flag,
  fraction,
  labels,
  limit,
  localPath,
  microseconds,
  number,
  oneOf,
  options,
  text,
  texts,
  whole,
} from './values.ts';
import { command, healthTest } from './words.ts';

/** Accepts a plain string as shorthand for `{key: string}`. */
export const shortFor =
  (key: string, long: Shape): Shape =>
  (node, context) =>
    long(
      node.kind === 'text' ? mappingOf({ [key]: { ...node, tag: undefined } }, node.place) : node,
      context,
    );

const withGiven =
  (shape: Shape, defaults: Parameters<typeof withDefaults>[1]): Shape =>
  (node, context) => {
    const shaped = shape(node, context);
    return shaped?.kind === 'mapping' ? withDefaults(shaped, defaults) : shaped;
  };

/** A list of names, or a mapping from names to settings. */
const namesOr =
  (value: Shape): Shape =>
  (node, context) => {
    if (node.kind === 'mapping') return named(value)(node, context);
    const names = itemsAt(texts(node, context));
    const entries = new Map(names.map((name) => [textAt(name) ?? '', leaf(null, name.place)]));
    return named(value)({ kind: 'mapping', entries, place: node.place }, context);
  };

const orNull =
  (shape: Shape): Shape =>
  (node, context) =>
    isNull(node) ? node : shape(node, context);

const hostLine = single('HOST=ADDRESS', (node, context) => {
  const sign = node.value.indexOf(node.value.includes('=') ? '=' : ':');
  if (sign < 1) return refuse(node, context, `${shown(node)} is not in HOST=ADDRESS format.`);
  const addresses = node.value.slice(sign + 1).split(',');
  const lines = addresses.map(
    (address) => `${node.value.slice(0, sign)}=${address.replace(/^\[(.*)\]$/, '$1')}`,
  );
  return { kind: 'list', items: lines.map((line) => leaf(line, node.place)), place: node.place };
});

const extraHosts: Shape = (node, context) => {
  if (node.kind !== 'mapping') return listOf(hostLine)(node, context);
  const items = [...node.entries].flatMap(([host, value]) =>
    itemsAt(child(oneOrList(text), value, host, context)).map((one) =>
      leaf(`${host}=${textAt(one)}`, one.place),
    ),
  );
  return listOf(hostLine)({ kind: 'list', items, place: node.place }, context);
};

const softAndHard = fields({ soft: limit, hard: limit }, { required: ['soft', 'hard'] });
const ulimits = mappingOfAny(
  either('a number, or soft and hard limits', { text: limit, mapping: softAndHard }),
);

const build = fields({
  context: localPath,
  dockerfile: text,
  dockerfile_inline: text,
  additional_contexts: labels,
  args: buildArguments,
  cache_from: texts,
  cache_to: texts,
  entitlements: texts,
  extra_hosts: extraHosts,
  isolation: text,
  labels,
  network: text,
  no_cache: flag,
  no_cache_filter: oneOrList(text),
  platforms: texts,
  privileged: flag,
  provenance: text,
  pull: flag,
  sbom: text,
  secrets: fileUses,
  shm_size: bytes,
  ssh: labels,
  tags: texts,
  target: text,
  ulimits,
});

const deviceFields = fields({
  capabilities: texts,
  count: (node, context) =>
    textAt(node)?.toLowerCase() === 'all' ? leaf(-1, node.place) : limit(node, context),
  device_ids: texts,
  driver: text,
  options: labels,
});

const deviceRequests = listOf((node, context) => {
  const request = deviceFields(node, context);
  if (!request?.entries.has('device_ids')) return request && withDefaults(request, { count: -1 });
  return request.entries.has('count')
    ? refuse(node, context, 'Specify count or device_ids, not both.')
    : request;
});

const gpus: Shape = (node, context) =>
  deviceRequests(
    textAt(node) === 'all' ? { kind: 'list', items: [mappingOf({}, node.place)], place: node.place } : node,
    context,
  );

const updateConfig = fields({
  parallelism: count,
  delay: duration,
  failure_action: oneOf('continue', 'rollback', 'pause'),
  monitor: duration,
  max_failure_ratio: fraction,
  order: oneOf('start-first', 'stop-first'),
});

const deploy = fields({
  mode: oneOf('replicated', 'global', 'replicated-job', 'global-job'),
  endpoint_mode: oneOf('vip', 'dnsrr'),
  replicas: count,
  labels,
  update_config: updateConfig,
  rollback_config: updateConfig,
  resources: fields({
    limits: fields({ cpus: fraction, memory: bytes, pids: limit }),
    reservations: fields({
      cpus: fraction,
      memory: bytes,
      generic_resources: listOf(fields({ discrete_resource_spec: fields({ kind: text, value: number }) })),
      devices: deviceRequests,
    }),
  }),
  restart_policy: fields({ condition: text, delay: duration, max_attempts: count, window: duration }),
  placement: fields({
    constraints: texts,
    preferences: listOf(fields({ spread: text })),
    max_replicas_per_node: count,
  }),
});

const hookKeys = { command, user: text, privileged: flag, working_dir: text, environment };
const hook = fields(hookKeys, { required: ['command'] });
const hooks = listOf(hook);
const blockRates = listOf(fields({ path: text, rate: bytes }), (item) => textAt(item, 'path') ?? '');

const watch = fields(
  {
    action: oneOf('rebuild', 'sync', 'restart', 'sync+restart', 'sync+exec'),
    exec: hook,
    ignore: oneOrList(text),
    include: oneOrList(text),
    initial_sync: flag,
    path: localPath,
    target: text,
  },
  { required: ['path', 'action'] },
);

const dependency = fields({
  condition: oneOf('service_started', 'service_healthy', 'service_completed_successfully'),
  required: flag,
  restart: flag,
});

const networkUse = fields({
  aliases: texts,
  driver_opts: options,
  gw_priority: number,
  interface_name: text,
  ipv4_address: text,
  ipv6_address: text,
  link_local_ips: texts,
  mac_address: text,
  priority: number,
  use_service_name_alias: flag,
});

const envFile = fields({ path: localPath, format: oneOf('raw'), required: flag }, { required: ['path'] });
const pullPolicy = /^(always|never|build|if_not_present|missing|refresh|daily|weekly|every_(\d+[wdhms])+)$/;

/** Keys that are often nested one level too high, or come from older versions of the format. */
const belongsIn: Readonly<Record<string, readonly string[]>> = {
  deploy: [
    'replicas',
    'mode',
    'resources',
    'placement',
    'restart_policy',
    'update_config',
    'rollback_config',
  ],
  healthcheck: ['test', 'interval', 'timeout', 'retries', 'start_period'],
  build: ['context', 'dockerfile', 'args'],
};

function advice(key: string, value: Node): string | undefined {
  const parent = Object.keys(belongsIn).find((name) => belongsIn[name]?.includes(key));
  if (parent) return `It belongs under "${parent}".`;
  if (key === 'env') return 'Did you mean "environment"?';
  return textAt(value, 'image') === undefined
    ? undefined
    : 'If this key is a service, reduce its indentation.';
}

export const service = fields(
  {
    annotations: labels,
    attach: flag,
    blkio_config: fields({
      device_read_bps: blockRates,
      device_read_iops: blockRates,
      device_write_bps: blockRates,
      device_write_iops: blockRates,
      weight: count,
      weight_device: listOf(fields({ path: text, weight: count })),
    }),
    build: shortFor('context', build),
    cap_add: texts,
    cap_drop: texts,
    cgroup: oneOf('host', 'private'),
    cgroup_parent: text,
    command,
    configs: fileUses,
    container_name: text,
    cpu_count: count,
    cpu_percent: fraction,
    cpu_period: microseconds,
    cpu_quota: limit,
    cpu_rt_period: microseconds,
    cpu_rt_runtime: microseconds,
    cpu_shares: count,
    cpus: fraction,
    cpuset: text,
    credential_spec: fields({ config: text, file: text, registry: text }),
    depends_on: namesOr(withGiven(dependency, { condition: 'service_started', required: true })),
    deploy,
    develop: fields({ watch: listOf(watch) }),
    device_cgroup_rules: texts,
    devices,
    dns: oneOrList((node, context) => (textAt(node) === '' ? undefined : text(node, context))),
    dns_opt: texts,
    dns_search: oneOrList(text),
    domainname: text,
    entrypoint: command,
    env_file: oneOrList(shortFor('path', envFile), (item) => textAt(item, 'path') ?? ''),
    environment,
    expose: texts,
    extends: shortFor('service', fields({ service: text, file: localPath }, { required: ['service'] })),
    external_links: texts,
    extra_hosts: extraHosts,
    gpus,
    group_add: texts,
    healthcheck: fields({
      disable: flag,
      interval: duration,
      retries: count,
      start_interval: duration,
      start_period: duration,
      test: healthTest,
      timeout: duration,
    }),
    hostname: text,
    image: text,
    init: flag,
    ipc: text,
    isolation: text,
    label_file: oneOrList(shortFor('path', fields({ path: localPath }, { required: ['path'] }))),
    labels,
    links: texts,
    logging: fields({ driver: text, options }),
    mac_address: text,
    mem_limit: bytes,
    mem_reservation: bytes,
    mem_swappiness: whole(-1, 100),
    memswap_limit: bytes,
    models: namesOr(orNull(fields({ endpoint_var: text, model_var: text }))),
    network_mode: text,
    networks: namesOr(orNull(networkUse)),
    oom_kill_disable: flag,
    oom_score_adj: whole(-1000, 1000),
    pid: text,
    pids_limit: limit,
    platform: text,
    ports,
    post_start: hooks,
    pre_start: listOf(fields({ ...hookKeys, image: text, per_replica: flag })),
    pre_stop: hooks,
    privileged: flag,
    profiles: texts,
    provider: fields({ type: text, options: anything }, { required: ['type'] }),
    pull_policy: (node, context) =>
      textAt(node) === 'if_not_present'
        ? leaf('missing', node.place)
        : checked('always, never, missing, build, daily, weekly or every_12h', (word) =>
            pullPolicy.test(word),
          )(node, context),
    pull_refresh_after: text,
    read_only: flag,
    restart: checked('no, always, unless-stopped, on-failure or on-failure:3', (word) =>
      /^(no|always|unless-stopped|on-failure(:\d+)?|any|none|)$/.test(word),
    ),
    runtime: text,
    scale: count,
    secrets: secretUses,
    security_opt: texts,
    shm_size: bytes,
    stdin_open: flag,
    stop_grace_period: duration,
    stop_signal: text,
    storage_opt: options,
    sysctls: labels,
    tmpfs: oneOrList(text, (item) => textAt(item)?.split(':')[0] ?? ''),
    tty: flag,
    ulimits,
    use_api_socket: flag,
    user: text,
    userns_mode: text,
    umask: anything,
    uts: text,
    volumes: mounts,
    volumes_from: texts,
    working_dir: text,
  },
  { advice },
);
