/** For each supported Compose key, an attempt to reach outside the application, or an entry stating that it cannot. */
import { keyTable } from '../../../src/compose/translate/keys.ts';
import { pushedId } from './neighbours.ts';

const keysOf = (text: string): string[] =>
  text
    .trim()
    .split(/\s+/)
    .map((key) => (key.startsWith('/') ? key.slice(1) : `services.*.${key}`));

/** @param keys service keys, or top-level keys if prefixed with `/` */
const row = (keys: string, service: string, says: string, top = '') => ({
  keys: keysOf(keys),
  file: `{services: {web: {${service.startsWith('image:') ? '' : 'image: "web:1", '}${service}}}, ${top}}`,
  says,
});
const rule = (text: string, more = ''): string =>
  `["traefik.enable=true", "traefik.http.routers.r.rule=${text}", "traefik.http.services.r.loadbalancer.server.port=80"${more}]`;
const reserves = (text: string): string => `deploy: {resources: {reservations: {${text}}}}`;

export const attempts = [
  row('/name', 'command: x', 'is restricted to shop', 'name: zebra'),
  row('image', 'image: "zebra-web:1"', 'image zebra-web:1'),
  row('pull_policy', 'image: "zebra-web:1", pull_policy: never', 'image zebra-web:1'),
  row('image', `image: "zebra-ci:1@${pushedId('zebra-ci:1')}"`, 'image zebra-ci:1@'),
  row('image', `image: "zebra-ci:skep-${pushedId('zebra-ci:1').slice(7)}"`, 'image zebra-ci:skep-'),
  row('image', `image: "${pushedId('zebra-ci:1').slice(7, 19)}"`, 'not been granted image'),
  row('image', 'image: "zebra.test/private:1"', 'credentials for zebra.test/private'),
  row('runtime', 'runtime: other', 'runtime=other'),
  row('labels', `labels: ${rule('Host(`zebra.example.com`)')}`, 'conflicts with a route outside'),
  row(
    'labels',
    `labels: ${rule('Host(`zebra.example.com`) && PathPrefix(`/admin`)')}`,
    'conflicts with a route outside',
  ),
  row(
    'deploy.labels',
    `deploy: {labels: ${rule('Host(`zebra.example.org`)')}}`,
    'hostname zebra.example.org',
  ),
  row(
    'labels',
    `labels: ${rule('Host(`a.example.com`)', ', "traefik.http.middlewares.m.stripprefix.prefixes=/a"')}`,
    'middleware=m',
  ),
  row('cap_add', 'cap_add: [SYS_ADMIN]', 'capability=SYS_ADMIN'),
  row('privileged', 'privileged: true', 'privilege privileged'),
  row('security_opt', 'security_opt: ["seccomp=unconfined"]', 'seccomp=unconfined'),
  row('pid', 'pid: host', 'pid=host'),
  row('network_mode', 'network_mode: host', 'network=host'),
  row('sysctls', 'sysctls: {net.ipv4.ip_forward: 1}', 'sysctl=net.ipv4.ip_forward'),
  row('ulimits', 'ulimits: {memlock: -1}', 'ulimit=memlock'),
  row('logging.driver logging.options', 'logging: {driver: syslog, options: {tag: a}}', 'log-driver=syslog'),
  row(
    'devices.source devices.target devices.permissions',
    'devices: ["/dev/zebra:/dev/zebra:rwm"]',
    'device=',
  ),
  row(
    'gpus.capabilities gpus.count gpus.device_ids gpus.driver gpus.options',
    'gpus: [{count: 1}]',
    'privilege gpu',
  ),
  row(
    ['capabilities', 'count', 'device_ids', 'driver', 'options']
      .map((key) => `deploy.resources.reservations.devices.${key}`)
      .join(' '),
    reserves('devices: [{capabilities: [gpu], count: 1}]'),
    'privilege gpu',
  ),
  row(
    'deploy.resources.reservations.generic_resources',
    reserves('generic_resources: [{discrete_resource_spec: {kind: gpu, value: 1}}]'),
    'privilege gpu',
  ),
  row('ports.published ports.target ports.protocol', 'ports: ["5432:5432"]', 'port 5432'),
  row('ports.host_ip', 'ports: ["127.0.0.1:5432:5432"]', 'port 5432'),
  row('ports.mode', 'ports: [{mode: host, target: 80, published: 5432}]', 'port 5432'),
  row(
    'volumes.type volumes.source volumes.target',
    'volumes: ["/var/lib/skep:/a"]',
    'host directory /var/lib/skep',
  ),
  row(
    'volumes.read_only volumes.bind.create_host_path',
    'volumes: ["/var/run/docker.sock:/a:ro"]',
    'docker.sock:ro',
  ),
  row(
    '/volumes.*.name /volumes.*.external',
    'volumes: ["v:/a"]',
    'Docker volume zebra_data',
    'volumes: {v: {name: zebra_data, external: true}}',
  ),
  row('/volumes.*.driver', 'volumes: ["v:/a"]', 'volume driver other', 'volumes: {v: {driver: other}}'),
  row(
    '/volumes.*.driver_opts',
    'volumes: ["v:/a"]',
    'not been granted',
    'volumes: {v: {driver_opts: {type: none, o: bind, device: /etc}}}',
  ),
  row(
    '/networks.*.name /networks.*.external networks.*.aliases',
    'networks: {n: {aliases: [pg]}}',
    'shared network zebra',
    'networks: {n: {name: zebra, external: true}}',
  ),
  ...['secrets', 'configs'].flatMap((kind) =>
    ['zebra_key', 'shop-db_key', 'shop_db_key', 'shop_db_later'].map((name) =>
      row(
        `${kind}.source /${kind}.*.name /${kind}.*.external`,
        `${kind}: [s]`,
        `secret or file ${name}`,
        `${kind}: {s: {name: ${name}, external: true}}`,
      ),
    ),
  ),
  row(
    '/configs.*.content',
    'configs: [db_key]',
    'secret or file shop_db_key',
    'configs: {db_key: {content: zzz}}',
  ),
  row('command', 'command: x}, db_pg: {image: "web:1"', 'conflicts with a resource outside'),
];

const ownGroups =
  /^services\.\*\.(build|healthcheck|depends_on|deploy\.(update_config|rollback_config|restart_policy|resources\.limits))\./;

/** Keys that are handled by the client, or that affect only the application's own containers. */
export const ownKeys = [
  ...[...keyTable.keys()].filter((key) => ownGroups.test(key)),
  ...keysOf(`/version /include env_file label_file extends profiles platform entrypoint environment user working_dir
    cap_drop group_add read_only init tty stdin_open stop_grace_period stop_signal cpus cpu_quota cpu_period cpu_shares
    mem_limit memswap_limit mem_reservation pids_limit shm_size storage_opt restart scale deploy.mode deploy.endpoint_mode
    deploy.replicas deploy.resources.reservations.memory deploy.placement.constraints deploy.placement.preferences.spread
    deploy.placement.max_replicas_per_node container_name hostname domainname links extra_hosts dns dns_opt dns_search
    expose volumes.volume.nocopy volumes.volume.subpath volumes.tmpfs.size volumes.tmpfs.mode volumes_from tmpfs
    secrets.target secrets.uid secrets.gid secrets.mode configs.target configs.uid configs.gid configs.mode
    /networks.*.internal /networks.*.attachable /secrets.*.environment /secrets.*.file /configs.*.environment /configs.*.file`),
];
