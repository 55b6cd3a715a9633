/** The "Applications" group of commands in verbs.ts. */

const applications = 'Applications:';

export const applicationVerbs = [
  {
    name: 'up',
    summary: 'deploy or update an application from a Compose file',
    group: applications,
    load: async () => (await import('../applications/up.ts')).upCommand,
  },
  {
    name: 'apps',
    summary: "list applications, or an application's services",
    group: applications,
    reads: true,
    load: async () => (await import('../applications/apps.ts')).appsCommand,
  },
  {
    name: 'app',
    summary: 'manage applications and deploy them from Git',
    group: applications,
    commands: [
      'ls',
      'show',
      'move',
      'drill',
      'restore',
      'hand-back',
      'finish-migration',
      'rm',
      'follow',
      'status',
      'approve',
      'sync',
      'resume',
      'pause',
      'unfollow',
    ],
    reads: ['ls', 'show', 'status'],
    load: async () => (await import('../applications/command.ts')).applicationCommand,
  },
  {
    name: 'rehearsal',
    plural: 'rehearsals',
    summary: 'manage test deployments (rehearsals) and restore drills',
    group: applications,
    commands: ['ls', 'show', 'rm'],
    reads: ['ls', 'show'],
    load: async () => (await import('../rehearsals/command.ts')).rehearsalCommand,
  },
  {
    name: 'export',
    summary: 'export an application as a Compose file',
    group: applications,
    reads: true,
    load: async () => (await import('../applications/export.ts')).exportCommand,
  },
  {
    name: 'import',
    summary: 'generate Compose files from Swarm stacks or Docker containers',
    group: applications,
    commands: ['swarm', 'docker'],
    load: async () => (await import('../applications/import.ts')).importCommand,
  },
  {
    name: 'down',
    summary: "remove an application's services, keeping its volumes",
    group: applications,
    load: async () => (await import('../applications/down.ts')).downCommand,
  },
  {
    name: 'build',
    summary: "build a Compose project's images",
    group: applications,
    load: async () => (await import('../applications/build-only.ts')).buildCommand,
  },
] as const;
