/** The kinds of problem that concern individual servers. */

export const serverKinds = {
  'server.silent': {
    subject: 'server',
    coveredBy: ['quorum.lost', 'leader.slow'],
    warning: 'servers are unavailable',
    means: "the server's etcd member is not responding, or is isolated from the other members",
  },
  'server.peers': {
    subject: 'server',
    coveredBy: ['quorum.lost', 'leader.slow'],
    warning: 'servers cannot reach all other servers',
    means: 'the server cannot connect to the etcd peer port of another server, which reduces fault tolerance',
  },
  'server.agent': {
    subject: 'server',
    coveredBy: ['cell.lost'],
    warning: 'server agents are not responding',
    means: "the server's agent is not responding, but its etcd member still counts toward quorum",
  },
  'server.keys': {
    subject: 'server',
    warning: 'former servers may have the CA keys',
    means: 'a server was removed without deleting its CA keys, and the CAs have not been rotated since',
  },
  'server.old-state': {
    subject: 'host',
    list: 'cells',
    warning: 'hosts have an old cluster state',
    means: 'a former server kept its cluster state, because a recovery or restore may have lost changes',
  },
  'servers.unknown': { warning: '', means: 'server health could not be determined' },
} as const;
