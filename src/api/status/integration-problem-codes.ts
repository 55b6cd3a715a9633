/** Problems with external systems: alert channels, Git repositories and log sinks. Part of the table in problem-codes.ts. */

export const integrationKinds = {
  'alert.channel': {
    subject: 'channel',
    error: 'alert channels are failing',
    means:
      'the channel failed to deliver its first message, its latest test message, or three messages in a row. Also reported if the channel URL cannot be read',
  },
  'follow.failed': {
    subject: 'application',
    warning: 'commits were rejected or failed',
    means:
      "the latest commit in the application's repository was rejected, or its rehearsal or deployment failed",
  },
  'follow.waiting': {
    subject: 'application',
    warning: 'commits need approval',
    means:
      "the latest commit in the application's repository removes a service, affects data, or was force-pushed",
  },
  'follow.failing': {
    subject: 'application',
    warning: 'repositories cannot be synced',
    means:
      'for 5 minutes, Skep has been unable to fetch the latest commit or start the rehearsal (test deployment) for that commit',
  },
  'follow.paused': {
    subject: 'application',
    warning: 'applications have Git sync paused',
    means: "the application's Git deployments were paused by a rollback or a cluster state restore",
  },
  'sink.failing': {
    subject: 'sink',
    warning: 'log sinks are failing',
    means: 'a host has been unable to forward logs to the sink for a minute, or is 15 minutes behind',
  },
  'sink.missed': {
    subject: 'sink',
    warning: 'log sinks are missing lines',
    means: 'in the last hour, Loki rejected log lines, or a host deleted log lines before forwarding them',
  },
} as const;
