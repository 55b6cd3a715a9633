/** Limits and timeouts for services, routes and their certificates. */
import { afterOrderMs } from '../../../src/api/routes/certificate-step.ts';
import { headersMaxBytes } from '../../../src/api/routes/route-change.ts';
import { clusterLimits } from '../../../src/api/status/cluster-limits.ts';
import { inForceTimeoutMs as inForceMs } from '../../../src/cli/progress/in-force.ts';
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
    page: 'networking.md',
    rows: [
      ['Timeout for all hosts to apply a port or route', time(inForceMs)],
      ['Maximum wait for a stalled agent during an update', time(lateAfterMs)],
      ['Interval between checks for HAProxy, dnsmasq and keepalived updates', time(updateCheckMs)],
    ],
  },
  {
    title: 'Routes',
    page: 'routes.md',
    rows: [
      ['Total size of all routes, as JSON', `${count(routesMaxChars)} characters`],
      [
        `Batching delay in \`skep up\` while more than ${routeGathering.above} other routes are pending`,
        time(routeGathering.ms),
      ],
      ['Request headers (431 if exceeded; possibly 400 or a reset above 80 KB or 1100 lines)', headerLimit],
      ['Response headers (502 if exceeded)', headerLimit],
      ['Headers added by a route in each direction, reserved for every connection', size(headersMaxBytes)],
      ['Default wait for open requests before stopping an instance', time(defaults.requestWaitMs)],
      [
        'Forward auth timeout, separately for headers and body',
        `${time(loginMaxMs)}, or \`--timeout\` if shorter`,
      ],
      ['Forward auth response size', size(answerMaxBytes)],
      ['Forward auth headers passed to the instance', size(loginHeaderBytes)],
      ['Matching steps per `--rewrite` rule (400 if exceeded)', count(mostSteps)],
      ['Path length with `--rewrite` (414 if exceeded)', size(rewrittenMaxBytes)],
      [
        'Password attempts per client for apr1, or bcrypt above cost 5 (successful logins are cached)',
        `${checksIn10s} in 10 s`,
      ],
    ],
  },
  {
    title: 'Certificates',
    page: 'certificates.md',
    rows: [
      ['Certificates per cluster, checked when adding or importing', count(clusterLimits.certificate.max)],
      ['Exponential backoff after a failed order', `${time(afterOrderMs(0))} to ${time(afterOrderMs(100))}`],
      ['Interval between early renewal checks', `${time(usualWaitMs)}, unless the CA specifies another`],
      ['Timeout for `present` in a custom DNS hook', time(deadlinesMs.present)],
    ],
  },
];
