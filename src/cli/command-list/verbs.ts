/**
 * The cluster commands, in help order. Each module is loaded only when its command runs, so `skep ps` starts quickly.
 */

import { anyNameVerbs } from '../grammar/verbs.ts';
import type { Command } from '../parsing/command.ts';
import type { CliProcess } from '../terminal/io.ts';
import { accessVerbs } from './access-verbs.ts';
import { applicationVerbs } from './application-verbs.ts';

export interface Verb {
  readonly name: string;
  readonly summary: string;
  readonly group: string;
  /** Other names for the command. */
  readonly aliases?: readonly string[];
  /** Short for `NAME ls`. */
  readonly plural?: string;
  /** Left out of the help, because it is internal or is Diego's name for another command. */
  readonly isHidden?: true;
  /** The names of its subcommands. */
  readonly commands?: readonly string[];
  /** True if the whole command is read-only, or a list of its read-only subcommands. */
  readonly reads?: true | readonly string[];
  /** A standalone program, which the terminal UI does not run. */
  readonly isProgram?: true;
  load(): Promise<(host: CliProcess) => Command>;
}

/** Maps each alias and plural to the command it stands for. */
export const commandAliases = (verbs: readonly Verb[]): ReadonlyMap<string, string> =>
  new Map(
    verbs.flatMap(({ name, aliases = [], plural }) => [
      ...aliases.map((alias) => [alias, name] as const),
      ...(plural === undefined ? [] : [[plural, `${name} ls`] as const]),
    ]),
  );

const lrps = 'Services:';
const inside = 'Instances:';
const cluster = 'Cluster:';
const cellVerbs = ['ls', 'show', 'label', 'cordon', 'uncordon', 'drain', 'undrain', 'forget', 'shell'];

export const clusterVerbs: readonly Verb[] = [
  ...applicationVerbs,
  ...anyNameVerbs,
  {
    name: 'run',
    summary: 'run an image as a service',
    group: lrps,
    load: async () => (await import('../workloads/run.ts')).runCommand,
  },
  {
    name: 'ps',
    aliases: ['lrps'],
    summary: "list services, or a service's instances",
    group: lrps,
    reads: true,
    load: async () => (await import('../workloads/ps.ts')).psCommand,
  },
  {
    name: 'services',
    summary: 'list service DNS names, addresses and ports',
    group: lrps,
    reads: true,
    load: async () => (await import('../workloads/services.ts')).servicesCommand,
  },
  {
    name: 'route',
    summary: 'route a hostname or port to services',
    group: lrps,
    commands: ['add', 'set', 'ls', 'show', 'rm', 'edge', 'front'],
    reads: ['ls', 'show'],
    load: async () => (await import('../routes/route.ts')).routeCommand,
  },
  {
    name: 'routes',
    summary: 'list routes with their traffic, errors and certificates',
    group: lrps,
    reads: true,
    load: async () => (await import('../routes/routes.ts')).routesCommand,
  },
  {
    name: 'scale',
    summary: 'set the number of instances of a service',
    group: lrps,
    load: async () => (await import('../workloads/scale.ts')).scaleCommand,
  },
  {
    name: 'stop',
    summary: 'stop services or a single instance',
    group: lrps,
    load: async () => (await import('../workloads/stop.ts')).stopCommand,
  },
  {
    name: 'start',
    summary: 'start stopped services',
    group: lrps,
    load: async () => (await import('../workloads/start.ts')).startCommand,
  },
  {
    name: 'restart',
    summary: 'perform a rolling restart',
    group: lrps,
    load: async () => (await import('../updates/restart.ts')).restartCommand,
  },
  {
    name: 'update',
    summary: 'perform a rolling update of a service',
    group: lrps,
    load: async () => (await import('../updates/update.ts')).updateCommand,
  },
  {
    name: 'rollback',
    summary: 'roll back a service or application',
    group: lrps,
    load: async () => (await import('../updates/rollback.ts')).rollbackCommand,
  },
  {
    name: 'history',
    summary: 'list earlier versions of a service or application',
    group: lrps,
    reads: true,
    load: async () => (await import('../updates/history.ts')).historyCommand,
  },
  {
    name: 'diff',
    summary: 'show what an update changed',
    group: lrps,
    reads: true,
    load: async () => (await import('../updates/diff.ts')).diffCommand,
  },
  {
    name: 'rm',
    aliases: ['remove', 'delete'],
    summary: 'remove services',
    group: lrps,
    load: async () => (await import('../workloads/rm.ts')).rmCommand,
  },
  {
    name: 'secret',
    plural: 'secrets',
    summary: 'manage secrets, such as passwords and keys',
    group: lrps,
    commands: ['set', 'ls', 'history', 'rollback', 'rm'],
    reads: ['ls', 'history'],
    load: async () => (await import('../secrets/command.ts')).secretCommand,
  },
  {
    name: 'file',
    plural: 'files',
    summary: 'manage configuration files for containers',
    group: lrps,
    commands: ['set', 'ls', 'history', 'rollback', 'rm', 'cat'],
    reads: ['ls', 'history', 'cat'],
    load: async () => (await import('../secrets/command.ts')).fileCommand,
  },
  {
    name: 'volume',
    summary: 'manage volumes for persistent data',
    group: lrps,
    commands: [
      'ls',
      'show',
      'add',
      'rm',
      'rename',
      'kept',
      'move',
      'standby',
      'failover',
      'takeover',
      'use',
      'cancel',
      'backup',
      'backups',
      'backup-config',
      'drill',
      'files',
      'get',
      'restore',
      'export',
      'import',
    ],
    reads: ['ls', 'show', 'backups', 'files'],
    load: async () => (await import('../volumes/command.ts')).volumeCommand,
  },
  {
    name: 'volumes',
    summary: 'list volumes with their hosts, sizes, copies and services',
    group: lrps,
    reads: true,
    load: async () => (await import('../volumes/list.ts')).volumeListCommand,
  },
  {
    name: 'task',
    plural: 'tasks',
    summary: 'run and manage one-off tasks',
    group: lrps,
    commands: ['run', 'ls', 'show', 'logs', 'wait', 'cancel', 'rm'],
    reads: ['ls', 'show', 'logs', 'wait'],
    load: async () => (await import('../tasks/command.ts')).taskCommand,
  },
  {
    name: 'schedule',
    plural: 'schedules',
    summary: 'manage scheduled jobs',
    group: lrps,
    commands: ['add', 'set', 'ls', 'show', 'logs', 'run', 'pause', 'resume', 'rm'],
    reads: ['ls', 'show', 'logs'],
    load: async () => (await import('../schedules/command.ts')).scheduleCommand,
  },
  {
    name: 'logs',
    summary: 'show container logs',
    group: inside,
    reads: true,
    load: async () => (await import('../logs/command.ts')).logsCommand,
  },
  {
    name: 'exec',
    summary: 'run a command in an instance',
    group: inside,
    load: async () => (await import('../console/exec.ts')).execCommand,
  },
  {
    name: 'console',
    plural: 'consoles',
    summary: 'open a persistent shell session in an instance or task',
    group: inside,
    commands: ['ls', 'close'],
    reads: ['ls'],
    load: async () => (await import('../console/command.ts')).consoleCommand,
  },
  {
    name: 'attach',
    summary: "attach to an instance's input and output",
    group: inside,
    load: async () => (await import('../console/attach.ts')).attachCommand,
  },
  {
    name: 'cp',
    summary: 'copy files to or from an instance',
    group: inside,
    load: async () => (await import('../copy/command.ts')).copyCommand,
  },
  {
    name: 'forward',
    summary: 'forward local ports to an instance',
    group: inside,
    load: async () => (await import('../console/forward.ts')).forwardCommand,
  },
  {
    name: 'status',
    summary: 'show cluster health and problems',
    group: cluster,
    reads: true,
    load: async () => (await import('../status/status.ts')).statusCommand,
  },
  {
    name: 'cells',
    isHidden: true,
    summary: 'list hosts',
    group: cluster,
    reads: true,
    load: async () => (await import('../hosts/list.ts')).cellsCommand,
  },
  {
    name: 'address',
    plural: 'addresses',
    summary: 'manage floating IPs for edge hosts',
    group: cluster,
    commands: ['add', 'ls', 'rm'],
    reads: ['ls'],
    load: async () => (await import('../routes/address.ts')).addressCommand,
  },
  {
    name: 'image',
    plural: 'images',
    summary: 'manage images and push them to hosts without a registry',
    group: cluster,
    commands: ['push', 'load', 'ls', 'rm', 'prune', 'watched'],
    reads: ['ls', 'watched'],
    load: async () => (await import('../images/command.ts')).imageCommand,
  },
  {
    name: 'top',
    summary: 'show current or historical resource usage',
    group: cluster,
    reads: true,
    load: async () => (await import('../top/top.ts')).topCommand,
  },
  {
    name: 'plan',
    summary: 'simulate a host failure',
    group: cluster,
    commands: ['lose'],
    reads: true,
    load: async () => (await import('../hosts/plan.ts')).planCommand,
  },
  {
    name: 'host',
    plural: 'hosts',
    summary: 'list, set up, drain, reboot and remove hosts',
    group: cluster,
    commands: ['add', 'reboot', 'rm', 'storage', 'wipe', ...cellVerbs],
    reads: ['ls', 'show'],
    load: async () => (await import('../hosts/command.ts')).hostCommand,
  },
  {
    name: 'cell',
    isHidden: true,
    summary: 'manage host availability',
    group: cluster,
    commands: cellVerbs,
    reads: ['ls', 'show'],
    load: async () => (await import('../hosts/subcommands.ts')).cellCommand,
  },
  {
    name: 'mesh',
    summary: 'manage the encrypted network between hosts',
    group: cluster,
    commands: ['paths', 'rekey'],
    reads: ['paths'],
    load: async () => (await import('../mesh/command.ts')).meshCommand,
  },
  {
    name: 'settings',
    summary: 'show or change cluster settings',
    group: cluster,
    load: async () => (await import('../hosts/brain.ts')).settingsCommand,
  },
  {
    name: 'brain',
    summary: 'reschedule instances after many hosts fail at once',
    group: cluster,
    commands: ['confirm-loss'],
    load: async () => (await import('../hosts/brain.ts')).brainCommand,
  },
  {
    name: 'rebalance',
    summary: 'spread instances evenly across hosts',
    group: cluster,
    load: async () => (await import('../hosts/rebalance.ts')).rebalanceCommand,
  },
  {
    name: 'alert',
    plural: 'alerts',
    summary: 'manage alert notifications',
    group: cluster,
    commands: ['add', 'ls', 'test', 'mute', 'unmute', 'rm'],
    reads: ['ls'],
    load: async () => (await import('../alerts/command.ts')).alertCommand,
  },
  {
    name: 'sink',
    plural: 'sinks',
    summary: 'send logs to syslog or Loki',
    group: cluster,
    commands: ['add', 'ls', 'test', 'rm'],
    reads: ['ls'],
    load: async () => (await import('../log-sinks/command.ts')).sinkCommand,
  },
  {
    name: 'events',
    summary: 'show cluster events',
    group: cluster,
    reads: true,
    load: async () => (await import('../status/events.ts')).eventsCommand,
  },
  {
    name: 'audit',
    summary: 'show the audit log',
    group: cluster,
    reads: true,
    load: async () => (await import('../status/audit.ts')).auditCommand,
  },
  ...accessVerbs,
  {
    name: 'debug',
    summary: 'collect diagnostics for a bug report',
    group: cluster,
    commands: ['state', 'newer'],
    reads: true,
    load: async () => (await import('../status/debug.ts')).debugCommand,
  },
  {
    name: 'upgrade',
    summary: 'perform a rolling upgrade of Skep',
    group: cluster,
    load: async () => (await import('../upgrade/command.ts')).upgradeCommand,
  },
  {
    name: 'version',
    summary: 'show the client and server versions',
    group: cluster,
    reads: true,
    load: async () => (await import('../status/version.ts')).versionCommand,
  },
];
