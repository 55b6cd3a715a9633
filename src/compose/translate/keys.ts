/**
 * What happens to each key of the Compose specification. A test compares this table with the schema. `*` stands for a
 * name, lists have no step of their own, and a row counts for everything below its key too.
 */
import { nearest } from '../../base/core/words.ts';
import type { Finding } from '../read/finding.ts';
import { type Earlier } from './directory-names.ts';
import type { Job } from './job.ts';
import { isObject, type Spot, walk } from './spot.ts';

/** `a.{b,c} d` gives `a.b`, `a.c` and `d`. */
const spelled = (text: string): string[] =>
  text
    .trim()
    .split(/\s+/)
    .flatMap((word) => {
      const [, before = '', choices = word] = /^(.*)\{(.*)\}$/.exec(word) ?? [];
      return choices.split(',').map((choice) => before + choice);
    });
const ofServices = (text: string): string[] => spelled(text).map((key) => `services.*.${key}`);

/** The reader has applied these. */
const read = [...spelled('version name include'), ...ofServices('env_file label_file extends profiles')];

/** The other files of this directory translate these, and say so where a value cannot be honoured. */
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
  /** Values that ask for what Skep does anyway. */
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
    'Skep runs only containers. Run this as a service with an image.',
  ),
  row(
    'refused',
    ofServices('use_api_socket'),
    'Skep hands out no logins for registries. Mount the socket of the engine instead.',
    false,
  ),
  row(
    'refused',
    ofServices('credential_spec volumes.image'),
    'Skep cannot give this to a container. Remove it.',
  ),
  row(
    'refused',
    ofServices('isolation'),
    'Skep runs ordinary Linux containers. For more isolation, name a runtime.',
    'default',
    'process',
  ),
  row(
    'refused',
    ofServices('userns_mode'),
    'Containers use the user namespace that the engine of their cell sets. Remove this.',
    'host',
  ),
  row(
    'refused',
    spelled('secrets.*.{driver,driver_opts}'),
    'Skep keeps secrets itself. Store the value with skep secret set, and make it external.',
  ),
  row(
    'refused',
    spelled('secrets.*.template_driver configs.*.template_driver'),
    'Skep fills no templates into files. Write the content with ${VARIABLES} instead.',
  ),
  row(
    'refused',
    ofServices('pre_stop'),
    'Skep runs no command before it stops a container, so data may be lost. Let the program act on its stop signal.',
  ),
  row(
    'warning',
    ofServices('post_start'),
    'Skep does not run this command. Make it a service of its own, or a part of the entrypoint.',
  ),
  row(
    'warning',
    ofServices('pre_start'),
    'Skep does not run these steps. Make each one a service, and let this one depend on it with `condition: service_completed_successfully`.',
  ),
  row('warning', ofServices('annotations'), 'The container gets no annotations. Use labels.'),
  row(
    'warning',
    ofServices('blkio_config'),
    'Skep does not limit the speed of disks. To keep a service away from others, use a placement constraint.',
  ),
  row(
    'warning',
    ofServices('cgroup cgroup_parent'),
    'The container gets a control group of its own, where the engine puts it. To limit it, use cpus and mem_limit.',
    'private',
  ),
  row(
    'warning',
    ofServices('cpu_count cpu_percent cpuset cpu_rt_period cpu_rt_runtime'),
    'The container may use all CPUs, without real-time rights. To limit it, use cpus.',
    0,
  ),
  row(
    'warning',
    ofServices('deploy.resources.reservations.cpus'),
    'Skep reserves memory and no CPU time. Containers share the CPUs evenly. To favour one, lower the cpu_shares of the others.',
    0,
  ),
  row(
    'warning',
    ofServices('mem_swappiness'),
    'The host decides how readily it swaps. To turn swap off, set memswap_limit to the limit of memory.',
  ),
  row(
    'warning',
    ofServices('oom_kill_disable oom_score_adj'),
    'When memory runs out, the kernel treats this container like all others. To protect it, set mem_reservation, and limit the others.',
    false,
    0,
  ),
  row(
    'warning',
    ofServices('device_cgroup_rules'),
    'The container gets only the devices that it names. Name each one under devices.',
  ),
  row(
    'warning',
    ofServices('ipc uts'),
    'The container shares this namespace with nobody. For more shared memory, set shm_size. For a name, set hostname.',
    'private',
    'shareable',
  ),
  row(
    'warning',
    ofServices('pull_refresh_after'),
    'Skep pulls on no schedule. To get a newer image, use skep up --pull.',
  ),
  row(
    'warning',
    ofServices('external_links'),
    'Skep makes no such link. Put both applications on one external network.',
  ),
  row(
    'warning',
    ofServices('mac_address networks.*.{ipv4_address,ipv6_address,link_local_ips,mac_address}'),
    'Skep chooses the address of each container. Let others dial the name of the service.',
  ),
  row(
    'warning',
    ofServices('networks.*.{interface_name,driver_opts,priority,gw_priority}'),
    'A container has one interface, eth0, which Skep sets up. For the interfaces of the host, use network_mode: host.',
  ),
  row(
    'warning',
    ofServices('deploy.update_config.max_failure_ratio deploy.rollback_config.max_failure_ratio'),
    'One instance that keeps failing ends the update. To judge new instances for a shorter time, lower monitor.',
    0,
  ),
  row(
    'warning',
    ofServices('deploy.rollback_config.failure_action'),
    'A rollback that fails pauses until you decide. To continue then, use skep resume.',
    'pause',
  ),
  row(
    'warning',
    ofServices('volumes.bind.{propagation,recursive}'),
    'The container sees the mounts that exist below this path when it starts. For later ones, use skep restart.',
    'rprivate',
    'enabled',
  ),
  row(
    'warning',
    ofServices('build.{isolation,privileged,provenance,sbom} build.secrets.{uid,gid,mode}'),
    'The image is built without this. If it needs this, build it yourself and use skep image push.',
    false,
    'false',
    'default',
  ),
  row(
    'warning',
    spelled('networks.*.driver'),
    "The services use Skep's own network instead, and get no address in yours. For the address of the host, use network_mode: host.",
    'bridge',
    'overlay',
  ),
  row(
    'warning',
    spelled('networks.*.ipam.{driver,config,options}'),
    'Skep chooses the addresses, in the range of the setting serviceRange. For another range, use skep settings.',
    'default',
  ),
  row(
    'warning',
    spelled('networks.*.enable_ipv6'),
    'Containers have only IPv4. For IPv6, use network_mode: host.',
    false,
  ),
  row(
    'warning',
    spelled('networks.*.enable_ipv4'),
    'Containers always have IPv4. To keep them from the outside, set internal: true.',
    true,
  ),
  // A note is only for a key that does nothing under Compose either.
  row('note', ofServices('develop attach'), 'This changes nothing, as with docker compose up -d.'),
  row('note', ofServices('volumes.consistency'), 'On Linux every mount is consistent.'),
  row(
    'warning',
    ofServices('volumes.bind.selinux'),
    'Skep does not relabel this path. If the cell has SELinux, label it there: chcon -R -t container_file_t PATH. Otherwise remove this.',
  ),
  row('note', ofServices('ports.{name,app_protocol}'), 'This describes the port, and changes nothing.'),
  row(
    'warning',
    [
      ...spelled('networks.*.labels volumes.*.labels secrets.*.labels configs.*.labels'),
      ...ofServices('volumes.volume.labels'),
    ],
    'Only containers have labels, so Skep does not keep these. Put them on a service, or remove them.',
  ),
  row(
    'warning',
    spelled('networks.*.driver_opts'),
    "The services use Skep's own network, without these options. Remove them. Skep fits TCP to the MTU of the host.",
  ),
];

/** `read`, `translated`, or what Skep says instead. */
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

/** Says what happens instead of each key that Skep does not honour. */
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
          .refuse('Skep reads x-skep only at the top, and in a service, a volume, a secret or a config.');
      else if (isMistyped(String(path.at(-1))))
        top.at(...path).warn('Skep ignores this key. Did you mean "x-skep"?');
      return false;
    }
    const verdict = keyTable.get(key);
    if (typeof verdict !== 'object') return verdict === undefined;
    const isEmpty =
      value === '' || ((Array.isArray(value) || isObject(value)) && Object.keys(value).length === 0);
    if (key === 'networks.*.driver_opts' && isObject(value) && 'encrypted' in value) {
      reportEncrypted(top.at(...path, 'encrypted'), mesh);
      if (Object.keys(value).length === 1) return false;
    }
    if (!isEmpty && !verdict.fine?.includes(value)) top.at(...path).say(verdict.severity, verdict.text);
    return false;
  });
}

function reportEncrypted(spot: Spot, mesh: Earlier['mesh']): void {
  const rule = 'Only a cluster with a mesh encrypts the traffic between hosts.';
  if (mesh === 'unasked') spot.warn(`${rule} To see whether yours has one, use skep up --plan.`);
  else if (mesh !== true)
    spot.refuse(
      `${rule} Found one with skep host add --mesh. Or connect the hosts by a VPN, and remove this.`,
    );
}
