/**
 * What an agent is told by its file and flags, checked. The file is YAML; flags win over it. The comment above a field
 * is its description in docs/reference/settings.md. Pure: reading the file and finding line numbers is
 * run/agent-config-file.ts.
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
  .min(1, 'must be 1 to 65535')
  .max(65_535, 'must be 1 to 65535');
const absolutePath = z.string().startsWith('/', 'must be an absolute path');
const mebibytes = z.number().int('must be a whole number of MiB').min(1, 'must be 1 or more');

const hostAddress = ipAddressSchema.refine(
  (text) => !isLinkLocal(text),
  'must not be link-local: give an address such as fd00::1',
);

const hostAndPort = z
  .string()
  .refine(
    (text) => splitPort(text) !== undefined,
    'must be ADDRESS:PORT, for example 127.0.0.1:7400 or [fd00::1]:7400',
  )
  .overwrite(shortened);

/** Addresses of IPv6 are compared as text. */
function shortened(text: string): string {
  const { host, port } = splitPort(text) ?? {};
  return host?.includes(':') && port !== undefined ? withPort(ipAddress(host) ?? host, port) : text;
}

const tags = z
  .array(z.string().min(1, 'must not be empty').max(128))
  .max(64, 'may hold at most 64')
  .default([]);

const deviceSchema = z.strictObject({
  /** Name for `--device`. Devices of one kind have the same name. */
  name: deviceNameSchema,
  /** Device file on the host, or a link to it. */
  path: absolutePath,
  /** Where the container finds it. Default: the same path. */
  containerPath: absolutePath.optional(),
  /** How many containers may use it at once. */
  shares: z.number().int().min(1, 'must be 1 or more').max(10_000).default(1),
});

const cellSchema = z.strictObject({
  /** `false`: this host runs no containers. Only for a server. */
  enabled: z.boolean().default(true),
  /** What fails together, such as a rack or a room. Skep spreads the instances of an LRP over zones. */
  zone: z.string().min(1, 'must not be empty').max(128).default('default'),
  /** Labels such as `{rack: r3}`, for `skep run --spread-by rack`. */
  labels: z.record(labelNameSchema, z.string().max(128)).default({}),
  /** Placement tags. The cell takes only work that asks for all of them. */
  requiredTags: tags,
  /** Placement tags that work may ask for, with `skep run --tag gpu`. */
  optionalTags: tags,
  /** Memory for containers, in MiB. Default: the host's memory less a tenth, but at least 256 MiB less. */
  memoryMb: mebibytes.optional(),
  /** Disk space for containers, in MiB. Default: nine tenths of the disk that the container engine uses. */
  diskMb: mebibytes.optional(),
  /** How many containers may run here. */
  containers: z.number().int().min(1, 'must be 1 or more').max(10_000).default(250),
  /** Memory in MiB that each instance or task takes beside its own limit, for example for its runtime. Placement counts it. */
  overheadMemoryMb: z
    .number()
    .int('must be a whole number of MiB')
    .min(0, 'must be 0 or more')
    .max(65_536)
    .default(0),
  /** For how many days the cell keeps the logs of instances and tasks. */
  logDays: z
    .number()
    .int('must be a whole number of days')
    .min(1, 'must be 1 or more')
    .max(3_650)
    .default(14),
  /** How much of the disk with the data directory those logs may take, in percent. */
  logDiskPercent: z.number().min(0.01, 'must be 0.01 or more').max(90).default(5),
  hostPorts: z
    .strictObject({
      /** First port of the host that a published port of a container may get. */
      from: port.default(20_000),
      /** Last port of that range. */
      to: port.default(29_999),
    })
    .refine((range) => range.from <= range.to, { message: '"from" must not be above "to"' })
    .prefault({}),
  /** `false`: services have no names and addresses on this host. See `skep doctor` for what they need. */
  services: z.boolean().default(true),
  /** `true`: privileged containers may run here. They can do what root can, so this includes all capabilities, sysctls, ulimits and options. */
  allowPrivileged: z.boolean().default(false),
  /** `false`: services of Compose files get the strict rights of `skep run` here, and not Docker's default rights. */
  allowDockerRights: z.boolean().default(true),
  /** Capabilities that `--cap-add` may add here, such as `[NET_ADMIN]`, or `[ALL]`. */
  allowCapabilities: z.array(capabilitySchema).max(64).default([]),
  /** Kernel parameters that `--sysctl` may set here besides the harmless ones, such as `[net.ipv4.*]`. */
  allowSysctls: z
    .array(
      z
        .string()
        .max(128)
        .regex(/^(net|kernel|fs)\.[\w.-]*[\w*]$/, 'must be a name such as net.ipv4.ip_forward or net.ipv4.*'),
    )
    .max(64)
    .default([]),
  /** Which of the limits `memlock`, `nice` and `rtprio` `--ulimit` may raise here. */
  allowUlimits: z.array(z.enum(guardedUlimits)).max(64).default([]),
  /** Options that loosen a container's walls, such as `[network=host, pid=host, seccomp=unconfined, log-driver=*]`. */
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
  /** Devices that work may ask for, such as `[{name: zigbee, path: /dev/ttyUSB0}]`. The cell finds GPUs by itself. */
  devices: z
    .array(deviceSchema)
    .max(256)
    .refine(
      (all) => new Set(all.map(({ path }) => path)).size === all.length,
      'must name each path once. For several containers, set "shares"',
    )
    .default([]),
  /** Directories and files of this host that containers may mount and change, such as `[/srv/media]`. */
  allowFolders: z.array(absolutePath.max(1_024)).max(128).default([]),
  /** Those that they may mount read-only, besides `/etc/localtime` and `/etc/timezone`. */
  allowReadOnlyFolders: z.array(absolutePath.max(1_024)).max(128).default([]),
  /** `true`: containers may mount `docker.sock`, and allowed directories that hold it or Skep's own files. They are then root on this host. */
  allowDockerSocket: z.boolean().default(false),
  /** Directory for the data of volumes. On XFS and btrfs, updates keep snapshots. Default: `volumes` in the data directory. */
  volumeDir: absolutePath.optional(),
  /** The Docker volumes of this host that `skep up` may adopt. `*` stands for any text, as in `[shop_*]`. `[]`: none. */
  allowAdopting: z
    .array(
      z
        .string()
        .regex(/^[\w.*-]{1,255}$/, 'must be the name of a Docker volume, in which "*" stands for any text'),
    )
    .max(256)
    .default(['*']),
  /** Backups of volumes may go to directories below these. Use them for nothing else. */
  backupFolders: z.array(absolutePath).max(64).default(['/var/backups/skep']),
  /** `true`: users with the roles `admin` and `console` may open a root shell on this host. */
  hostShell: z.boolean().default(false),
  /** `true`: users with the role `admin` may reboot this host with `skep host reboot`. */
  allowReboot: z.boolean().default(false),
});

const backupsSchema = z.strictObject({
  /** Minutes between two backups. 0: the server makes none by itself. */
  everyMinutes: z
    .number()
    .int('must be a whole number of minutes')
    .min(0, 'must be 0 or more')
    .max(10_080, 'must be at most a week: 10080')
    .default(60),
  /** How many of the newest backups the server keeps. */
  newest: z.number().int().min(1, 'must be 1 or more').max(1_000).default(24),
  /** For how many days the server also keeps the last backup of the day. */
  days: z.number().int().min(0, 'must be 0 or more').max(366).default(7),
});

const acmeSchema = z.strictObject({
  /** Program that sets TXT records, to prove names over DNS. See [certificates](certificates.md#custom-dns-hook). */
  dnsCommand: absolutePath.optional(),
  /** Name servers for the check that a name points to an edge host, and for lego, such as `[192.0.2.53:53]`. Default: those of the host. */
  nameServers: z
    .array(
      hostAndPort.refine(
        (text) => ipAddress(splitPort(text)?.host ?? '') !== undefined,
        'must have an IP address',
      ),
    )
    .max(4)
    .default([]),
});

export const agentConfigSchema = z.strictObject({
  /** Name of the host in the cluster. Do not change it after the first start. */
  name: cellIdSchema,
  /** Directory for everything that the agent keeps: certificates, the store, backups. A user who is not root gets `~/.local/state/skep/HOSTNAME`. */
  dataDir: absolutePath.default('/var/lib/skep'),
  /** Local socket of the API, for root and the group `skep`. */
  socket: absolutePath.default('/run/skep/skep.sock'),
  /** IPv4 or IPv6 address of this host. The agent listens on it, and other hosts reach it there. */
  address: hostAddress.default('127.0.0.1'),
  /** `true`: plain HTTP instead of TLS. Only on loopback addresses, to try Skep on one machine. */
  insecure: z.boolean().default(false),
  /** Roles of the group `skep` on the local socket. Root may do everything there. */
  socketRoles: z
    .array(z.enum(['viewer', 'operator', 'admin', 'console']))
    .max(4)
    .default(['operator', 'console']),
  /** File with the join token, for a host that has no certificate yet. `-`: standard input. */
  tokenFile: z.string().min(1, 'must not be empty').optional(),
  ports: z
    .strictObject({
      /** Port of the API. */
      api: port.default(defaultPorts.api),
      /** Port of the store (etcd) for the other servers' agents. */
      etcdClient: port.default(defaultPorts.etcdClient),
      /** Port on which the members of the store copy data to each other. */
      etcdPeer: port.default(defaultPorts.etcdPeer),
    })
    .refine((ports) => new Set(Object.values(ports)).size === 3, { message: 'must differ from each other' })
    .prefault({}),
  /** `true`: a server. `false`: a cell only. `auto`: a cell that the cluster may make a server; without `join` it founds a cluster. */
  server: z.union([z.boolean(), z.literal('auto')], { error: 'must be true, false or auto' }).default(true),
  /** API addresses of servers of the cluster, such as `10.0.0.1:7400` or `'[fd00::1]:7400'`. Empty: this host founds a cluster. */
  join: z.array(hostAndPort).max(7, 'must name at most 7 servers').default([]),
  /** Addresses of an etcd of your own, such as `https://10.0.0.5:2379`. `http://` works on loopback only. */
  etcdEndpoints: z
    .array(z.string().regex(/^https?:\/\/[^/\s]+$/, 'must be like https://10.0.0.5:2379'))
    .max(7)
    .default([]),
  etcdTls: z
    .strictObject({
      /** PEM file with the CA of your own etcd. Skep reads it again when it changes, as the two below. */
      caFile: absolutePath,
      /** PEM file with a client certificate, when your etcd asks for one. Needs `keyFile`. */
      certFile: absolutePath.optional(),
      /** PEM file with the key of `certFile`. */
      keyFile: absolutePath.optional(),
    })
    .refine(({ certFile, keyFile }) => (certFile === undefined) === (keyFile === undefined), {
      message: 'needs "certFile" and "keyFile" together',
    })
    .optional(),
  /** The etcd program. Default: the one on `PATH`. */
  etcdBinary: absolutePath.optional(),
  /** Address of the container engine. Default: `DOCKER_HOST`, else Docker's socket, else Podman's. */
  dockerHost: z
    .string()
    .regex(/^(unix:\/\/\/|tcp:\/\/)/, 'must begin with unix:/// or tcp://')
    .optional(),
  /** `true`: the agent keeps its [rules in ufw or firewalld](networking.md#ufw-and-firewalld), for the other hosts and for routes. */
  firewall: z.boolean().default(false),
  mesh: meshSettingsSchema.optional(),
  cell: cellSchema.prefault({}),
  backups: backupsSchema.prefault({}),
  acme: acmeSchema.prefault({}),
  /** How much the agent logs. */
  logLevel: z.enum(['debug', 'info', 'warn', 'error']).default('info'),
  /** `true`: a server that leads writes each decision to `explain.jsonl` in the data directory. */
  explain: z.boolean().default(false),
  /** Loopback address that serves `/metrics` without TLS, such as `127.0.0.1:7409`. Default: only the API of a server has them. */
  metricsListen: hostAndPort
    .refine((text) => isLoopback(splitPort(text)?.host ?? ''), {
      message: 'must be on a loopback address, such as 127.0.0.1:7409: metrics are served without TLS',
    })
    .optional(),
});

type Settings = z.infer<typeof agentConfigSchema>;
export interface AgentConfig extends Omit<Settings, 'server'> {
  /** Whether it is a server now: what the settings say, until the cluster has said otherwise. */
  readonly server: boolean;
  /** As it is set. */
  readonly serverSetting: Settings['server'];
}
export type AgentConfigInput = z.input<typeof agentConfigSchema>;

/** One thing that is wrong, and where in the file's structure. */
export interface ConfigProblem {
  readonly path: readonly PropertyKey[];
  readonly reason: string;
}

export type CheckedConfig =
  | { readonly ok: true; readonly config: AgentConfig }
  | { readonly ok: false; readonly problems: readonly ConfigProblem[] };

/** Checks a whole configuration and lists everything that is wrong with it. */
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

/** Settings that are each fine and together make no sense. */
function contradictions(config: AgentConfig): ConfigProblem[] {
  const problems: ConfigProblem[] = [];
  if (!config.server && !config.cell.enabled) {
    problems.push({
      path: ['cell', 'enabled'],
      reason: 'must be true when "server" is false: nothing would run',
    });
  }
  if (!config.server && config.join.length === 0) {
    problems.push({
      path: ['join'],
      reason: 'must name a server when "server" is false, for example [127.0.0.1:7400]',
    });
  }
  // Without TLS nothing of Skep may be reachable from outside: the API can run anything as root on the host.
  if (config.insecure && !isLoopback(config.address)) {
    problems.push({
      path: ['address'],
      reason:
        'must be a loopback address (127.x.y.z or ::1) with "insecure": the API may not be reachable from outside without TLS',
    });
  }
  if (!config.server && config.explain) {
    problems.push({ path: ['explain'], reason: 'is only for servers, and "server" is false' });
  }
  if (!config.server && config.etcdEndpoints.length > 0) {
    problems.push({ path: ['etcdEndpoints'], reason: 'is only for servers, and "server" is false' });
  }
  return [...problems, ...outsideEtcdProblems(config), ...meshProblems(config)];
}

/** Whoever reads or writes the store can do anything on every host: it is spoken to over TLS, or not over a network. */
function outsideEtcdProblems({ etcdEndpoints, etcdTls, insecure }: AgentConfig): ConfigProblem[] {
  const plain = etcdEndpoints.filter((endpoint) => endpoint.startsWith('http://'));
  const secure = etcdEndpoints.length - plain.length;
  const far = plain.find((endpoint) => !isLocalHost(endpoint.replace(/^http:\/\//, '').replace(/:\d+$/, '')));
  if (far !== undefined && !insecure) {
    const reason = `must be https:// for ${far}: plain HTTP is for loopback; use https:// with "etcdTls.caFile", or "insecure: true"`;
    return [{ path: ['etcdEndpoints'], reason }];
  }
  if (secure > 0 && plain.length > 0)
    return [{ path: ['etcdEndpoints'], reason: 'must be all https:// or all http://' }];
  if (secure > 0 && etcdTls === undefined) {
    const reason =
      'must name the CA of the etcd in "etcdEndpoints": etcdTls: {caFile: /etc/skep/etcd-ca.pem}';
    return [{ path: ['etcdTls'], reason }];
  }
  if (secure === 0 && etcdTls !== undefined)
    return [{ path: ['etcdTls'], reason: 'is only for "etcdEndpoints" that begin with https://' }];
  return [];
}

const isLocalHost = (host: string): boolean => isLoopback(host) || host === 'localhost' || host === '[::1]';
