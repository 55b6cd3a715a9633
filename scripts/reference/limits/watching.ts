/** Limits and timeouts for alerts, logs, metrics and events. */

import { fileSystemsMax, scanCacheMs } from '../../../src/agent/core/disk-scan.ts';
import { scanStepMs } from '../../../src/agent/host/disk-scanner.ts';
import { busiestCount } from '../../../src/agent/host/process-sampler.ts';
import { lastingMs, saveEveryMs } from '../../../src/agent/log-sinks/feed.ts';
import { idleMs, textMaxBytes, windowBytes, windowMs } from '../../../src/agent/log-sinks/syslog.ts';
import { logsMax } from '../../../src/agent/logs/archives.ts';
import { leastBytes, reserveBytes } from '../../../src/agent/logs/core/retention.ts';
import { pieceBytes } from '../../../src/agent/logs/line-feed.ts';
import { searchLimits } from '../../../src/agent/logs/search/serve-search.ts';
import { budgetOf } from '../../../src/agent/metrics/core/retention.ts';
import { waitingMax } from '../../../src/agent/metrics/store.ts';
import { keptMax as crashedMax } from '../../../src/agent/workloads/kept-containers.ts';
import { searchFromPercent } from '../../../src/api/cells/host-inspection.ts';
import { statsIntervalMs } from '../../../src/api/cells/stats-shapes.ts';
import { usageEveryMs } from '../../../src/api/cells/usage-shapes.ts';
import { historyDays } from '../../../src/api/metrics/history-shapes.ts';
import { channelsMax } from '../../../src/model/alert.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { sinksMax } from '../../../src/model/sink.ts';
import { sendDeadlineMs } from '../../../src/server/alerts/channels/sender.ts';
import { calmGrowth, firingMax, keptMs } from '../../../src/server/alerts/core/decide.ts';
import { calmMaxMs, calmMinMs } from '../../../src/server/alerts/core/history.ts';
import { burstMax, refillMs, reservedForErrors } from '../../../src/server/alerts/core/messages.ts';
import { warmUpMs } from '../../../src/server/alerts/loop.ts';
import { lostAfterMs } from '../../../src/server/alerts/majority.ts';
import { failingAfter, retryAfterMaxMs } from '../../../src/server/alerts/outbox.ts';
import { defaultAfterMs, patienceMs } from '../../../src/server/incidents/policy.ts';
import { behindMaxMs } from '../../../src/server/log-sinks/core/problems.ts';
import { lrpsMax } from '../../../src/server/metrics/lrp-metrics.ts';
import { busyPercent, largeBytes } from '../../../src/server/timeline/core/compose.ts';
import { count, size, type Topic, time } from './topic.ts';

export const watchingTopics: readonly Topic[] = [
  {
    title: 'Alerts',
    page: 'alerts.md',
    rows: [
      ['Alert delay for errors', time(defaultAfterMs.error)],
      ['Alert delay for most warnings', time(defaultAfterMs.warning)],
      ['Alert delay for loss of quorum', time(lostAfterMs)],
      ['Alert delay for a new instance that is not ready', time(patienceMs.start)],
      ['Alert delay for a slow image pull', time(patienceMs.pull)],
      ['Alert delay for a slow instance update or first deployment', time(patienceMs.change)],
      ['Alert delay for downtime during a volume operation', time(patienceMs.volumeHold)],
      [
        'Alert delay for a slow drain',
        `${time(patienceMs.drain)}, or ${time(patienceMs.drainWithVolumes)} while a volume moves`,
      ],
      ['Alert delay for a drained server that is powered off', time(patienceMs.maintenance)],
      ['Alert delay for a canary or paused update', time(patienceMs.decision)],
      ['Stable period before an alert resolves', time(calmMinMs)],
      [
        'Stable period if the problem recurs before resolving',
        `three times the gap, up to ${time(calmMaxMs)}`,
      ],
      [
        'Stable period if the problem recurs soon after resolving',
        `${calmGrowth} times the previous period, up to ${time(calmMaxMs)}`,
      ],
      ['Delay before a new leader resolves alerts', time(warmUpMs)],
      [
        'Active errors, warnings or events (further ones are queued, except the first of each code)',
        count(firingMax),
      ],
      ['Message rate per channel', `a burst of ${burstMax}, then one every ${time(refillMs)}`],
      ['Messages per burst reserved for new errors', count(reservedForErrors)],
      ['Delivery timeout', time(sendDeadlineMs)],
      ['Maximum `Retry-After` delay', time(retryAfterMaxMs)],
      ['Consecutive failures before a channel is reported', count(failingAfter)],
      ['Retention of undelivered resolution messages', time(keptMs)],
      ['Channels per cluster', count(channelsMax)],
    ],
  },
  {
    title: 'Logs',
    page: 'monitoring.md#log-storage',
    rows: [
      ['Line length before splitting', size(pieceBytes)],
      [
        "Container logs per host (the service with the most loses its oldest; an application's tasks count as one service)",
        count(logsMax),
      ],
      ['Free disk space below which logs stop growing', `${size(reserveBytes)}, or a tenth of a small disk`],
      ['Minimum log storage on a nearly full disk', size(leastBytes)],
      ['Concurrent searches per host', count(searchLimits.atOnce)],
      ['Processing time per search', time(searchLimits.workMs)],
      ['Search timeout when the client stops reading', time(searchLimits.stalledMs)],
      ['Crashed containers retained per host for `--previous`', count(crashedMax)],
    ],
  },
  {
    title: 'Sinks',
    page: 'monitoring.md#log-sinks',
    rows: [
      ['Log sinks per cluster', count(sinksMax)],
      ['Failure duration before a sink is reported', time(lastingMs)],
      ['Lag before a sink is reported', time(behindMaxMs)],
      ['Interval between saving delivery positions', time(saveEveryMs)],
      [
        'Syslog connection lifetime',
        `${time(windowMs)}, ${size(windowBytes)}, or ${time(idleMs)} of inactivity`,
      ],
      ['Syslog line length before splitting', size(textMaxBytes)],
    ],
  },
  {
    title: 'Metrics',
    page: 'monitoring.md#resource-metrics',
    rows: [
      [
        'Reporting interval',
        `${time(usageEveryMs)}, or ${time(statsIntervalMs)} for rows visible in the terminal UI`,
      ],
      ['Retention', `${historyDays} days`],
      [
        'Disk quota',
        `${(100 * budgetOf(10 * 2 ** 30)) / (10 * 2 ** 30)} %, from ${size(budgetOf(0))} to ${size(budgetOf(Number.POSITIVE_INFINITY))}`,
      ],
      ['Samples buffered in memory while the disk is full', count(waitingMax)],
      ['Services or routes per Prometheus metric', count(lrpsMax)],
    ],
  },
  {
    title: 'Host inspection',
    page: 'cli-and-ui.md#host-page',
    rows: [
      ['File systems listed', count(fileSystemsMax)],
      ['Disk scan timeout', `${scanStepMs / 1_000} s`],
      ['How long a disk scan is reused', `${scanCacheMs / 60_000} min`],
      ['Disk usage at which Skep searches for other large files', `${searchFromPercent} %`],
      ['Processes listed', `${busiestCount} by CPU and ${busiestCount} by memory`],
    ],
  },
  {
    title: 'Events',
    page: 'monitoring.md#event-retention',
    rows: [
      [
        'Event count at which repetitive events are dropped',
        `${count(defaults.eventsCrowded)}, down to ${count(defaults.eventsThinned)}`,
      ],
      ['Maximum events retained', count(defaults.eventsMax)],
      [
        'Minimum usage for another container to appear in `skep why --at`',
        `${size(largeBytes)}, or ${busyPercent} % of a core`,
      ],
    ],
  },
];
