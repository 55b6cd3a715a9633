/** Limits and timeouts for applications, updates, instances, images and jobs. */
import { downloadSilenceMs, unpackSilenceMs } from '../../../src/agent/docker/pull-watch.ts';
import { listMaxMs, pagesMax, versionsMax } from '../../../src/agent/docker/registry-watch.ts';
import { resumeMs } from '../../../src/agent/images/exchange.ts';
import { entriesMax } from '../../../src/agent/steps/core/archive-entries.ts';
import { unusedMaxMs } from '../../../src/agent/steps/download-cache.ts';
import { transferLimits } from '../../../src/agent/steps/transfers.ts';
import { maxChars } from '../../../src/agent/workloads/kept-output.ts';
import { clusterLimits } from '../../../src/api/status/cluster-limits.ts';
import { maxBytes, maxEntries } from '../../../src/base/directory-archive.ts';
import { maxFileBytes } from '../../../src/compose/read/reading.ts';
import { applicationLimits } from '../../../src/model/application-names.ts';
import { defaults } from '../../../src/model/defaults.ts';
import { definitionsKept } from '../../../src/model/definition.ts';
import { followsMax } from '../../../src/model/follow.ts';
import { highestFirst } from '../../../src/model/image-series.ts';
import { pauseMaxMs, watchEveryMs } from '../../../src/model/image-watch.ts';
import { scheduleLimits } from '../../../src/model/schedule.ts';
import { secretMaxBytes, secretVersionsKept } from '../../../src/model/secret-use.ts';
import { sidecarsMax } from '../../../src/model/sidecar-use.ts';
import { stepLimits } from '../../../src/model/step-tree.ts';
import { callbackRules } from '../../../src/model/task-callback.ts';
import { prepareAgainMs } from '../../../src/scheduler/core/updates/leaving.ts';
import { crashesMax, placelessMs } from '../../../src/server/applications/service-health.ts';
import {
  overdueMs,
  patienceMs as registryAwayMs,
  rollbackNewsMs,
} from '../../../src/server/auto-update/view.ts';
import { retryMaxMs } from '../../../src/server/gitops/core/decide.ts';
import { failureShownAfterMs } from '../../../src/server/gitops/core/problems.ts';
import { gitLimits } from '../../../src/server/gitops/git/session.ts';
import { lookEveryMs as censusMs } from '../../../src/server/images/census.ts';
import { firstAnswerMs, patienceMs as pinMs } from '../../../src/server/images/images.ts';
import { count, size, type Topic, time } from './topic.ts';

export const workTopics: readonly Topic[] = [
  {
    title: 'Applications',
    page: 'deployments.md',
    rows: [
      ['Services per application', count(applicationLimits.services)],
      ['Volumes per application', count(applicationLimits.volumes)],
      ['Routes per application', count(applicationLimits.routes)],
      [
        'Secrets and files per application',
        `${count(applicationLimits.secrets)}, totalling ${size(applicationLimits.contentBytes)}`,
      ],
      ['Remaining application configuration, as JSON', size(applicationLimits.specBytes)],
      ['Compose file size', size(maxFileBytes)],
      ['Revisions retained, plus the last working one', count(applicationLimits.revisions)],
      ['Crashes before a new service fails', count(crashesMax)],
      ['Timeout for scheduling a new service', time(placelessMs)],
      [
        'Timeout for a new service to become healthy',
        `${time(defaults.updateTimeoutMs)}, plus the startup time its health check allows`,
      ],
    ],
  },
  {
    title: 'Updates',
    page: 'deployments.md',
    rows: [
      ['Time a new instance must stay healthy (`--healthy-for`)', time(defaults.updateSteadyMs)],
      ['Minimum uptime without a health check', time(defaults.rolloutSteadyMs)],
      ['Readiness timeout (`--ready-within`)', time(defaults.updateTimeoutMs)],
      ['Monitoring period (`--watch-for`)', time(defaults.updateWatchMs)],
      ['Timeout for a `--before` command', time(defaults.updateBeforeMs)],
      [
        'Time a rollback is shown in `skep status`',
        `${time(defaults.rolloutKeptMs)}, or until the next update`,
      ],
      ['Versions retained per service', count(definitionsKept)],
      ['Timeout for resolving a tag', time(pinMs)],
      ['Timeout for checking whether a host has an image', time(firstAnswerMs)],
      ['Retry interval for preparing the destination of a drain', time(prepareAgainMs)],
    ],
  },
  {
    title: 'Automatic updates',
    page: 'deployments.md#automatic-updates',
    rows: [
      ['Registry polling interval (`--watch-image-every`)', time(watchEveryMs)],
      ['Delay before warning about an unreachable registry', time(registryAwayMs)],
      ['Maximum `Retry-After` delay', time(pauseMaxMs)],
      ['Tag listing', `${count(pagesMax)} pages within ${time(listMaxMs)}`],
      ['Version tags compared with `latest`', `${versionsMax}, starting with the ${highestFirst} highest`],
      ['Delay before reporting a postponed update', time(overdueMs)],
      ['Duration of the warning after a rollback', time(rollbackNewsMs)],
    ],
  },
  {
    title: 'Instances',
    page: 'placement.md',
    rows: [
      [
        'Restart backoff after repeated crashes',
        `${time(defaults.crashBackoffMs)} to ${time(defaults.crashBackoffMaxMs)}`,
      ],
      ['Crashes before Skep stops retrying', count(defaults.crashGiveUpCount)],
      ['Wait for dependencies outside a deployment', time(defaults.dependencyWaitMs)],
      ['Uptime that resets the crash count', time(defaults.crashResetAfterMs)],
      [
        'Threshold for avoiding a host where a service crashes',
        `${defaults.faultyCellCrashes} crashes in ${time(defaults.faultyCellWindowMs)}`,
      ],
      ['Sidecars per instance', count(sidecarsMax)],
    ],
  },
  {
    title: 'Secrets',
    page: 'security.md#secrets-in-containers',
    rows: [
      ['Size of a secret, file or compressed directory', size(secretMaxBytes)],
      ['Uncompressed directory size', `${count(maxEntries)} entries, totalling ${size(maxBytes)}`],
      ['Secrets per cluster (existing ones can still be updated)', count(clusterLimits.secret.max)],
      ['Files per cluster', count(clusterLimits.file.max)],
      ['Versions retained, plus any in use', count(secretVersionsKept)],
    ],
  },
  {
    title: 'Images',
    page: 'images.md',
    rows: [
      [
        'Timeout for a stalled download',
        `${time(downloadSilenceMs)}, excluding time queued behind another pull`,
      ],
      ['Timeout for a stalled extraction', time(unpackSilenceMs)],
      ['Period in which an interrupted push can resume', time(resumeMs)],
      ['Interval between checks for missing pushed images', time(censusMs)],
    ],
  },
  {
    title: 'Jobs and tasks',
    page: 'jobs.md',
    rows: [
      ['Schedules per cluster', count(scheduleLimits.schedules)],
      ['Concurrent runs with `--overlap`', count(scheduleLimits.openRuns)],
      [
        'Runs retained per schedule',
        `the last ${scheduleLimits.runs.newest}, and the last ${scheduleLimits.runs.bad} that failed or were missed`,
      ],
      ['Output retained for a run with `--in`', `the last ${count(maxChars)} characters`],
      ['Timeout for scheduling a task', time(defaults.taskPendingExpiryMs)],
      [
        'Failed tasks retained',
        `the newest ${count(defaults.failedTasksMax)}, for ${time(defaults.failedTaskKeptMs)}`,
      ],
      ['Callback response timeout', time(callbackRules.tryMs)],
      ['Callback retry interval', time(callbackRules.againMs)],
      ['Callback retry period after the task finishes', time(callbackRules.givesUpMs)],
      ['Maximum wait for a host that can send a callback', time(callbackRules.waitsForCellMs)],
    ],
  },
  {
    title: 'Actions',
    page: 'actions.md',
    rows: [
      [
        'Action tree size',
        `${stepLimits.steps} steps, ${stepLimits.depth} levels, ${size(stepLimits.bytes)}`,
      ],
      [
        'Size of an archive, its extracted files or an upload',
        `the container's disk limit, or ${size(transferLimits.maxMb * 2 ** 20)} if it has none`,
      ],
      ['Files per archive', count(entriesMax)],
      ['Download cache size (`steps/cache` in the data directory)', size(transferLimits.cacheMb * 2 ** 20)],
      ['Retention of unused cache entries, checked on each download', time(unusedMaxMs)],
      [
        'Concurrent transfers per host, in each direction',
        `${transferLimits.atOnce}, with at most ${transferLimits.atOnceByServer} per web server`,
      ],
      ['Transfer idle timeout', time(transferLimits.silenceMs)],
      ['Total transfer timeout', time(transferLimits.totalMs)],
      ['Redirects per download', count(transferLimits.redirects)],
      ['Attempts per transfer', count(transferLimits.tries)],
    ],
  },
  {
    title: 'Git',
    page: 'git-and-ci.md',
    rows: [
      ['Tracked repositories per cluster', count(followsMax)],
      ['Commit size', `${count(gitLimits.files)} files, totalling ${size(gitLimits.bytes)}`],
      ['Fetch timeout', time(gitLimits.fetchMs)],
      ['Delay before reporting an unreachable repository', time(failureShownAfterMs)],
      ['Maximum retry interval', time(retryMaxMs)],
    ],
  },
];
