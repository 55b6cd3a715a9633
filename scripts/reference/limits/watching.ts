/** Timers and caps of alerts, logs, metrics and events. */
import { logsMax } from '../../../src/agent/logs/archives.ts';
import { leastBytes, reserveBytes } from '../../../src/agent/logs/core/retention.ts';
import { pieceBytes } from '../../../src/agent/logs/line-feed.ts';
import { searchLimits } from '../../../src/agent/logs/search/serve-search.ts';
import { budgetOf } from '../../../src/agent/metrics/core/retention.ts';
import { waitingMax } from '../../../src/agent/metrics/store.ts';
import { lastingMs, saveEveryMs } from '../../../src/agent/sinks/feed.ts';
import { idleMs, textMaxBytes, windowBytes, windowMs } from '../../../src/agent/sinks/syslog.ts';
import { keptMax as crashedMax } from '../../../src/agent/workloads/kept-containers.ts';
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
import { defaultAfterMs, patienceMs } from '../../../src/server/alerts/incidents/policy.ts';
import { warmUpMs } from '../../../src/server/alerts/loop.ts';
import { lostAfterMs } from '../../../src/server/alerts/majority.ts';
import { failingAfter, retryAfterMaxMs } from '../../../src/server/alerts/outbox.ts';
import { lrpsMax } from '../../../src/server/metrics/lrp-metrics.ts';
import { behindMaxMs } from '../../../src/server/sinks/core/problems.ts';
import { busyPercent, largeBytes } from '../../../src/server/story/core/compose.ts';
import { count, size, type Topic, time } from './topic.ts';

export const watchingTopics: readonly Topic[] = [
  {
    title: 'Alerts',
    page: 'alerts.md',
    rows: [
      ['an error is sent after', time(defaultAfterMs.error)],
      ['most warnings after', time(defaultAfterMs.warning)],
      ['a lost majority after', time(lostAfterMs)],
      ['a new instance that runs but is not ready, after', time(patienceMs.start)],
      ['a pull, after', time(patienceMs.pull)],
      ['one instance in an update, or the first `skep up` of a service, after', time(patienceMs.change)],
      ['a pause for a volume, after', time(patienceMs.volumeHold)],
      [
        'a drain, after',
        `${time(patienceMs.drain)}, or ${time(patienceMs.drainWithVolumes)} while a volume moves`,
      ],
      ['a drained server that is switched off, after', time(patienceMs.maintenance)],
      ['a canary, or an update that you paused, after', time(patienceMs.decision)],
      ['a problem is over when it has stayed away for', time(calmMinMs)],
      ['if it has returned before its end', `three times its gap, up to ${time(calmMaxMs)}`],
      [
        'if it has returned soon after its end',
        `${calmGrowth} times as long as before, up to ${time(calmMaxMs)}`,
      ],
      ['a new leader counts again, and ends nothing for', time(warmUpMs)],
      ['errors, warnings or events at one time. More wait, except the first of each code', count(firingMax)],
      ['messages that a channel gets', `${burstMax} at once, then one in ${time(refillMs)}`],
      ['of the first ones, those kept for new errors', count(reservedForErrors)],
      ['one send may take', time(sendDeadlineMs)],
      ['Skep obeys `Retry-After` for up to', time(retryAfterMaxMs)],
      ['failures in a row that make a channel a problem', count(failingAfter)],
      ['a channel that was down still gets the end of an alert for', time(keptMs)],
      ['channels of a cluster', count(channelsMax)],
    ],
  },
  {
    title: 'Logs',
    page: 'logs.md',
    rows: [
      ['a line is split at', size(pieceBytes)],
      [
        'logs of containers on a cell. Then the LRP with most loses its oldest. The tasks of an application count as one LRP',
        count(logsMax),
      ],
      [
        'the logs stop growing when their disk has less free than',
        `${size(reserveBytes)}, or a tenth of a small disk`,
      ],
      ['they may then still have', size(leastBytes)],
      ['searches at once on a cell', count(searchLimits.atOnce)],
      ['a search may work for', time(searchLimits.workMs)],
      ['it ends when its reader takes nothing for', time(searchLimits.stalledMs)],
      ['crashed containers that a cell keeps for `--previous`', count(crashedMax)],
    ],
  },
  {
    title: 'Sinks',
    page: 'sinks.md',
    rows: [
      ['sinks of a cluster', count(sinksMax)],
      ['a sink is a problem when a cell has failed for', time(lastingMs)],
      ['or is behind by', time(behindMaxMs)],
      ['a cell saves its position every', time(saveEveryMs)],
      [
        'a connection to syslog ends after',
        `${time(windowMs)}, ${size(windowBytes)}, or a pause of ${time(idleMs)}`,
      ],
      ['a line for syslog is split at', size(textMaxBytes)],
    ],
  },
  {
    title: 'Metrics',
    page: 'metrics.md',
    rows: [
      [
        'cells report every',
        `${time(usageEveryMs)}, and ${time(statsIntervalMs)} for rows on the screen of the terminal UI`,
      ],
      ['the history', `${historyDays} days`],
      [
        'its share of the disk',
        `${(100 * budgetOf(10 * 2 ** 30)) / (10 * 2 ** 30)} %, from ${size(budgetOf(0))} to ${size(budgetOf(Number.POSITIVE_INFINITY))}`,
      ],
      ['rows that wait in memory while the disk is full', count(waitingMax)],
      ['LRPs or routes in one metric for Prometheus', count(lrpsMax)],
    ],
  },
  {
    title: 'Events',
    page: 'history.md#events',
    rows: [
      [
        'repeated events go when the store has',
        `${count(defaults.eventsCrowded)}, until ${count(defaults.eventsThinned)} are left`,
      ],
      ['the oldest events go beyond', count(defaults.eventsMax)],
      [
        '`skep why --at` names a neighbour that used at least',
        `${size(largeBytes)}, or ${busyPercent} % of a core`,
      ],
    ],
  },
];
