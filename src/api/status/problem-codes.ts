/**
 * Every kind of problem. Programs rely on the codes, so a code never changes. The first line shows errors before
 * warnings, and each in the order of this table. docs/reference/problems.md is generated from it.
 */
import type { HostProblemCode } from '../../model/host-problem.ts';
import { backupKinds, volumeKinds } from './data-problem-codes.ts';

export type Severity = 'error' | 'warning';

/** A kind has the severities for which it has words. The words follow a count in the first line: `3 LRPs down`. */
export interface ProblemKind extends Partial<Readonly<Record<Severity, string>>> {
  /** What the subject names. Absent: the problem is about the whole cluster. */
  readonly subject?: string;
  readonly means: string;
  /** The list of the terminal UI that shows more. */
  readonly list?: 'lrps' | 'cells' | 'tasks' | 'volumes';
  /** The first line leaves it out while one of these tells of the same host, LRP or volume, or of the cluster. */
  readonly coveredBy?: readonly string[];
  /** The first line shows its age: of a `single` one only, or of the `oldest` of several. */
  readonly age?: 'single' | 'oldest';
  /** Nothing is broken. Alerts send it, but `skep status` has it only among its notes. */
  readonly isNotice?: true;
}

const disk = { subject: 'host:directory', list: 'cells', error: 'disks full' } as const;
const host = { subject: 'host', list: 'cells', warning: 'hosts need a look' } as const;
const network = { subject: 'host', list: 'cells', warning: 'hosts have network problems' } as const;
const path = { subject: 'host:host', list: 'cells' } as const;
const lrp = { subject: 'LRP', list: 'lrps' } as const;
const withoutMajority = ['quorum.lost', 'leader.slow'];

const kinds = {
  // Without a majority no command helps, so a narrow line must show that.
  'quorum.lost': { error: '', means: 'no majority of the servers answers, so nothing can be changed' },
  'leader.slow': { error: '', means: 'most servers follow a leader that answers them late' },
  'store.full': { error: '', means: 'the store has used up its quota, so nothing can be changed' },
  // This comes early, because nothing gets better until somebody decides.
  'volume.takeover': {
    subject: 'volume',
    list: 'volumes',
    error: 'volumes can be taken over',
    means: 'its data is out of reach, and a standby copy waits for your decision',
  },
  'lrp.unhealthy': {
    ...lrp,
    error: 'LRPs down',
    warning: 'LRPs need a look',
    means: 'no instance is ready (error), or some are not ready or have crashed lately',
  },
  'lrp.older': {
    ...lrp,
    error: 'LRPs are older than their data',
    means:
      'since the backup of the store it has used another mount, or a later image on a host directory. It does not start',
  },
  'update.waiting': {
    ...lrp,
    warning: 'updates wait for you',
    means: 'its update is paused, or its canary waits for you',
  },
  'image.rollback': {
    ...lrp,
    warning: 'new images have failed',
    means: 'the newer image of a watched LRP has failed within a day. Skep has rolled back, but not the data',
  },
  'update.failed': {
    ...lrp,
    coveredBy: ['image.rollback'],
    warning: 'updates have failed',
    means: 'its update or restart has failed',
  },
  'lrp.memory': {
    ...lrp,
    warning: 'LRPs are nearly out of memory',
    means: 'an instance uses nearly all the memory that it may',
  },
  'cell.lost': {
    subject: 'host',
    list: 'cells',
    age: 'oldest',
    error: 'cells lost',
    means: 'the cell is away, and nobody has drained it',
  },
  'mesh.host': {
    ...host,
    error: 'hosts have no mesh',
    means: 'its WireGuard interface is down (error), or it cannot register its key or its endpoint',
  },
  'mesh.port': {
    ...network,
    error: 'hosts have UDP blocked',
    means: 'UDP does not pass between it and other hosts of the mesh. As a warning, relays carry its traffic',
  },
  'mesh.path': { ...path, error: 'paths broken', means: 'two running hosts get no answer from each other' },
  'mesh.mtu': {
    ...path,
    error: 'paths drop large packets',
    means: 'small packets pass between the two hosts, and those of 1280 bytes do not',
  },
  'mesh.servers': {
    ...path,
    warning: 'paths of servers need a relay',
    means: 'two servers reach each other only through a third host',
  },
  'host.unreachable': {
    coveredBy: ['mesh.host', 'mesh.port'],
    subject: 'host',
    list: 'cells',
    error: 'hosts cannot be reached',
    warning: 'hosts do not answer some neighbours',
    means: 'its agent is connected, but its neighbours get no answer. As an error, all hosts avoid it',
  },
  'disk.usage': {
    ...disk,
    subject: 'host',
    warning: 'disks nearly full',
    means: 'its fullest disk is at 85 %, or at 95 % (error)',
  },
  'disk.filling': {
    subject: 'host',
    list: 'cells',
    coveredBy: ['disk.full'],
    warning: 'disks will be full soon',
    means: 'a disk is at 70 % or more, and at its steady rate it will be full within a week',
  },
  'disk.full': { ...disk, means: 'the disk has no room, or very little' },
  'disk.files': { ...disk, means: 'the disk has no room for another file' },
  'disk.readonly': { ...disk, means: 'the disk is read-only' },
  'disk.failing': { ...disk, means: 'the kernel reports errors of the disk' },
  'cells.none': { list: 'cells', error: '', means: 'no cell is present' },
  'leader.none': { coveredBy: withoutMajority, error: '', means: 'no server leads' },
  'engine.down': {
    subject: 'host',
    list: 'cells',
    error: 'engines down',
    means: 'its container engine does not answer',
  },
  'network.docker': {
    subject: 'host',
    list: 'cells',
    error: 'hosts cannot start containers',
    means: 'somebody has flushed the firewall rules of Docker. The cell gets no new containers',
  },
  'zone.lost': {
    subject: 'zone',
    list: 'cells',
    error: 'zones are lost, and Skep replaces nothing there',
    means: 'most of its cells were lost at once, so Skep replaces nothing',
  },
  'network.loopback': { error: '', means: 'routes or ports exist, but all hosts have a loopback address' },
  'address.unhealthy': {
    subject: 'public address',
    error: 'public addresses do not work',
    warning: 'public addresses need a look',
    means: 'no host holds it or several do (error), or an edge host has a problem with it',
  },
  'network.names': { ...network, means: 'a name server for services does not work' },
  'network.port': { ...network, subject: 'host:port', means: 'a published port does not answer' },
  'network.route-port': { ...network, subject: 'host:port', means: 'another program has a port of routes' },
  'network.proxy': { ...network, means: 'HAProxy does not serve all routes' },
  'network.restart': {
    ...network,
    subject: 'host:LRP',
    means: 'an instance started before the host had service addresses',
  },
  'network.address': { ...network, means: 'the host does not have the address of its settings' },
  'network.firewall-rules': { ...network, means: 'the agent cannot change its rules in ufw or firewalld' },
  'network.old-address': {
    ...network,
    subject: 'host:LRP',
    means: 'the ports of an instance are bound to an earlier address of the host',
  },
  'cell.draining': {
    subject: 'host',
    list: 'cells',
    coveredBy: ['host.upkeep'],
    warning: 'cells are being drained',
    means: 'the cell is being drained, and still has work',
  },
  'host.upkeep': {
    subject: 'host',
    list: 'cells',
    age: 'oldest',
    warning: 'hosts are out of service',
    means: 'its reboot or its removal has begun and has not ended, so it is drained',
  },
  'task.failed': {
    subject: 'task',
    list: 'tasks',
    age: 'single',
    error: 'tasks failed',
    means: 'it failed within a day, and nobody has read its log',
  },
  'schedule.failed': {
    subject: 'schedule',
    age: 'single',
    error: 'jobs failed',
    means: 'its last run failed or was missed. It ends with the next run that succeeds',
  },
  'schedule.blocked': {
    subject: 'schedule',
    warning: 'jobs cannot run',
    means: 'its service is gone or stopped, or the clock went back behind its last run',
  },
  'schedule.times': {
    subject: 'schedule',
    warning: 'jobs have unclear times',
    means: 'an older release stored days that differ from those of cron, or a time zone such as BST',
  },
  'task.callback': {
    subject: 'task',
    list: 'tasks',
    warning: 'callbacks were given up',
    means: 'its receiver never got its end. It lasts until the task is removed, at most a day',
  },
  'task.unplaced': {
    subject: 'task',
    list: 'tasks',
    warning: 'tasks have no place',
    means: 'no cell takes it',
  },
  ...volumeKinds,
  'route.login': {
    subject: 'route',
    error: 'routes have no login service',
    means: 'its login service has no ready instance, so nobody gets in',
  },
  'route.errors': {
    subject: 'route',
    error: 'routes answer with errors',
    means: '10 % of its requests fail in a minute (at least 10), or half in 15 minutes (at least 5)',
  },
  'certificate.authority': {
    error: '',
    warning: '',
    means: "the cluster's CA expires within a year, or within three months (error)",
  },
  'certificate.host': {
    subject: 'host',
    error: 'hosts are about to lose their certificate',
    warning: 'hosts have not renewed their certificate',
    means: 'its certificate expires within eight days, or within two (error)',
  },
  'certificate.lockout': {
    subject: 'host',
    warning: 'absent hosts need to be added again',
    means: 'it is away and cannot return by itself, or it will soon lose that right',
  },
  'certificate.away': {
    subject: 'host',
    isNotice: true,
    warning: 'certificates of absent hosts expire',
    means:
      'it is away, and its certificate has expired or does so within eight days. It may still return. Only alerts and the notes of `skep status` have it',
  },
  'certificate.user': {
    subject: 'user',
    isNotice: true,
    warning: 'users will lose their access',
    means:
      'their context or CI line expires within 14 days. Only alerts and the notes of `skep status` have it',
  },
  ...backupKinds,
  'store.backup': {
    subject: 'server',
    warning: 'servers cannot back up the store',
    means: 'its last backup of the store failed',
  },
  'certificate.unhealthy': {
    subject: 'certificate',
    error: 'certificates have expired',
    warning: 'certificates need a look',
    means: 'the certificate of a route has expired (error), will expire soon, or is missing',
  },
  'alert.channel': {
    subject: 'channel',
    error: 'alert channels fail',
    means:
      'three messages in a row, its first one or its last test have not arrived, or its URL cannot be read',
  },
  'alert.server': {
    subject: 'server',
    warning: 'servers send no alerts',
    means: 'it runs an older release, so no alert is sent while it leads',
  },
  'follow.failed': {
    subject: 'application',
    warning: 'commits are refused or have failed',
    means: 'the newest commit of its repository was refused, or its rehearsal or its apply has failed',
  },
  'follow.waiting': {
    subject: 'application',
    warning: 'commits wait for you',
    means: 'the newest commit of its repository removes a service, touches data, or comes from a forced push',
  },
  'follow.failing': {
    subject: 'application',
    warning: 'repositories cannot be followed',
    means:
      'Skep has failed for 5 minutes to get the newest commit of its repository, or to begin its rehearsal',
  },
  'follow.paused': {
    subject: 'application',
    warning: 'applications get no commits',
    means: 'a rollback, or a restore of the store, has paused the following of its repository',
  },
  'sink.failing': {
    subject: 'sink',
    warning: 'sinks fail',
    means: 'a cell has failed to send to it for a minute, or is 15 minutes behind',
  },
  'sink.missed': {
    subject: 'sink',
    warning: 'sinks miss lines',
    means: 'within the last hour Loki has refused lines, or a cell has deleted lines that were not sent',
  },
  'sink.older': {
    subject: 'sink',
    warning: 'sinks lack cells',
    means: 'a cell runs an older release, and sends it no lines',
  },
  'image.lost': {
    subject: 'image',
    warning: 'images are lost',
    means: 'no cell has a pushed image that an LRP or a schedule needs',
  },
  'image.lost-earlier': {
    subject: 'image',
    isNotice: true,
    warning: 'images for rollbacks are lost',
    means:
      'no cell has the pushed image of the definition before. Only alerts and the notes of `skep status` have it',
  },
  'image.unchecked': {
    ...lrp,
    warning: 'images are not watched',
    means: 'the registry of its watched image has never answered, or not for 12 hours',
  },
  'image.newer': {
    ...lrp,
    isNotice: true,
    warning: 'LRPs can get a newer image',
    means:
      'the registry has a newer image, and Skep does not update to it. Only alerts and the notes of `skep status` have it',
  },
  'state.stale': {
    subject: 'server',
    coveredBy: withoutMajority,
    error: '',
    means: 'the server that answered is cut off, so its answers may be old',
  },
  'record.corrupt': { subject: 'key', error: 'records cannot be read', means: 'the record cannot be read' },
  'server.silent': {
    subject: 'server',
    coveredBy: withoutMajority,
    warning: 'servers have no vote',
    means: 'its etcd does not answer, or is cut off from the others',
  },
  'server.peers': {
    subject: 'server',
    coveredBy: withoutMajority,
    warning: 'servers cannot reach all other servers',
    means: 'it cannot connect to the etcd peer port of another server, which reduces fault tolerance',
  },
  'server.agent': {
    subject: 'server',
    coveredBy: ['cell.lost'],
    warning: 'agents of servers do not answer',
    means: 'its agent does not answer, but its etcd votes',
  },
  'servers.unknown': { warning: '', means: 'it is not known which servers answer' },
  'disk.slow': { ...host, subject: 'host:directory', means: 'a small write takes seconds' },
  'memory.low': { ...host, means: 'little memory is available' },
  'files.open': { ...host, means: 'the agent has nearly all the files open that it may' },
  'log.lost': { ...host, subject: 'host:file', means: 'the agent cannot write its log' },
  'logs.unsaved': {
    ...host,
    subject: 'host:directory',
    means: 'the cell cannot store the logs of containers',
  },
  'backup.after': {
    ...host,
    subject: 'host:LRP',
    means:
      'the agent died in a backup, and the command of `--after` then failed. It ends with a restart or the next backup',
  },
  'network.off': { ...host, means: 'services have no names and addresses there' },
  'host.other': {
    ...host,
    subject: 'host:code',
    means: 'a newer agent reports what this server does not know',
  },
  'instances.unplaced': {
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: '',
    means: 'some instances have no place',
  },
  'instances.crashed': {
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: '',
    means: 'some instances have crashed, and do not run now',
  },
  'instance.stuck': {
    subject: 'LRP:index',
    list: 'lrps',
    coveredBy: ['lrp.unhealthy'],
    warning: 'LRPs have instances that do not stop',
    means: 'it did not stop in time',
  },
} as const satisfies Record<string, ProblemKind> & Record<HostProblemCode, ProblemKind>;

export type ProblemCode = keyof typeof kinds;
export const problemKinds: Readonly<Record<ProblemCode, ProblemKind>> = kinds;

/** Undefined: a newer release has that code. */
export const kindOfCode = (code: string): ProblemKind | undefined =>
  Object.hasOwn(kinds, code) ? problemKinds[code as ProblemCode] : undefined;
