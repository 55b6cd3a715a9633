/** Timers and caps of what runs: applications, updates, instances, images, jobs. */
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
import { retryMaxMs } from '../../../src/server/follow/core/decide.ts';
import { failureShownAfterMs } from '../../../src/server/follow/core/problems.ts';
import { gitLimits } from '../../../src/server/follow/git/session.ts';
import { lookEveryMs as censusMs } from '../../../src/server/images/census.ts';
import { firstAnswerMs, patienceMs as pinMs } from '../../../src/server/images/images.ts';
import {
  overdueMs,
  patienceMs as registryAwayMs,
  rollbackNewsMs,
} from '../../../src/server/images/watch/view.ts';
import { count, size, type Topic, time } from './topic.ts';

export const workTopics: readonly Topic[] = [
  {
    title: 'Applications',
    page: 'applications.md',
    rows: [
      ['services of an application', count(applicationLimits.services)],
      ['its volumes', count(applicationLimits.volumes)],
      ['its routes', count(applicationLimits.routes)],
      [
        'its secrets and files together',
        `${count(applicationLimits.secrets)}, with ${size(applicationLimits.contentBytes)}`,
      ],
      ['all else of it, as JSON', size(applicationLimits.specBytes)],
      ['one Compose file', size(maxFileBytes)],
      ['revisions that stay, beside the last one that worked', count(applicationLimits.revisions)],
      ['a new service has failed after so many crashes', count(crashesMax)],
      ['or after so long without a place', time(placelessMs)],
      [
        'or when it is not healthy within',
        `${time(defaults.updateTimeoutMs)}, plus what its health check allows`,
      ],
    ],
  },
  {
    title: 'Updates',
    page: 'updates.md',
    rows: [
      [
        'a new instance is healthy before the next one is replaced, by default',
        time(defaults.updateSteadyMs),
      ],
      ['without a health check, it runs at least', time(defaults.rolloutSteadyMs)],
      ['it must be ready within (`--ready-within`)', time(defaults.updateTimeoutMs)],
      ['the watch after the last one (`--watch-for`)', time(defaults.updateWatchMs)],
      ['the command of `--before` may take', time(defaults.updateBeforeMs)],
      ['a rollback stays in `skep status`', `${time(defaults.rolloutKeptMs)}, or until the next update`],
      ['definitions of an LRP that stay', count(definitionsKept)],
      ['a registry must say what a tag means within', time(pinMs)],
      ['a cell must say whether it has the image within', time(firstAnswerMs)],
      ['a drain tries again to prepare the next cell every', time(prepareAgainMs)],
    ],
  },
  {
    title: 'Automatic updates',
    page: 'automatic-updates.md',
    rows: [
      ['a cell asks the registry every (`--watch-image-every`)', time(watchEveryMs)],
      ['a silent registry is a warning after', time(registryAwayMs)],
      ['Skep obeys its `Retry-After` for up to', time(pauseMaxMs)],
      ['the list of tags', `${count(pagesMax)} pages, in ${time(listMaxMs)}`],
      ['version tags that Skep compares with `latest`', `${versionsMax}, first the ${highestFirst} highest`],
      ['an update that cannot begin is reported after', time(overdueMs)],
      ['a rollback is a warning for', time(rollbackNewsMs)],
    ],
  },
  {
    title: 'Instances',
    page: 'placement.md',
    rows: [
      [
        'the pause before a restart, after repeated crashes',
        `${time(defaults.crashBackoffMs)} to ${time(defaults.crashBackoffMaxMs)}`,
      ],
      ['crashes after which Skep gives up', count(defaults.crashGiveUpCount)],
      ['the count begins again when an instance has run for', time(defaults.crashResetAfterMs)],
      [
        'a cell comes last for an LRP after',
        `${defaults.faultyCellCrashes} crashes there in ${time(defaults.faultyCellWindowMs)}`,
      ],
      ['sidecars of an instance', count(sidecarsMax)],
    ],
  },
  {
    title: 'Secrets',
    page: 'secrets.md',
    rows: [
      ['one secret or file, or a compressed directory', size(secretMaxBytes)],
      ['a directory, unpacked', `${count(maxEntries)} entries, with ${size(maxBytes)}`],
      ['secrets of a cluster. Those that exist still get new versions', count(clusterLimits.secret.max)],
      ['files of a cluster', count(clusterLimits.file.max)],
      ['versions that stay, beside those in use', count(secretVersionsKept)],
    ],
  },
  {
    title: 'Images',
    page: 'images.md',
    rows: [
      [
        'a pull fails without progress for',
        `${time(downloadSilenceMs)}. Waiting behind another pull does not count`,
      ],
      ['the same while it unpacks', time(unpackSilenceMs)],
      ['a push that was cut off can resume within', time(resumeMs)],
      ['the servers look for missing pushed images every', time(censusMs)],
    ],
  },
  {
    title: 'Jobs and tasks',
    page: 'jobs.md',
    rows: [
      ['schedules of a cluster', count(scheduleLimits.schedules)],
      ['runs at once with `--overlap`', count(scheduleLimits.openRuns)],
      [
        'runs that stay',
        `the last ${scheduleLimits.runs.newest}, and the last ${scheduleLimits.runs.bad} that failed or were missed`,
      ],
      ['the log of a run with `--in`', `its last ${count(maxChars)} characters`],
      ['a task without a place fails after', time(defaults.taskPendingExpiryMs)],
      [
        'failed tasks that stay',
        `the newest ${count(defaults.failedTasksMax)}, for ${time(defaults.failedTaskKeptMs)}`,
      ],
      ['the receiver of a callback must answer within', time(callbackRules.tryMs)],
      ['the pause between two rounds of a callback', time(callbackRules.againMs)],
      ['Skep gives up when a round fails so long after the end of the task', time(callbackRules.givesUpMs)],
      ['it waits for a cell that can send the callback', time(callbackRules.waitsForCellMs)],
    ],
  },
  {
    title: 'Actions',
    page: 'actions.md',
    rows: [
      ['a tree', `${stepLimits.steps} steps, ${stepLimits.depth} levels, ${size(stepLimits.bytes)}`],
      [
        'an archive, its unpacked files, or an upload',
        `the disk limit of the container, or else ${size(transferLimits.maxMb * 2 ** 20)}`,
      ],
      ['files in an archive', count(entriesMax)],
      ['the cache, in `steps/cache` of the data directory', size(transferLimits.cacheMb * 2 ** 20)],
      ['a download removes from it what nobody has used for', time(unusedMaxMs)],
      [
        'downloads at once on a cell, and as many uploads',
        `${transferLimits.atOnce}, and ${transferLimits.atOnceByServer} for one web server`,
      ],
      ['the web server may be silent for', time(transferLimits.silenceMs)],
      ['one transfer may take', time(transferLimits.totalMs)],
      ['redirects of a download', count(transferLimits.redirects)],
      ['tries', count(transferLimits.tries)],
    ],
  },
  {
    title: 'Git',
    page: 'git.md',
    rows: [
      ['repositories that a cluster follows', count(followsMax)],
      ['a commit', `${count(gitLimits.files)} files, with ${size(gitLimits.bytes)}`],
      ['its download may take', time(gitLimits.fetchMs)],
      ['a silent repository is a problem after', time(failureShownAfterMs)],
      ['Skep then asks at least every', time(retryMaxMs)],
    ],
  },
];
