/** Limits and timeouts for hosts, servers and their certificates. */
import { certificateLateMs, lifeMs } from '../../../src/model/auth.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { lastStartsMax } from '../../../src/model/last-start.ts';
import { runsMax } from '../../../src/model/one-shot-run.ts';
import { keepUnknownMs } from '../../../src/model/restored.ts';
import { count, type Topic, time } from './topic.ts';

export const clusterTopics: readonly Topic[] = [
  {
    title: 'Hosts and servers',
    page: 'hosts.md',
    rows: [
      ['Host lease, after which an unresponsive host is lost', time(defaults.presenceTtlMs)],
      ['Drain deadline (`--deadline`)', time(defaults.drainDeadlineMs)],
      ['Servers per cluster', count(defaults.serversMax)],
      [
        'Delay before replacing an unresponsive server (`--replace-after`)',
        time(defaults.serverReplaceAfterMs),
      ],
      ['Timeout for adding or removing a server', time(defaults.serverChangeDeadlineMs)],
      ['Grace period for unknown containers after a restore', time(keepUnknownMs)],
      [
        'History kept per host for restore safeguards',
        `${lastStartsMax} services and ${runsMax} one-shot runs`,
      ],
    ],
  },
  {
    title: 'Access',
    page: 'security.md',
    rows: [
      ['Host certificate lifetime', time(lifeMs.host)],
      ['User certificate lifetime', `${time(lifeMs.user)}, or up to ${time(lifeMs.userMax)} with \`--ttl\``],
      ['Period in which an offline host can rejoin', time(lifeMs.absence)],
      ['Warning before a host certificate expires', time(certificateLateMs.host)],
      ['Warning before an offline host can no longer rejoin', time(certificateLateMs.absence)],
      ['Warning before user or CI credentials expire', time(certificateLateMs.user)],
      ['Warning before the CA expires', time(certificateLateMs.authority)],
    ],
  },
];
