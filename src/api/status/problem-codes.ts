/**
 * Every kind of problem. Programs rely on the codes, so a code never changes. The first line shows errors before
 * warnings, and each in the order of this table. docs/reference/problems.md is generated from it.
 */
import type { HostProblemCode } from '../../model/host-problem.ts';
import { backupKinds, poolKinds, volumeKinds } from './data-problem-codes.ts';
import { integrationKinds } from './integration-problem-codes.ts';
import { serverKinds } from './server-problem-codes.ts';

export type Severity = 'error' | 'warning';

/**
 * A kind supports the severities for which it has wording. The wording follows a count in the headline: `3 services
 * down`.
 */
export interface ProblemKind extends Partial<Readonly<Record<Severity, string>>> {
  /** The type of subject. Omitted for cluster-wide problems. */
  readonly subject?: string;
  readonly means: string;
  /** The terminal UI list with more details. */
  readonly list?: 'lrps' | 'cells' | 'tasks' | 'volumes';
  /**
   * Hidden from the headline while one of these codes is reported for the same host, LRP or volume, or for the cluster.
   */
  readonly coveredBy?: readonly string[];
  /** When the headline shows an age: only for a `single` problem, or for the `oldest` of several. */
  readonly age?: 'single' | 'oldest';
  /** Informational. It is sent as an alert, but `skep status` shows it only as a note. */
  readonly isNotice?: true;
}

const disk = { subject: 'host:directory', list: 'cells', error: 'disks full' } as const;
const host = { subject: 'host', list: 'cells', warning: 'hosts need attention' } as const;
const network = { subject: 'host', list: 'cells', warning: 'hosts have network problems' } as const;
const path = { subject: 'host:host', list: 'cells' } as const;
const lrp = { subject: 'LRP', list: 'lrps' } as const;
const withoutMajority = ['quorum.lost', 'leader.slow'];

const kinds = {
  // Listed first so that it is never truncated: no command can help without quorum.
  'quorum.lost': { error: '', means: 'too few servers are responding for quorum, so changes are blocked' },
  'leader.slow': { error: '', means: 'the leader is slow to respond to the other servers' },
  'store.full': { error: '', means: 'etcd has reached its storage quota, so changes are blocked' },
  // Listed early because it requires an operator's decision.
  'volume.takeover': {
    subject: 'volume',
    list: 'volumes',
    error: 'volumes can fail over',
    means: "the volume's data is unreachable, and a standby copy is ready for manual failover",
  },
  'lrp.unhealthy': {
    ...lrp,
    error: 'services down',
    warning: 'services need attention',
    means: 'the service has no ready instances (error), or some instances are not ready or crashed recently',
  },
  'lrp.older': {
    ...lrp,
    error: 'restored services may not match their data',
    means:
      "after the restored backup was taken, the service's mounts or anonymous volumes changed, or a newer image used its bind mount. Skep does not start the service with its older, restored configuration",
  },
  'update.waiting': {
    ...lrp,
    warning: 'updates are paused or awaiting approval',
    means: "the service's update is paused, or its canary is awaiting approval",
  },
  'image.rollback': {
    ...lrp,
    warning: 'image updates failed',
    means:
      'an automatic image update failed in the last day. The service was rolled back, but its data was not',
  },
  'update.failed': {
    ...lrp,
    coveredBy: ['image.rollback'],
    warning: 'updates failed',
    means: "the service's update or restart failed",
  },
  'lrp.memory': {
    ...lrp,
    warning: 'services are nearly out of memory',
    means: 'an instance is close to its memory limit',
  },
  'cell.unsupported': {
    subject: 'host',
    error: 'hosts are too old',
    means:
      'the host missed more than one upgrade. The cluster refuses it, and leaves its containers and data untouched',
  },
  'cell.lost': {
    subject: 'host',
    list: 'cells',
    age: 'oldest',
    error: 'hosts down',
    means: 'the host is down and was not drained',
  },
  'mesh.host': {
    ...host,
    error: 'hosts are disconnected from the mesh network',
    means: "the host's WireGuard interface is down (error), or the host cannot register its key or endpoint",
  },
  'mesh.port': {
    ...network,
    error: 'hosts have UDP blocked',
    means:
      'UDP is blocked between this host and others in the mesh network. If its traffic is relayed through another host, this is only a warning',
  },
  'mesh.path': { ...path, error: 'mesh paths down', means: 'two running hosts cannot reach each other' },
  'mesh.mtu': {
    ...path,
    error: 'mesh connections are dropping large packets',
    means: 'small packets get through between the two hosts, but 1280-byte packets are dropped',
  },
  'mesh.servers': {
    ...path,
    warning: 'server connections are relayed',
    means: 'two servers can only reach each other through a third host',
  },
  'host.unreachable': {
    coveredBy: ['mesh.host', 'mesh.port'],
    subject: 'host',
    list: 'cells',
    error: 'hosts are unreachable',
    warning: 'hosts are partly unreachable',
    means:
      "the host's agent is connected, but other hosts cannot reach the host. If this is reported as an error, no host is sending it traffic",
  },
  'disk.usage': {
    ...disk,
    subject: 'host',
    warning: 'disks nearly full',
    means: "the host's fullest disk is 85% full (warning) or 95% full (error)",
  },
  'disk.filling': {
    subject: 'host',
    list: 'cells',
    coveredBy: ['disk.full'],
    warning: 'disks will be full soon',
    means: 'a disk is at least 70% full and will fill up within a week at the current rate',
  },
  'disk.full': { ...disk, means: 'the disk has little or no free space' },
  'disk.files': { ...disk, means: 'the disk is out of inodes' },
  'disk.readonly': { ...disk, means: 'the disk is read-only' },
  'disk.failing': { ...disk, means: 'the kernel is reporting disk errors' },
  ...poolKinds,
  'cells.none': { list: 'cells', error: '', means: 'no hosts are connected' },
  'leader.none': { coveredBy: withoutMajority, error: '', means: 'the cluster has no leader' },
  'engine.down': {
    subject: 'host',
    list: 'cells',
    error: 'engines down',
    means: "the host's container engine is not responding",
  },
  'network.docker': {
    subject: 'host',
    list: 'cells',
    error: 'hosts cannot start containers',
    means: "Docker's firewall rules were flushed, so no new containers are scheduled on the host",
  },
  'zone.lost': {
    subject: 'zone',
    list: 'cells',
    error: 'zones are down, with rescheduling paused',
    means: "most of the zone's hosts went down at once, so rescheduling is paused",
  },
  'network.loopback': {
    error: '',
    means: 'routes or published ports exist, but every host advertises a loopback address',
  },
  'address.unhealthy': {
    subject: 'floating IP',
    error: 'floating IPs are not working',
    warning: 'floating IPs need attention',
    means:
      'the floating IP is assigned to no host or to several (error), or an edge host reports a problem with it',
  },
  'network.names': { ...network, means: 'a DNS server for service names is not working' },
  'network.port': {
    ...network,
    subject: 'host:port',
    means: 'a published port is not accepting connections',
  },
  'network.route-port': {
    ...network,
    subject: 'host:port',
    means: "a route's port is in use by another process",
  },
  'network.proxy': { ...network, means: 'HAProxy is not serving all routes' },
  'network.restart': {
    ...network,
    subject: 'host:LRP',
    means: 'an instance started before service networking was enabled on the host',
  },
  'network.address': { ...network, means: 'the configured address is not assigned to the host' },
  'network.firewall-rules': { ...network, means: 'the agent cannot update its ufw or firewalld rules' },
  'network.old-address': {
    ...network,
    subject: 'host:LRP',
    means: "an instance's ports are bound to the host's previous address",
  },
  'cell.draining': {
    subject: 'host',
    list: 'cells',
    coveredBy: ['host.upkeep'],
    warning: 'hosts are draining',
    means: 'the host is draining and still has workloads',
  },
  'host.drain-failed': {
    subject: 'host',
    list: 'cells',
    warning: 'drains did not start',
    means: 'a drain or removal did not start, because a volume could not be moved first',
  },
  'host.upkeep': {
    subject: 'host',
    list: 'cells',
    age: 'oldest',
    warning: 'hosts are out of service',
    means: 'the host is still drained because its reboot or removal has not finished',
  },
  'task.failed': {
    subject: 'task',
    list: 'tasks',
    age: 'single',
    error: 'tasks failed',
    means: 'the task failed in the last 24 hours, and its logs have not been viewed',
  },
  'schedule.failed': {
    subject: 'schedule',
    age: 'single',
    error: 'jobs failed',
    means: "the scheduled job's last run failed or was missed. Clears after the next successful run",
  },
  'schedule.blocked': {
    subject: 'schedule',
    warning: 'jobs cannot run',
    means:
      "the job's service was removed or stopped, or the system clock was set back to a time before the job's last run",
  },
  'schedule.times': {
    subject: 'schedule',
    warning: 'jobs have ambiguous schedules',
    means:
      'the schedule was saved by an older Skep version and is ambiguous. Either standard cron interprets its day fields differently, or its time zone, such as BST, has several meanings',
  },
  'task.callback': {
    subject: 'task',
    list: 'tasks',
    warning: 'callbacks failed',
    means: "the task's callback could not be delivered. Clears when the task is removed, or after a day",
  },
  'task.unplaced': {
    subject: 'task',
    list: 'tasks',
    warning: 'tasks cannot be scheduled',
    means: 'no host can run the task',
  },
  ...volumeKinds,
  'route.login': {
    subject: 'route',
    error: 'routes have an unavailable forward auth service',
    means: "the route's forward auth service has no ready instances, so all access is denied",
  },
  'route.unreachable': {
    subject: 'route',
    error: 'routes have no reachable backend',
    means: "its service was removed, or none of the ready instances accepts connections on the route's port",
  },
  'route.errors': {
    subject: 'route',
    error: 'routes are returning errors',
    means:
      "10% of the route's requests failed in a minute (at least 10 failures), or half failed in 15 minutes (at least 5 failures)",
  },
  'certificate.authority': {
    error: '',
    warning: '',
    means: "the cluster's CA expires within a year, or within three months (error)",
  },
  'certificate.host': {
    subject: 'host',
    error: 'host certificates are about to expire',
    warning: 'hosts have not renewed their certificate',
    means: "the host's certificate expires within eight days (warning) or two days (error)",
  },
  'certificate.lockout': {
    subject: 'host',
    warning: 'offline hosts need to be added again',
    means: 'the host is down and has lost, or will soon lose, the ability to rejoin automatically',
  },
  'certificate.away': {
    subject: 'host',
    isNotice: true,
    warning: 'offline hosts have expiring certificates',
    means:
      'the host is down, and its certificate has expired or expires within eight days. The host can still rejoin. Reported only in alerts and `skep status` notes',
  },
  'certificate.user': {
    subject: 'user',
    isNotice: true,
    warning: 'users will soon lose access',
    means:
      "the user's context or CI credentials expire within 14 days. Reported only in alerts and `skep status` notes",
  },
  ...backupKinds,
  'store.backup': {
    subject: 'server',
    warning: 'servers cannot back up etcd',
    means: "the server's last etcd backup failed",
  },
  'certificate.unhealthy': {
    subject: 'certificate',
    error: 'certificates have expired',
    warning: 'certificates need attention',
    means: "a route's certificate has expired (error), expires soon, or is missing",
  },
  ...integrationKinds,
  'image.lost': {
    subject: 'image',
    warning: 'images are missing',
    means: 'a pushed image required by a service or schedule was not found on any host',
  },
  'image.lost-earlier': {
    subject: 'image',
    isNotice: true,
    warning: 'rollback images are missing',
    means:
      'the pushed image needed to roll back the service is not on any host. Reported only in alerts and `skep status` notes',
  },
  'image.unchecked': {
    ...lrp,
    warning: 'image update checks are failing',
    means:
      'the registry that Skep checks for image updates has not responded in 12 hours, or has never responded',
  },
  'image.newer': {
    ...lrp,
    isNotice: true,
    warning: 'services have a newer image available',
    means:
      'a newer image is available, but will not be deployed automatically. Reported only in alerts and `skep status` notes',
  },
  'state.stale': {
    subject: 'server',
    coveredBy: withoutMajority,
    error: '',
    means: 'the responding server is isolated, so its data may be stale',
  },
  'record.corrupt': {
    subject: 'key',
    error: 'records cannot be read',
    means: 'a record in the cluster state cannot be read',
  },
  ...serverKinds,
  'disk.slow': {
    ...host,
    subject: 'host:directory',
    means: 'the disk is slow: small writes take seconds to complete',
  },
  'memory.low': { ...host, means: 'the host is low on memory' },
  'files.open': { ...host, means: 'the agent is close to its open file limit' },
  'log.lost': { ...host, subject: 'host:file', means: 'the agent cannot write its log' },
  'logs.unsaved': {
    ...host,
    subject: 'host:directory',
    means: 'the host cannot store container logs',
  },
  'backup.after': {
    ...host,
    subject: 'host:LRP',
    means:
      'the agent crashed during a backup, and the post-backup command (`--after`) then failed. Clears after a restart or the next backup',
  },
  'network.off': { ...host, means: 'service networking is unavailable on the host' },
  'host.other': {
    ...host,
    subject: 'host:code',
    means: 'a newer agent reported a problem that this server does not recognise',
  },
  'instances.unplaced': {
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: '',
    means: 'some instances cannot be scheduled',
  },
  'instances.crashed': {
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: '',
    means: 'some instances have crashed and are not running',
  },
  'instance.stuck': {
    subject: 'LRP:index',
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: 'services have instances stuck stopping',
    means: 'an instance did not stop in time',
  },
} as const satisfies Record<string, ProblemKind> & Record<HostProblemCode, ProblemKind>;

export type ProblemCode = keyof typeof kinds;
export const problemKinds: Readonly<Record<ProblemCode, ProblemKind>> = kinds;

/** Returns undefined for a code from a newer release. */
export const kindOfCode = (code: string): ProblemKind | undefined =>
  Object.hasOwn(kinds, code) ? problemKinds[code as ProblemCode] : undefined;

/**
 * A notice rather than a problem. It goes to every channel, since any of them may be waiting for a forgotten alert to
 * resolve.
 */
export const restoredCode = 'store.restored';
