/** All `skep` commands: cluster commands, maintenance commands and programs. */
import { clusterVerbs, type Verb } from '../command-list/verbs.ts';

const programs = 'Programs:';
const care = 'Maintenance:';
/** In the order shown in the help. */
export const verbs: readonly Verb[] = [
  ...clusterVerbs,
  {
    name: 'backup',
    plural: 'backups',
    summary: 'back up now, and list or configure backups',
    group: care,
    commands: [
      'to',
      'now',
      'ls',
      'show',
      'restore-dir',
      'off',
      'save',
      'verify',
      'restore',
      'rm',
      'passphrase',
      'step',
    ],
    reads: ['ls', 'verify'],
    load: async () => (await import('./backup-command.ts')).backupCommand,
  },
  {
    name: 'doctor',
    summary: 'diagnose host and cluster problems and suggest fixes',
    group: care,
    reads: true,
    load: async () => (await import('./doctor-command.ts')).doctorCommand,
  },
  {
    name: 'server',
    plural: 'servers',
    summary: 'manage servers and recover from loss of quorum',
    group: care,
    commands: ['ls', 'add', 'rm', 'auto', 'defrag', 'recover'],
    reads: ['ls'],
    load: async () => (await import('./server-command.ts')).serverCommand,
  },
  {
    name: 'storage-step',
    isHidden: true,
    summary: "change this host's storage pool",
    group: care,
    load: async () => (await import('./storage-step-command.ts')).storageStepCommand,
  },
  {
    name: 'unfence',
    summary: 'restore network access for fenced services on this host',
    group: care,
    load: async () => (await import('./unfence-command.ts')).unfenceCommand,
  },
  {
    name: 'hand-back-step',
    summary: 'run one step of a hand-back on this host',
    group: programs,
    isHidden: true,
    isProgram: true,
    load: async () => (await import('./hand-back/step-command.ts')).handBackStepCommand,
  },
  {
    name: 'ui',
    summary: 'open the terminal UI (the default command)',
    group: programs,
    isProgram: true,
    async load() {
      const { uiCommand } = await import('./ui-command.ts');
      return (host) => uiCommand(host, verbs);
    },
  },
  {
    name: 'completion',
    summary: 'generate a shell completion script',
    group: programs,
    isProgram: true,
    load: async () => (await import('../completion/command.ts')).completionCommand,
  },
  {
    name: 'agent',
    summary: 'run the Skep daemon on this host',
    group: programs,
    isProgram: true,
    load: async () => (await import('./agent-command.ts')).agentCommand,
  },
  {
    name: 'dev',
    summary: 'run a test cluster on this machine',
    group: programs,
    isProgram: true,
    load: async () => (await import('./dev-command.ts')).devCommand,
  },
];
