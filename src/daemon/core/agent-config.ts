/**
 * The schema and validation of agent settings, which come from a YAML file and overriding flags. Field comments become
 * the descriptions in docs/reference/settings.md. File I/O is in agent-config-file.ts.
 */

import { z } from 'zod';
import { isLoopback, splitPort, withPort } from '../../model/address.ts';
import { capabilitySchema, deviceNameSchema } from '../../model/container-options.ts';
import { guardedUlimits } from '../../model/container-rights.ts';
import { defaultPorts } from '../../model/defaults.ts';
import { cellIdSchema } from '../../model/ids.ts';
import { ipAddress, ipAddressSchema, isLinkLocal } from '../../model/ip.ts';
import { labelNameSchema } from '../../model/placement.ts';
import { meshProblems, meshSettingsSchema } from '../mesh/core/settings.ts';

const port = z
  .number()
  .int('must be a whole number')
  .min(1, 'must be between 1 and 65535')
  .max(65_535, 'must be between 1 and 65535');
const absolutePath = z.string().startsWith('/', 'must be an absolute path');
const mebibytes = z.number().int('must be a whole number of MiB').min(1, 'must be at least 1');

const hostAddress = ipAddressSchema.refine(
  (text) => !isLinkLocal(text),
  'must not be link-local: use an address such as fd00::1',
);

const hostAndPort = z
  .string()
  .refine(
    (text) => splitPort(text) !== undefined,
    'must be ADDRESS:PORT, for example 127.0.0.1:7400 or [fd00::1]:7400',
  )
  .overwrite(shortened);

/** Normalizes IPv6 addresses, since they are compared as text. */
function shortened(text: string): string {
  const { host, port } = splitPort(text) ?? {};
  return host?.includes(':') && port !== undefined ? withPort(ipAddress(host) ?? host, port) : text;
}

const tags = z
  .array(z.string().min(1, 'must not be empty').max(128))
  .max(64, 'must have at most 64 entries')
  .default([]);

const deviceSchema = z.strictObject({
  /** Name for `--device`. Interchangeable devices share a name. */
  name: deviceNameSchema,
  /** Device file on the host, or a link to it. */
  path: absolutePath,
  /** Path inside the container. Defaults to the host path. */
  containerPath: absolutePath.optional(),
  /** How many containers may use it at once. */
  shares: z.number().int().min(1, 'must be at least 1').max(10_000).default(1),
});

const cellSchema = z.strictObject({
  /** Set to `false` for a server that runs no containers. */
  enabled: z.boolean().default(true),
  /** Failure zone, such as a rack or room. Instances are spread across zones. */
  zone: z.string().min(1, 'must not be empty').max(128).default('default'),
  /** Labels such as `{rack: r3}`, for `skep run --spread-by rack`. */
  labels: z.record(labelNameSchema, z.string().max(128)).default({}),
  /** Placement tags that a workload must request to run on this host. */
  requiredTags: tags,
  /** Placement tags that workloads can request, as in `skep run --tag gpu`. */
  optionalTags: tags,
  /** Memory for containers, in MiB. By default, 10% of the host's memory is reserved, with a minimum of 256 MiB. */
  memoryMb: mebibytes.optional(),
  /** Disk space for containers, in MiB. Default: 90% of the container engine's disk. */
  diskMb: mebibytes.optional(),
  /** Maximum number of containers. */
  containers: z.number().int().min(1, 'must be at least 1').max(10_000).default(250),
  /** Extra memory to reserve per instance or task for runtime overhead, in MiB. */
  overheadMemoryMb: z
    .number()
    .int('must be a whole number of MiB')
    .min(0, 'must be 0 or more')
    .max(65_536)
    .default(0),
  /** Log retention in days. */
  logDays: z
    .number()
    .int('must be a whole number of days')
    .min(1, 'must be at least 1')
    .max(3_650)
    .default(14),
  /** Maximum percentage of the data directory's disk used for logs. */
  logDiskPercent: z.number().min(0.01, 'must be at least 0.01').max(90).default(5),
  hostPorts: z
    .strictObject({
      /** First port in the range for automatically assigned host ports. */
      from: port.default(20_000),
      /** Last port of that range. */
      to: port.default(29_999),
    })
    .refine((range) => range.from <= range.to, { message: '"from" must not be greater than "to"' })
    .prefault({}),
  /** Enables service DNS and virtual IPs on this host. `skep doctor` checks the requirements. */
  services: z.boolean().default(true),
  /**
   * Allows privileged containers, which have root access to the host. This also allows all capabilities, sysctls,
   * ulimits and options.
   */
  allowPrivileged: z.boolean().default(false),
  /** Gives Compose services Docker's default privileges. If `false`, they get the stricter defaults of `skep run`. */
  allowDockerRights: z.boolean().default(true),
  /** Capabilities that `--cap-add` may add here, such as `[NET_ADMIN]`, or `[ALL]`. */
  allowCapabilities: z.array(capabilitySchema).max(64).default([]),
  /** Sysctls to allow in addition to the safe defaults, such as `[net.ipv4.*]`. */
  allowSysctls: z
    .array(
      z
        .string()
        .max(128)
        .regex(/^(net|kernel|fs)\.[\w.-]*[\w*]$/, 'must be a name such as net.ipv4.ip_forward or net.ipv4.*'),
    )
    .max(64)
    .default([]),
  /** Restricted ulimits to allow: `memlock`, `nice` or `rtprio`. */
  allowUlimits: z.array(z.enum(guardedUlimits)).max(64).default([]),
  /** Options that weaken isolation to allow, such as `[network=host, pid=host, seccomp=unconfined, log-driver=*]`. */
  allowOptions: z
    .array(
      z
        .string()
        .max(128)
        .regex(
          /^(network|pid|seccomp|apparmor|label|no-new-privileges|log-driver)=\S+$/,
          'must be an option such as network=host, seccomp=unconfined or log-driver=*',
        ),
    )
    .max(64)
    .default([]),
  /** Devices available to containers, such as `[{name: zigbee, path: /dev/ttyUSB0}]`. GPUs are detected automatically. */
  devices: z
    .array(deviceSchema)
    .max(256)
    .refine(
      (all) => new Set(all.map(({ path }) => path)).size === all.length,
      'must not contain duplicate paths. To share a device between containers, set "shares"',
    )
    .default([]),
  /** Host paths allowed as writable bind mounts, such as `[/srv/media]`. */
  allowFolders: z.array(absolutePath.max(1_024)).max(128).default([]),
  /** Host paths allowed as read-only bind mounts. `/etc/localtime` and `/etc/timezone` are always allowed. */
  allowReadOnlyFolders: z.array(absolutePath.max(1_024)).max(128).default([]),
  /**
   * Allows mounting `docker.sock`, and permitted directories that contain it or Skep's files. This gives root access
   * to the host.
   */
  allowDockerSocket: z.boolean().default(false),
  /** Directory for volume data. Snapshots require XFS or btrfs. Default: `volumes` in the data directory. */
  volumeDir: absolutePath.optional(),
  /** Existing Docker volumes that `skep up` may use. Wildcards are supported, as in `[shop_*]`, which also allows migrating the Compose project `shop`. Use `[]` for none. */
  allowAdopting: z
    .array(
      z.string().regex(/^[\w.*-]{1,255}$/, 'must be a Docker volume name, optionally with "*" wildcards'),
    )
    .max(256)
    .default(['*']),
  /** Parent directories allowed for backup targets. Do not use them for anything else. */
  backupFolders: z.array(absolutePath).max(64).default(['/var/backups/skep']),
  /** Lets users with the `admin` and `console` roles open a root shell on this host. */
  hostShell: z.boolean().default(false),
  /** Lets admins reboot this host with `skep host reboot`. */
  allowReboot: z.boolean().default(false),
});

const backupsSchema = z.strictObject({
  /** Minutes between automatic cluster state backups, or 0 to disable them. */
  everyMinutes: z
    .number()
    .int('must be a whole number of minutes')
    .min(0, 'must be 0 or more')
    .max(10_080, 'must be at most 10080 (one week)')
    .default(60),
  /** Number of recent backups to keep. */
  newest: z.number().int().min(1, 'must be at least 1').max(1_000).default(24),
  /** Number of daily backups to keep in addition. */
  days: z.number().int().min(0, 'must be 0 or more').max(366).default(7),
});

const acmeSchema = z.strictObject({
  /** Script that sets TXT records for [DNS challenges](certificates.md#custom-dns-hook). */
  dnsCommand: absolutePath.optional(),
  /** DNS servers for certificate checks and lego, such as `[192.0.2.53:53]`. Defaults to the host's. */
  nameServers: z
    .array(
      hostAndPort.refine(
        (text) => ipAddress(splitPort(text)?.host ?? '') !== undefined,
        'must contain an IP address',
      ),
    )
    .max(4)
    .default([]),
});

export const agentConfigSchema = z.strictObject({
  /** Name of the host in the cluster. Do not change it after the first start. */
  name: cellIdSchema,
  /**
   * Directory for certificates, cluster state, backups and other data. Non-root users default to
   * `~/.local/state/skep/HOSTNAME`.
   */
  dataDir: absolutePath.default('/var/lib/skep'),
  /** Local API socket, accessible to root and the `skep` group. */
  socket: absolutePath.default('/run/skep/skep.sock'),
  /** IPv4 or IPv6 address of this host. The agent listens on it, and other hosts reach it there. */
  address: hostAddress.default('127.0.0.1'),
  /** Uses plain HTTP instead of TLS. Allowed only on loopback addresses, for local testing. */
  insecure: z.boolean().default(false),
  /** Roles granted to the `skep` group on the local socket. Root has full access. */
  socketRoles: z
    .array(z.enum(['viewer', 'operator', 'admin', 'console']))
    .max(4)
    .default(['operator', 'console']),
  /** File containing the join token for a new host, or `-` for standard input. */
  tokenFile: z.string().min(1, 'must not be empty').optional(),
  ports: z
    .strictObject({
      /** API port. */
      api: port.default(defaultPorts.api),
      /** etcd client port. */
      etcdClient: port.default(defaultPorts.etcdClient),
      /** etcd peer port, used for replication. */
      etcdPeer: port.default(defaultPorts.etcdPeer),
    })
    .refine((ports) => new Set(Object.values(ports)).size === 3, { message: 'must all be different' })
    .prefault({}),
  /** Whether this host is a server. With `auto`, it can be promoted, and creates a cluster if `join` is empty. */
  server: z.union([z.boolean(), z.literal('auto')], { error: 'must be true, false or auto' }).default(true),
  /**
   * API addresses of existing servers, such as `10.0.0.1:7400` or `'[fd00::1]:7400'`. Leave empty to create a
   * cluster.
   */
  join: z.array(hostAndPort).max(7, 'must list at most 7 servers').default([]),
  /** URLs of an external etcd, such as `https://10.0.0.5:2379`. `http://` works only on loopback. */
  etcdEndpoints: z
    .array(z.string().regex(/^https?:\/\/[^/\s]+$/, 'must be a URL such as https://10.0.0.5:2379'))
    .max(7)
    .default([]),
  etcdTls: z
    .strictObject({
      /** CA certificate for an external etcd, in PEM format. All three TLS files are reloaded when they change. */
      caFile: absolutePath,
      /** Client certificate in PEM format, if etcd requires one. Requires `keyFile`. */
      certFile: absolutePath.optional(),
      /** Private key for `certFile`, in PEM format. */
      keyFile: absolutePath.optional(),
    })
    .refine(({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined), {
      message: 'requires both "certFile" and "keyFile"',
    })
    .optional(),
  /** etcd binary to run. Default: the bundled one, or else the one on the agent's `PATH`. */
  etcdBinary: absolutePath.optional(),
  /** Container engine address. Defaults to `DOCKER_HOST`, then Docker's socket, then Podman's. */
  dockerHost: z
    .string()
    .regex(/^(unix:\/\/\/|tcp:\/\/)/, 'must start with unix:/// or tcp://')
    .optional(),
  /** Lets the agent manage [ufw or firewalld rules](networking.md#ufw-and-firewalld) for other hosts and routes. */
  firewall: z.boolean().default(false),
  mesh: meshSettingsSchema.optional(),
  cell: cellSchema.prefault({}),
  backups: backupsSchema.prefault({}),
  acme: acmeSchema.prefault({}),
  /** Agent log level. */
  logLevel: z.enum(['debug', 'info', 'warn', 'error']).default('info'),
  /** Logs scheduler decisions to `explain.jsonl` in the data directory while this server is the leader. */
  explain: z.boolean().default(false),
  /**
   * Loopback address for serving `/metrics` without TLS, such as `127.0.0.1:7409`. By default, only the server API
   * provides metrics.
   */
  metricsListen: hostAndPort
    .refine((text) => isLoopback(splitPort(text)?.host ?? ''), {
      message: 'must be a loopback address, such as 127.0.0.1:7409, because metrics are served without TLS',
    })
    .optional(),
});

type Settings = z.infer<typeof agentConfigSchema>;
export interface AgentConfig extends Omit<Settings, 'server'> {
  /** Whether this host is currently a server. Follows the settings unless the cluster has overridden them. */
  readonly server: boolean;
  /** The configured value of `server`. */
  readonly serverSetting: Settings['server'];
}
export type AgentConfigInput = z.input<typeof agentConfigSchema>;

/** A validation error and the path of its field. */
export interface ConfigProblem {
  readonly path: readonly PropertyKey[];
  readonly reason: string;
}

export type CheckedConfig =
  | { readonly ok: true; readonly config: AgentConfig }
  | { readonly ok: false; readonly problems: readonly ConfigProblem[] };

/** Validates a configuration and returns all of its errors. */
export function checkAgentConfig(input: unknown): CheckedConfig {
  const parsed = agentConfigSchema.safeParse(input);
  if (!parsed.success) return { ok: false, problems: parsed.error.issues.flatMap(problemsOf) };
  const { server: serverSetting, ...rest } = parsed.data;
  const server = serverSetting === 'auto' ? rest.join.length === 0 : serverSetting;
  const config = { ...rest, server, serverSetting };
  const together = contradictions(config);
  return together.length === 0 ? { ok: true, config } : { ok: false, problems: together };
}

function problemsOf(issue: z.core.$ZodIssue): ConfigProblem[] {
  if (issue.code === 'unrecognized_keys') {
    return issue.keys.map((key) => ({ path: [...issue.path, key], reason: 'is not a known setting' }));
  }
  if (issue.code === 'invalid_type') {
    return [{ path: issue.path, reason: `must be ${article(issue.expected)} ${issue.expected}` }];
  }
  if (issue.code === 'invalid_value') {
    return [{ path: issue.path, reason: `must be one of ${issue.values.map(String).join(', ')}` }];
  }
  return [{ path: issue.path, reason: issue.message }];
}

function article(word: string): string {
  return /^[aeiou]/.test(word) ? 'an' : 'a';
}

/** Finds settings that are valid individually but conflict with each other. */
function contradictions(config: AgentConfig): ConfigProblem[] {
  const problems: ConfigProblem[] = [];
  if (!config.server && !config.cell.enabled) {
    problems.push({
      path: ['cell', 'enabled'],
      reason: 'must be true when "server" is false, or the agent has nothing to run',
    });
  }
  if (!config.server && config.join.length === 0) {
    problems.push({
      path: ['join'],
      reason: 'must list a server when "server" is false, for example [127.0.0.1:7400]',
    });
  }
  // Without TLS, Skep must not be reachable from the network, because the API can run anything as root.
  if (config.insecure && !isLoopback(config.address)) {
    problems.push({
      path: ['address'],
      reason:
        'must be a loopback address (127.x.y.z or ::1) when "insecure" is set, so that the API is not exposed without TLS',
    });
  }
  if (!config.server && config.explain) {
    problems.push({ path: ['explain'], reason: 'cannot be set when "server" is false' });
  }
  if (!config.server && config.etcdEndpoints.length > 0) {
    problems.push({ path: ['etcdEndpoints'], reason: 'cannot be set when "server" is false' });
  }
  return [...problems, ...outsideEtcdProblems(config), ...meshProblems(config)];
}

/** Store access grants full control of every host, so etcd must use TLS or loopback. */
function outsideEtcdProblems({ etcdEndpoints, etcdTls, insecure }: AgentConfig): ConfigProblem[] {
  const plain = etcdEndpoints.filter((endpoint) => endpoint.startsWith('http://'));
  const secure = etcdEndpoints.length - plain.length;
  const far = plain.find((endpoint) => !isLocalHost(endpoint.replace(/^http:\/\//, '').replace(/:\d+$/, '')));
  if (far !== undefined && !insecure) {
    const reason = `must use https:// for ${far}, because plain HTTP is only allowed on loopback. Use https:// with "etcdTls.caFile", or set "insecure: true"`;
    return [{ path: ['etcdEndpoints'], reason }];
  }
  if (secure > 0 && plain.length > 0)
    return [{ path: ['etcdEndpoints'], reason: 'must not mix https:// and http://' }];
  if (secure > 0 && etcdTls === undefined) {
    const reason =
      'must specify the CA for "etcdEndpoints", for example etcdTls: {caFile: /etc/skep/etcd-ca.pem}';
    return [{ path: ['etcdTls'], reason }];
  }
  if (secure === 0 && etcdTls !== undefined)
    return [{ path: ['etcdTls'], reason: 'requires "etcdEndpoints" that start with https://' }];
  return [];
}

const isLocalHost = (host: string): boolean => isLoopback(host) || host === 'localhost' || host === '[::1]';
