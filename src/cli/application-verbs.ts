/** The group "Applications" of the commands in verbs.ts. */

const applications = 'Applications:';

export const applicationVerbs = [
  {
    name: 'up',
    summary: 'run or change the application of a Compose file',
    group: applications,
    load: async () => (await import('./applications/up.ts')).upCommand,
  },
  {
    name: 'apps',
    summary: 'list applications, or the services of one',
    group: applications,
    reads: true,
    load: async () => (await import('./applications/apps.ts')).appsCommand,
  },
  {
    name: 'app',
    summary: 'list, show and remove applications; let them follow git',
    group: applications,
    commands: ['ls', 'show', 'rm', 'follow', 'status', 'approve', 'sync', 'resume', 'pause', 'unfollow'],
    reads: ['ls', 'show', 'status'],
    load: async () => (await import('./applications/command.ts')).applicationCommand,
  },
  {
    name: 'rehearsal',
    plural: 'rehearsals',
    summary: 'list, show and end rehearsals and drills',
    group: applications,
    commands: ['ls', 'show', 'rm'],
    reads: ['ls', 'show'],
    load: async () => (await import('./rehearsals/command.ts')).rehearsalCommand,
  },
  {
    name: 'export',
    summary: 'write the Compose file of an application',
    group: applications,
    reads: true,
    load: async () => (await import('./applications/export.ts')).exportCommand,
  },
  {
    name: 'import',
    summary: 'write Compose files for what Swarm or Docker runs',
    group: applications,
    commands: ['swarm', 'docker'],
    load: async () => (await import('./applications/import.ts')).importCommand,
  },
  {
    name: 'down',
    summary: 'remove the services of an application; its volumes stay',
    group: applications,
    load: async () => (await import('./applications/down.ts')).downCommand,
  },
] as const;
