/** The problems of schedules. */

import { type FoundProblem, problem, withFewLines } from '../../api/status/problem.ts';
import { advice, lookAt } from '../../base/core/advice.ts';
import type { Millis } from '../../model/ids.ts';
import { isBad, lastBadRun, type Schedule, serviceOf } from '../../model/schedule.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { runText } from '../../wording/schedules/schedule-text.ts';
import { isAheadOfClock, serviceFault } from './obstacles.ts';
import { taskOf } from './runs.ts';
import { unclearBackupTimes, unclearTimesOf } from './unclear-times.ts';
import { clockText } from './view.ts';

export function scheduleProblems(state: ClusterState, now: Millis): FoundProblem[] {
  const found = [...state.schedules.values()].flatMap(({ value }) =>
    [failureOf(state, value) ?? [], blockOf(state, value, now) ?? []].flat(),
  );
  return [
    ...withFewLines(found, 3, (count) => `${count} more schedule problems: skep schedule ls`),
    ...[...state.schedules.values()].flatMap(({ value }) => timesOf(state, value) ?? []),
    ...[...state.volumes.all.values()].flatMap(({ value }) => unclearBackupTimes(value)),
  ];
}

/** If the service is gone, falls back to the domain of the runs' tasks. */
function applicationOf(state: ClusterState, schedule: Schedule): string | undefined {
  const { application, job, runs } = schedule;
  return (
    application ??
    (job.kind === 'image' ? job.task.domain : state.desired.get(job.service)?.value.domain) ??
    runs.map((run) => taskOf(state, schedule, run)?.domain).find(Boolean)
  );
}

function failureOf(state: ClusterState, schedule: Schedule): FoundProblem | undefined {
  const { name, timeZone, runs } = schedule;
  const run = lastBadRun(schedule);
  if (run === undefined) return undefined;
  const task = taskOf(state, schedule, run);
  const log = task?.attempt === undefined ? undefined : task.guid;
  const good = runs.findIndex(({ result }) => result === 'succeeded');
  const first = runs.slice(0, good < 0 ? undefined : good).findLast(isBad) ?? run;
  return problem('schedule.failed', {
    subject: name,
    since: first.endedAt ?? first.at,
    short: `job ${name} ${run.result === 'missed' ? 'was missed' : 'failed'}`,
    text: `schedule ${name}: ${runText(timeZone, run)}`,
    ...(log === undefined ? lookAt('schedule', 'show', name) : lookAt('task', 'logs', log)),
    concerns: { application: applicationOf(state, schedule), task: log },
  });
}

/** Warns in advance that the next run will fail or not start. */
function blockOf(state: ClusterState, schedule: Schedule, now: Millis): FoundProblem | undefined {
  const { name, job, paused } = schedule;
  if (paused !== undefined) return undefined;
  const fault = serviceFault(state, job);
  const sentence = fault
    ? {
        text: `schedule ${name} cannot run: ${fault}`,
        ...advice(
          { text: `start ${serviceOf(job)}` },
          {
            text: 'pause the schedule',
            command: ['schedule', 'pause', name],
            loses: 'any runs due while it is paused',
          },
        ),
      }
    : isAheadOfClock(schedule, now) && {
        text: `schedule ${name}: ${clockText(schedule)}`,
        ...advice({ text: 'if the clock is now correct', command: ['schedule', 'resume', name] }),
      };
  if (!sentence) return undefined;
  const concerns = { application: applicationOf(state, schedule) };
  return problem('schedule.blocked', {
    subject: name,
    short: `job ${name} cannot run`,
    ...sentence,
    concerns,
  });
}

function timesOf(state: ClusterState, schedule: Schedule): FoundProblem | undefined {
  const choice = unclearTimesOf(schedule);
  if (choice === undefined) return undefined;
  return problem('schedule.times', {
    subject: schedule.name,
    short: `job ${schedule.name} has an ambiguous schedule`,
    text: `schedule ${schedule.name}: ${choice.text}`,
    hint: choice.hint,
    ways: choice.ways,
    concerns: { application: applicationOf(state, schedule) },
  });
}
