/** Timers and caps of services, routes and their certificates. */
import { afterOrderMs } from '../../../src/api/routes/certificate-step.ts';
import { headersMaxBytes } from '../../../src/api/routes/route-change.ts';
import { clusterLimits } from '../../../src/api/status/cluster-limits.ts';
import { patienceMs as inForceMs } from '../../../src/cli/in-force.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { headerLimit } from '../../../src/router/routes/core/haproxy-limits.ts';
import {
  answerMaxBytes,
  loginHeaderBytes,
  loginMaxMs,
} from '../../../src/router/routes/core/haproxy-login.ts';
import { checksIn10s } from '../../../src/router/routes/core/haproxy-passwords.ts';
import { mostSteps, rewrittenMaxBytes } from '../../../src/router/routes/core/haproxy-rewrite.ts';
import { updateCheckMs } from '../../../src/router/update-watcher.ts';
import { routeGathering } from '../../../src/server/applications/steps.ts';
import { lateAfterMs } from '../../../src/server/dispatcher/routing-cells.ts';
import { deadlinesMs } from '../../../src/server/routes/acme/dns-command.ts';
import { usualWaitMs } from '../../../src/server/routes/https/advice.ts';
import { routesMaxChars } from '../../../src/server/routes/save.ts';
import { count, size, type Topic, time } from './topic.ts';

export const networkTopics: readonly Topic[] = [
  {
    title: 'Services',
    page: 'services.md',
    rows: [
      ['a command waits until all hosts have a port or a route', time(inForceMs)],
      ['an update waits for a host whose agent is stalled', time(lateAfterMs)],
      ['interval between checks for an updated HAProxy, dnsmasq or keepalived', time(updateCheckMs)],
    ],
  },
  {
    title: 'Routes',
    page: 'routes.md',
    rows: [
      ['all routes together, as JSON', `${count(routesMaxChars)} characters`],
      [
        `\`skep up\` gathers new routes, while more than ${routeGathering.above} others wait for their services, for`,
        time(routeGathering.ms),
      ],
      [
        'headers of a request. More get 431. Above 80 KB or 1100 lines it may be 400, or a reset',
        headerLimit,
      ],
      ['headers of an answer. More get 502', headerLimit],
      [
        'headers that a route sets, in each direction. Every connection keeps room for them',
        size(headersMaxBytes),
      ],
      ['the wait for open requests before an instance stops, by default', time(defaults.requestWaitMs)],
      [
        'a login service gets, for the head and again for the body of its answer',
        `${time(loginMaxMs)}, or a shorter \`--timeout\``,
      ],
      ['its answer', size(answerMaxBytes)],
      ['the headers that pass from it to the instance', size(loginHeaderBytes)],
      ['steps of a match of `--rewrite`. More get 400', count(mostSteps)],
      ['a path with `--rewrite`. A longer one gets 414', size(rewrittenMaxBytes)],
      [
        'new passwords that an address may try, with apr1 or bcrypt above cost 5. HAProxy remembers right ones',
        `${checksIn10s} in 10 s`,
      ],
    ],
  },
  {
    title: 'Certificates',
    page: 'certificates.md',
    rows: [
      ['you can add and import certificates until the cluster has', count(clusterLimits.certificate.max)],
      [
        'the pause after a refusal of the CA doubles',
        `from ${time(afterOrderMs(0))} to ${time(afterOrderMs(100))}`,
      ],
      [
        'Skep first asks the CA whether to renew early after, and then every',
        `${time(usualWaitMs)}, unless the CA names another interval`,
      ],
      ['`present` of your own DNS program may take', time(deadlinesMs.present)],
    ],
  },
];
