/**
 * How Skep handles each key in the Compose specification. A test compares this table with the schema. `*` matches a
 * name, list indexes are omitted, and a row also covers all nested keys.
 */
import { isRecord } from '../../base/core/collections.ts';
import { nearest } from '../../base/core/words.ts';
import type { Finding } from '../read/finding.ts';
import { type Earlier } from './directory-names.ts';
import type { Job } from './job.ts';
import { type Location, walk } from './location.ts';

/** Expands braces: `a.{b,c} d` becomes `a.b`, `a.c` and `d`. */
const spelled = (text: string): string[] =>
  text
    .trim()
    .split(/\s+/)
    .flatMap((word) => {
      const [, before = '', choices = word] = /^(.*)\{(.*)\}$/.exec(word) ?? [];
      return choices.split(',').map((choice) => before + choice);
    });
const ofServices = (text: string): string[] => spelled(text).map((key) => `services.*.${key}`);

/** Keys that the reader has already applied. */
const read = [...spelled('version name include'), ...ofServices('env_file label_file extends profiles')];

/** Keys translated by the other files in this directory, which report any value they cannot honour. */
const translated = [
  ...ofServices(`
    image pull_policy platform runtime command entrypoint environment user working_dir labels
    build.{context,dockerfile,dockerfile_inline,args,ssh,labels,cache_from,cache_to,no_cache,additional_contexts,network}
    build.{no_cache_filter,pull,target,shm_size,extra_hosts,tags,ulimits,platforms,entitlements} build.secrets.{source,target}
    healthcheck.{disable,interval,retries,test,timeout,start_period,start_interval}
    cap_add cap_drop privileged security_opt group_add pid read_only init tty stdin_open sysctls ulimits
    stop_grace_period stop_signal logging.{driver,options}
    cpus cpu_quota cpu_period cpu_shares mem_limit memswap_limit mem_reservation pids_limit shm_size storage_opt
    devices.{source,target,permissions} gpus.{capabilities,count,device_ids,driver,options}
    restart scale depends_on.*.{condition,required,restart} deploy.{mode,endpoint_mode,replicas,labels}
    deploy.update_config.{parallelism,delay,failure_action,monitor,order}
    deploy.restart_policy.{condition,delay,max_attempts,window}
    deploy.rollback_config.{parallelism,delay,monitor,order} deploy.resources.limits.{cpus,memory,pids}
    deploy.resources.reservations.{memory,generic_resources}
    deploy.resources.reservations.devices.{capabilities,count,device_ids,driver,options}
    deploy.placement.{constraints,preferences.spread,max_replicas_per_node}
    container_name hostname domainname links network_mode networks.*.aliases extra_hosts dns dns_opt dns_search
    expose ports.{mode,host_ip,target,published,protocol}
    volumes.{type,source,target,read_only,bind.create_host_path,volume.nocopy,volume.subpath,tmpfs.size,tmpfs.mode}
    volumes_from tmpfs secrets.{source,target,uid,gid,mode} configs.{source,target,uid,gid,mode}`),
  ...spelled(`
    networks.*.{name,external,internal,attachable} volumes.*.{name,driver,driver_opts,external}
    secrets.*.{name,environment,file,external} configs.*.{name,content,environment,file,external}`),
];

interface Row {
  readonly keys: readonly string[];
  readonly severity: Finding['severity'];
  readonly text: string;
  /** Values that already match Skep's behaviour. */
  readonly fine?: readonly unknown[];
}

const row = (severity: Row['severity'], keys: string[], text: string, ...fine: unknown[]): Row => ({
  keys,
  severity,
  text,
  fine,
});

const rows: readonly Row[] = [
  row(
    'refused',
    [...spelled('models'), ...ofServices('models provider')],
    'Skep can only run containers, not models or providers. Define a service with an image instead.',
  ),
  row(
    'refused',
    ofServices('use_api_socket'),
    'Skep does not pass registry credentials to containers. Mount the Docker socket instead.',
    false,
  ),
  row('refused', ofServices('credential_spec volumes.image'), 'This option is not supported. Remove it.'),
  row(
    'refused',
    ofServices('isolation'),
    'Skep runs standard Linux containers. For stronger isolation, select another OCI runtime with "runtime".',
    'default',
    'process',
  ),
  row(
    'refused',
    ofServices('userns_mode'),
    "The user namespace is set by the host's container engine. Remove this option.",
    'host',
  ),
  row(
    'refused',
    spelled('secrets.*.{driver,driver_opts}'),
    "Secret drivers are not supported. Store the value with 'skep secret set', and mark the secret as external.",
  ),
  row(
    'refused',
    spelled('secrets.*.template_driver configs.*.template_driver'),
    'Template drivers are not supported. Use content with ${VARIABLES} instead.',
  ),
  row(
    'refused',
    ofServices('pre_stop'),
    'pre_stop hooks are not run, so data may be lost. Handle the stop signal in the application instead.',
  ),
  row(
    'refused',
    ofServices('post_start'),
    'post_start hooks are not run. Move the command to a separate service or into the entrypoint.',
  ),
  row(
    'refused',
    ofServices('pre_start'),
    'pre_start hooks are not run. Make each one a service, and depend on it with `condition: service_completed_successfully`.',
  ),
  row(
    'warning',
    spelled('jobs'),
    "Jobs are not run. Make each one a service with a profile, and use 'skep task run --like' or x-skep.schedules.",
  ),
  row(
    'refused',
    ofServices('umask'),
    "The container would get the engine's default umask. Set the umask in the entrypoint instead.",
  ),
  row(
    'warning',
    ofServices('networks.*.use_service_name_alias'),
    'The service name always resolves on its networks. If another application has a service of that name, rename one of them.',
    true,
  ),
  row('warning', ofServices('annotations'), 'Annotations are ignored. Use labels instead.'),
  row(
    'warning',
    ofServices('blkio_config'),
    'Disk I/O limits are not supported. To separate a service from others, use a placement constraint.',
  ),
  row(
    'warning',
    ofServices('cgroup cgroup_parent'),
    "The container gets its own cgroup in the engine's default location. To limit resources, use cpus and mem_limit.",
    'private',
  ),
  row(
    'warning',
    ofServices('cpu_count cpu_percent cpuset cpu_rt_period cpu_rt_runtime'),
    'This option is ignored: the container can use all CPUs, without real-time scheduling. To limit CPU usage, set "cpus".',
    0,
  ),
  row(
    'warning',
    ofServices('deploy.resources.reservations.cpus'),
    'CPU reservations are not supported; containers share CPUs evenly. To prioritize this service, lower cpu_shares for the other services.',
    0,
  ),
  row(
    'warning',
    ofServices('mem_swappiness'),
    'Swappiness is set by the host. To disable swap, set memswap_limit to the memory limit.',
  ),
  row(
    'warning',
    ofServices('oom_kill_disable oom_score_adj'),
    'The OOM killer treats this container like any other. To protect it, set mem_reservation and limit other services.',
    false,
    0,
  ),
  row(
    'warning',
    ofServices('device_cgroup_rules'),
    'Device cgroup rules are ignored. List each device under "devices".',
  ),
  row(
    'warning',
    ofServices('ipc uts'),
    'Containers cannot share this namespace. For more shared memory, set shm_size. To change the hostname, set hostname.',
    'private',
    'shareable',
  ),
  row(
    'warning',
    ofServices('pull_refresh_after'),
    "Periodic pulls are not supported. To get a newer image, run 'skep up --pull'.",
  ),
  row(
    'warning',
    ofServices('external_links'),
    'External links are not supported. Connect both applications to the same external network.',
  ),
  row(
    'warning',
    ofServices('mac_address networks.*.{ipv4_address,ipv6_address,link_local_ips,mac_address}'),
    'Container addresses are assigned automatically. Connect using the service name instead.',
  ),
  row(
    'warning',
    ofServices('networks.*.{interface_name,driver_opts,priority,gw_priority}'),
    "Each container has a single interface, eth0, managed by Skep. To use the host's interfaces, set network_mode: host.",
  ),
  row(
    'warning',
    ofServices('deploy.update_config.max_failure_ratio deploy.rollback_config.max_failure_ratio'),
    'This option is ignored: an update fails if any one instance keeps failing. To monitor new instances for less time, reduce the "monitor" value.',
    0,
  ),
  row(
    'warning',
    ofServices('deploy.rollback_config.failure_action'),
    "A rollback always pauses if it fails. To resume it, run 'skep resume'.",
    'pause',
  ),
  row(
    'warning',
    ofServices('volumes.bind.{propagation,recursive}'),
    "The container sees only the submounts that exist when it starts. To pick up new ones, run 'skep restart'.",
    'rprivate',
    'enabled',
  ),
  row(
    'warning',
    ofServices('build.{isolation,privileged,provenance,sbom} build.secrets.{uid,gid,mode}'),
    "This build option is ignored. If you need it, build the image yourself and upload it with 'skep image push'.",
    false,
    'false',
    'default',
  ),
  row(
    'warning',
    spelled('networks.*.driver'),
    "Services use Skep's own network instead, and do not get an address on this network. To use the host's address, set network_mode: host.",
    'bridge',
    'overlay',
  ),
  row(
    'warning',
    spelled('networks.*.ipam.{driver,config,options}'),
    "IP addresses are assigned from the cluster's serviceRange setting. To change the range, use 'skep settings'.",
    'default',
  ),
  row(
    'warning',
    spelled('networks.*.enable_ipv6'),
    'Container networks support only IPv4. For IPv6, use network_mode: host.',
    false,
  ),
  row(
    'warning',
    spelled('networks.*.enable_ipv4'),
    'IPv4 cannot be disabled. To block external access, set internal: true.',
    true,
  ),
  // A note is only for a key that does nothing under Compose either.
  row('note', ofServices('develop attach'), "This option has no effect, as with 'docker compose up -d'."),
  row(
    'note',
    ofServices('volumes.consistency'),
    'This option has no effect on Linux, where all mounts are consistent.',
  ),
  row(
    'warning',
    ofServices('volumes.bind.selinux'),
    "Skep does not relabel this path. If the host uses SELinux, run 'chcon -R -t container_file_t PATH' on that host. Otherwise, remove this option.",
  ),
  row('note', ofServices('ports.{name,app_protocol}'), 'This option is informational and has no effect.'),
  row(
    'warning',
    [
      ...spelled('networks.*.labels volumes.*.labels secrets.*.labels configs.*.labels'),
      ...ofServices('volumes.volume.labels'),
    ],
    'Labels are supported only on containers, so these are ignored. Move them to a service, or remove them.',
  ),
  row(
    'warning',
    spelled('networks.*.driver_opts'),
    "Services use Skep's own network, so these options are ignored. Remove them. The TCP segment size is adjusted to the host's MTU automatically.",
  ),
];

/** Maps each key to `read`, `translated`, or the finding to report. */
export const keyTable: ReadonlyMap<string, 'read' | 'translated' | Row> = new Map<
  string,
  'read' | 'translated' | Row
>([
  ...read.map((key) => [key, 'read'] as const),
  ...translated.map((key) => [key, 'translated'] as const),
  ...rows.flatMap((one) => one.keys.map((key) => [key, one] as const)),
]);

const hasExtension = /^((services|volumes|secrets|configs)\.\*\.)?x-skep$/;
const isMistyped = (key: string): boolean =>
  key !== 'x-skep' && nearest(key.slice(2), ['skep']) !== undefined;
const holdsNames = /^(services|networks|volumes|secrets|configs|services\.\*\.(depends_on|networks))$/;

/** Reports a finding for each key that Skep does not honour. */
export function reportKeys({ project, top }: Job, { mesh }: Earlier): void {
  walk(project, [], (value, path) => {
    const key = path
      .filter((step) => typeof step === 'string')
      .reduce(
        (above, step) => (holdsNames.test(above) ? `${above}.*` : above === '' ? step : `${above}.${step}`),
        '',
      );
    if (/(^|\.)x-/.test(key)) {
      // Other extensions belong to other programs, or hold anchors.
      if (/(^|\.)x-skep/i.test(key) && !hasExtension.test(key))
        top
          .at(...path)
          .refuse('x-skep is allowed only at the top level, or in a service, volume, secret or config.');
      else if (isMistyped(String(path.at(-1))))
        top.at(...path).warn('Skep ignores this key. Did you mean "x-skep"?');
      return false;
    }
    const verdict = keyTable.get(key);
    if (typeof verdict !== 'object') return verdict === undefined;
    const isEmpty =
      value === '' || ((Array.isArray(value) || isRecord(value)) && Object.keys(value).length === 0);
    if (key === 'networks.*.driver_opts' && isRecord(value) && 'encrypted' in value) {
      reportEncrypted(top.at(...path, 'encrypted'), mesh);
      if (Object.keys(value).length === 1) return false;
    }
    if (!isEmpty && !verdict.fine?.includes(value)) top.at(...path).say(verdict.severity, verdict.text);
    return false;
  });
}

function reportEncrypted(location: Location, mesh: Earlier['mesh']): void {
  const rule = 'Traffic between hosts is encrypted only if the cluster uses a WireGuard mesh network.';
  if (mesh === 'unasked') location.warn(`${rule} To check your cluster, run 'skep up --plan'.`);
  else if (mesh !== true)
    location.refuse(
      `${rule} Create a mesh cluster with 'skep host add --mesh', or connect the hosts over a VPN and remove this option.`,
    );
}
