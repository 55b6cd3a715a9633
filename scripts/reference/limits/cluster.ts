/** Timers and caps of hosts, servers and their certificates. */
import { certificateLateMs, lifeMs } from '../../../src/model/auth.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { lastStartsMax } from '../../../src/model/last-start.ts';
import { runsMax } from '../../../src/model/one-shot-run.ts';
import { keepUnknownMs } from '../../../src/model/restored.ts';
import { count, type Topic, time } from './topic.ts';

export const clusterTopics: readonly Topic[] = [
  {
    title: 'Hosts and servers',
    page: 'operating.md',
    rows: [
      ['a silent cell counts as lost after at most', time(defaults.presenceTtlMs)],
      ['a drain stops what still runs after (`--deadline`)', time(defaults.drainDeadlineMs)],
      ['servers of a cluster', count(defaults.serversMax)],
      ['a silent server is replaced after (`--replace-after`)', time(defaults.serverReplaceAfterMs)],
      ['the leader gives a change of the servers up after', time(defaults.serverChangeDeadlineMs)],
      ['after a restore of the store, unknown containers run on for', time(keepUnknownMs)],
      [
        'for a restore, a cell remembers',
        `its last ${lastStartsMax} services, and ${runsMax} runs of one-shot services`,
      ],
    ],
  },
  {
    title: 'Access',
    page: 'security.md',
    rows: [
      ['the certificate of a host lasts', time(lifeMs.host)],
      ['that of a user', `${time(lifeMs.user)}, and with \`--ttl\` up to ${time(lifeMs.userMax)}`],
      ['an absent host may return within', time(lifeMs.absence)],
      ['warning before the certificate of a host expires', time(certificateLateMs.host)],
      ['before its right to return ends', time(certificateLateMs.absence)],
      ['before a user or a line for CI expires', time(certificateLateMs.user)],
      ['before the CA expires', time(certificateLateMs.authority)],
    ],
  },
];
