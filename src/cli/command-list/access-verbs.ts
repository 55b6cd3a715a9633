/** The "Access" group of commands in verbs.ts. */

const access = 'Access:';

export const accessVerbs = [
  {
    name: 'ctx',
    aliases: ['context'],
    plural: 'contexts',
    summary: 'manage contexts and switch between clusters',
    group: access,
    commands: ['ls', 'use', 'add', 'set', 'rename', 'rm', 'show'],
    reads: ['ls', 'show'],
    load: async () => (await import('../auth/ctx.ts')).ctxCommand,
  },
  {
    name: 'user',
    plural: 'users',
    summary: 'add, list and revoke users',
    group: access,
    commands: ['add', 'grant', 'ls', 'revoke'],
    reads: ['ls'],
    load: async () => (await import('../auth/user.ts')).userCommand,
  },
  {
    name: 'token',
    plural: 'tokens',
    summary: 'manage join tokens for new hosts',
    group: access,
    commands: ['add', 'ls', 'revoke'],
    reads: ['ls'],
    load: async () => (await import('../auth/token.ts')).tokenCommand,
  },
  {
    name: 'registry',
    plural: 'registries',
    summary: 'manage registry credentials for all hosts',
    group: access,
    commands: ['login', 'ls', 'set', 'logout'],
    reads: ['ls'],
    load: async () => (await import('../images/registry.ts')).registryCommand,
  },
  {
    name: 'https',
    summary: 'manage TLS certificates for routes',
    group: access,
    commands: ['ls', 'add', 'renew', 'rm', 'import', 'set', 'dns', 'root'],
    reads: ['ls'],
    load: async () => (await import('../routes/https/command.ts')).httpsCommand,
  },
  {
    name: 'cert',
    plural: 'certs',
    summary: "manage host and user certificates (for routes, see 'skep https')",
    group: access,
    commands: ['ls', 'revoke', 'rotate-ca'],
    reads: ['ls'],
    load: async () => (await import('../auth/cert.ts')).certCommand,
  },
] as const;
