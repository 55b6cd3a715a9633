/** The commands in ../verbs.ts that accept the name of any kind of resource. */

const group = 'General:';
const load = () => import('./any-name.ts');
const loadDataVerbs = () => import('./data-verbs.ts');

export const anyNameVerbs = [
  {
    name: 'show',
    aliases: ['inspect', 'describe'],
    summary: 'show details of any resource',
    group,
    reads: true,
    load: async () => (await load()).showCommand,
  },
  {
    name: 'why',
    summary: 'explain the state of a resource',
    group,
    reads: true,
    load: async () => (await import('../workloads/why.ts')).whyCommand,
  },
  {
    name: 'edit',
    summary: 'edit a service or application in your editor',
    group,
    load: async () => (await import('./edit.ts')).editCommand,
  },
  {
    name: 'shell',
    aliases: ['sh'],
    summary: 'open a shell in a service, in a task or on a host',
    group,
    load: async () => (await load()).shellCommand,
  },
  {
    name: 'pause',
    summary: 'pause an update, a schedule or Git deployments',
    group,
    load: async () => (await load()).orderCommand('pause'),
  },
  {
    name: 'resume',
    summary: 'resume an update, a schedule or Git deployments',
    group,
    load: async () => (await load()).orderCommand('resume'),
  },
  {
    name: 'cancel',
    summary: 'cancel an update, restart, task, drain or volume operation',
    group,
    load: async () => (await load()).orderCommand('cancel'),
  },
  {
    name: 'restore',
    summary: 'restore an application or volume to an earlier time',
    group,
    load: async () => (await loadDataVerbs()).restoreCommand,
  },
  {
    name: 'move',
    summary: 'move an application or volume to another host',
    group,
    load: async () => (await loadDataVerbs()).moveCommand,
  },
  {
    name: 'drill',
    summary: "test an application's failover or a volume's backup",
    group,
    load: async () => (await loadDataVerbs()).drillCommand,
  },
] as const;
