/** The commands of ../verbs.ts that take the name of anything. */

const group = 'Anything:';
const load = () => import('./any-name.ts');

export const anyNameVerbs = [
  {
    name: 'show',
    aliases: ['inspect', 'describe'],
    summary: 'show whatever has this name',
    group,
    reads: true,
    load: async () => (await load()).showCommand,
  },
  {
    name: 'why',
    summary: 'explain why something is as it is',
    group,
    reads: true,
    load: async () => (await import('../lrps/why.ts')).whyCommand,
  },
  {
    name: 'edit',
    summary: 'change an LRP or an application in your editor',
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
    summary: 'pause an update, a schedule, or the following of git',
    group,
    load: async () => (await load()).orderCommand('pause'),
  },
  {
    name: 'resume',
    summary: 'continue what is paused',
    group,
    load: async () => (await load()).orderCommand('resume'),
  },
  {
    name: 'cancel',
    summary: 'end an update, a restart, a task, a drain or the job of a volume',
    group,
    load: async () => (await load()).orderCommand('cancel'),
  },
] as const;
