/**
 * The commands that talk to a cluster, in the order of the help. Each names its module, and only the module of the
 * typed command is loaded, so that `skep ps` starts fast.
 */

import { accessVerbs } from './access-verbs.ts';
import { applicationVerbs } from './application-verbs.ts';
import { type Command } from './command.ts';
import { anyNameVerbs } from './grammar/verbs.ts';
import type { Host } from './io.ts';

export interface Verb {
  readonly name: string;
  readonly summary: string;
  readonly group: string;
  /** Other names for the command. */
  readonly aliases?: readonly string[];
  /** Short for `NAME ls`. */
  readonly plural?: string;
  /** Kept for older scripts, and left out of the help. */
  readonly isHidden?: true;
  /** What its next word may be, if that is a command too. */
  readonly commands?: readonly string[];
  /** What changes nothing: the command itself, or only these of its commands. */
  readonly reads?: true | readonly string[];
  /** It is a program of its own, and the terminal UI does not run it. */
  readonly isProgram?: true;
  load(): Promise<(host: Host) => Command>;
}

/** Maps each alias and plural to the command it stands for. */
export const otherNames = (verbs: readonly Verb[]): ReadonlyMap<string, string> =>
  new Map(
    verbs.flatMap(({ name, aliases = [], plural }) => [
      ...aliases.map((alias) => [alias, name] as const),
      ...(plural === undefined ? [] : [[plural, `${name} ls`] as const]),
    ]),
  );

const lrps = 'LRPs:';
const inside = 'Instances:';
const cluster = 'Cluster:';
const cellVerbs = ['ls', 'show', 'label', 'cordon', 'uncordon', 'drain', 'undrain', 'forget', 'shell'];

export const clusterVerbs: readonly Verb[] = [
  ...applicationVerbs,
  ...anyNameVerbs,
  {
    name: 'run',
    summary: 'run an image as a long-running process (LRP)',
    group: lrps,
    load: async () => (await import('./lrps/run.ts')).runCommand,
  },
  {
    name: 'ps',
    aliases: ['lrps'],
    summary: 'list LRPs, or the instances of one',
    group: lrps,
    reads: true,
    load: async () => (await import('./lrps/ps.ts')).psCommand,
  },
  {
    name: 'services',
    summary: 'list services: names, addresses and ports',
    group: lrps,
    reads: true,
    load: async () => (await import('./lrps/services.ts')).servicesCommand,
  },
  {
    name: 'route',
    summary: 'route a host name or a port to LRPs',
    group: lrps,
    commands: ['add', 'set', 'ls', 'show', 'rm', 'edge', 'front'],
    reads: ['ls', 'show'],
    load: async () => (await import('./routes/route.ts')).routeCommand,
  },
  {
    name: 'routes',
    summary: 'list routes: requests, errors and certificates',
    group: lrps,
    reads: true,
    load: async () => (await import('./routes/routes.ts')).routesCommand,
  },
  {
    name: 'scale',
    summary: 'change how many instances run',
    group: lrps,
    load: async () => (await import('./lrps/scale.ts')).scaleCommand,
  },
  {
    name: 'stop',
    summary: 'stop all instances and keep the definition, or stop one',
    group: lrps,
    load: async () => (await import('./lrps/stop.ts')).stopCommand,
  },
  {
    name: 'start',
    summary: 'start what skep stop has stopped',
    group: lrps,
    load: async () => (await import('./lrps/start.ts')).startCommand,
  },
  {
    name: 'restart',
    summary: 'replace instances one after another',
    group: lrps,
    load: async () => (await import('./updates/restart.ts')).restartCommand,
  },
  {
    name: 'update',
    summary: 'change what an LRP runs, without an interruption',
    group: lrps,
    load: async () => (await import('./updates/update.ts')).updateCommand,
  },
  {
    name: 'rollback',
    summary: 'return to what an LRP ran before',
    group: lrps,
    load: async () => (await import('./updates/rollback.ts')).rollbackCommand,
  },
  {
    name: 'history',
    summary: 'list what an LRP has run',
    group: lrps,
    reads: true,
    load: async () => (await import('./updates/history.ts')).historyCommand,
  },
  {
    name: 'diff',
    summary: 'show what an update changed',
    group: lrps,
    reads: true,
    load: async () => (await import('./updates/diff.ts')).diffCommand,
  },
  {
    name: 'rm',
    aliases: ['remove', 'delete'],
    summary: 'remove LRPs',
    group: lrps,
    load: async () => (await import('./lrps/rm.ts')).rmCommand,
  },
  {
    name: 'secret',
    plural: 'secrets',
    summary: 'keep passwords and keys, and give them to containers',
    group: lrps,
    commands: ['set', 'ls', 'history', 'rollback', 'rm'],
    reads: ['ls', 'history'],
    load: async () => (await import('./secrets/command.ts')).secretCommand,
  },
  {
    name: 'file',
    plural: 'files',
    summary: 'keep files of settings, and give them to containers',
    group: lrps,
    commands: ['set', 'ls', 'history', 'rollback', 'rm', 'cat'],
    reads: ['ls', 'history', 'cat'],
    load: async () => (await import('./secrets/command.ts')).fileCommand,
  },
  {
    name: 'volume',
    summary: 'keep data that outlives containers',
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
      'takeover',
      'use',
      'cancel',
      'backup',
      'backups',
      'restore',
      'export',
      'import',
    ],
    reads: ['ls', 'show', 'backups'],
    load: async () => (await import('./volumes/command.ts')).volumeCommand,
  },
  {
    name: 'volumes',
    summary: 'list volumes: homes, sizes, copies and users',
    group: lrps,
    reads: true,
    load: async () => (await import('./volumes/list.ts')).volumeListCommand,
  },
  {
    name: 'task',
    plural: 'tasks',
    summary: 'run an image once, as a task',
    group: lrps,
    commands: ['run', 'ls', 'show', 'logs', 'wait', 'cancel', 'rm'],
    reads: ['ls', 'show', 'logs', 'wait'],
    load: async () => (await import('./tasks/command.ts')).taskCommand,
  },
  {
    name: 'schedule',
    plural: 'schedules',
    summary: 'run jobs at set times',
    group: lrps,
    commands: ['add', 'set', 'ls', 'show', 'logs', 'run', 'pause', 'resume', 'rm'],
    reads: ['ls', 'show', 'logs'],
    load: async () => (await import('./schedules/command.ts')).scheduleCommand,
  },
  {
    name: 'logs',
    summary: 'print what instances write',
    group: inside,
    reads: true,
    load: async () => (await import('./logs/command.ts')).logsCommand,
  },
  {
    name: 'exec',
    summary: 'run a command in an instance',
    group: inside,
    load: async () => (await import('./console/exec.ts')).execCommand,
  },
  {
    name: 'console',
    plural: 'consoles',
    summary: 'open a shell in an instance or task; it survives this terminal',
    group: inside,
    commands: ['ls', 'close'],
    reads: ['ls'],
    load: async () => (await import('./console/command.ts')).consoleCommand,
  },
  {
    name: 'attach',
    summary: 'connect to the output and input of an instance',
    group: inside,
    load: async () => (await import('./console/attach.ts')).attachCommand,
  },
  {
    name: 'cp',
    summary: 'copy files from or to an instance',
    group: inside,
    load: async () => (await import('./copy/command.ts')).copyCommand,
  },
  {
    name: 'forward',
    summary: 'reach a port of an instance from this machine',
    group: inside,
    load: async () => (await import('./console/forward.ts')).forwardCommand,
  },
  {
    name: 'status',
    summary: 'show how the cluster is, problems first',
    group: cluster,
    reads: true,
    load: async () => (await import('./status/status.ts')).statusCommand,
  },
  {
    name: 'cells',
    isHidden: true,
    summary: 'list the cells: the hosts that run containers',
    group: cluster,
    reads: true,
    load: async () => (await import('./cells/cells.ts')).cellsCommand,
  },
  {
    name: 'address',
    plural: 'addresses',
    summary: 'keep a public address on a healthy edge host',
    group: cluster,
    commands: ['add', 'ls', 'rm'],
    reads: ['ls'],
    load: async () => (await import('./routes/address.ts')).addressCommand,
  },
  {
    name: 'image',
    plural: 'images',
    summary: 'send images to cells without a registry',
    group: cluster,
    commands: ['push', 'load', 'ls', 'rm', 'prune', 'watched'],
    reads: ['ls', 'watched'],
    load: async () => (await import('./images/command.ts')).imageCommand,
  },
  {
    name: 'top',
    summary: 'show what cells or instances use, now or in the past',
    group: cluster,
    reads: true,
    load: async () => (await import('./cells/top.ts')).topCommand,
  },
  {
    name: 'plan',
    summary: 'show what the loss of a host would do',
    group: cluster,
    commands: ['scale', 'drain', 'lose', 'rebalance'],
    reads: true,
    load: async () => (await import('./cells/plan.ts')).planCommand,
  },
  {
    name: 'host',
    plural: 'hosts',
    summary: 'list, set up, drain, reboot and remove hosts',
    group: cluster,
    commands: ['add', 'reboot', 'rm', 'wipe', ...cellVerbs],
    reads: ['ls', 'show'],
    load: async () => (await import('./hosts/command.ts')).hostCommand,
  },
  {
    name: 'cell',
    isHidden: true,
    summary: 'take hosts out of service and back',
    group: cluster,
    commands: cellVerbs,
    reads: ['ls', 'show'],
    load: async () => (await import('./cells/cell.ts')).cellCommand,
  },
  {
    name: 'mesh',
    summary: 'look at the encrypted network between hosts',
    group: cluster,
    commands: ['paths', 'rekey'],
    reads: ['paths'],
    load: async () => (await import('./mesh/command.ts')).meshCommand,
  },
  {
    name: 'settings',
    summary: 'show or change the settings of the cluster',
    group: cluster,
    load: async () => (await import('./cells/brain.ts')).settingsCommand,
  },
  {
    name: 'brain',
    summary: 'confirm that many cells are lost',
    group: cluster,
    commands: ['settings', 'confirm-loss'],
    load: async () => (await import('./cells/brain.ts')).brainCommand,
  },
  {
    name: 'rebalance',
    summary: 'move instances until the cells are evenly used',
    group: cluster,
    load: async () => (await import('./cells/rebalance.ts')).rebalanceCommand,
  },
  {
    name: 'alert',
    plural: 'alerts',
    summary: 'get a message when something breaks',
    group: cluster,
    commands: ['add', 'ls', 'test', 'mute', 'unmute', 'rm'],
    reads: ['ls'],
    load: async () => (await import('./alerts/command.ts')).alertCommand,
  },
  {
    name: 'sink',
    plural: 'sinks',
    summary: 'send logs to syslog or Loki',
    group: cluster,
    commands: ['add', 'ls', 'test', 'rm'],
    reads: ['ls'],
    load: async () => (await import('./sinks/command.ts')).sinkCommand,
  },
  {
    name: 'events',
    summary: 'show what happened, who did it and why',
    group: cluster,
    reads: true,
    load: async () => (await import('./status/events.ts')).eventsCommand,
  },
  {
    name: 'audit',
    summary: 'show who did what, and from where',
    group: cluster,
    reads: true,
    load: async () => (await import('./status/audit.ts')).auditCommand,
  },
  ...accessVerbs,
  {
    name: 'debug',
    summary: 'write down what an engineer needs for a bug report',
    group: cluster,
    commands: ['state', 'newer'],
    reads: true,
    load: async () => (await import('./status/debug.ts')).debugCommand,
  },
  {
    name: 'upgrade',
    summary: 'upgrade the hosts, one after the other',
    group: cluster,
    load: async () => (await import('./upgrade/command.ts')).upgradeCommand,
  },
  {
    name: 'version',
    summary: 'show the versions of this program and the server',
    group: cluster,
    reads: true,
    load: async () => (await import('./status/version.ts')).versionCommand,
  },
];
