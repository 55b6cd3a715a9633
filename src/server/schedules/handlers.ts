/** Lists, stores, pauses, runs and removes schedules. loop.ts starts their runs. */

import { authorize } from '../../api/access.ts';
import { lineOf } from '../../api/status/problem.ts';
import { SkepError } from '../../base/core/errors.ts';
import type { TaskGuid } from '../../model/ids.ts';
import { argsOf, isLineInOneWord, type Job, runName, type Schedule } from '../../model/schedule.ts';
import { type ClusterState } from '../../store/core/state.ts';
import { likeSidecar, requireSidecar } from '../../wording/workloads/sidecar-text.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { noSuchLrp, sidecarService } from '../lookup.ts';
import { specLike } from '../workloads/task-like.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { taskOfRun } from './job-task.ts';
import { isAheadOfClock, obstacleOf } from './obstacles.ts';
import {
  changedMeanwhile,
  deleteSchedule,
  latestSchedule,
  maxTries,
  noSuchSchedule,
  refuseUnusable,
  scheduleKey,
  specToStore,
  storeRuns,
  storeSchedule,
} from './records.ts';
import { withRun } from './runs.ts';
import { unclearTimesOf } from './unclear-times.ts';
import { scheduleView } from './view.ts';

/** Running a command inside an instance requires the same permission as `skep exec`. */
export function authorizeJob({ caller }: Call, { kind }: Job): void {
  if (kind === 'in' && caller !== undefined) authorize(caller, 'console');
}

const listSchedules: Handler<'listSchedules'> = async (context, _input, call) => {
  const state = await currentState(context, call.signal);
  const rows = [...state.schedules.values()].map(({ value }) =>
    scheduleView(state, value, context.clock.now()),
  );
  return { revision: state.revision, rows: rows.sort((a, b) => (a.name < b.name ? -1 : 1)) };
};

const getSchedule: Handler<'getSchedule'> = async (context, { params: { name } }, call) => {
  const state = await currentState(context, call.signal);
  const schedule = state.schedules.get(name)?.value;
  if (schedule === undefined) throw noSuchSchedule(state, name);
  return scheduleView(state, schedule, context.clock.now());
};

/** Resolves the job's service, which may be a Compose service running as a sidecar. Throws if it is unknown. */
function withKnownService(state: ClusterState, job: Job): Job {
  if (job.kind === 'image') return job;
  const lrp = state.desired.get(job.service)?.value;
  if (lrp !== undefined) {
    if (job.kind === 'in' && job.sidecar !== undefined) requireSidecar(lrp.guid, lrp, job.sidecar);
    return job;
  }
  const found = sidecarService(state, job.service);
  if (found === undefined) throw noSuchLrp(state, job.service);
  if (job.kind === 'like') throw likeSidecar(job.service, found.service);
  return { ...job, service: found.service, sidecar: job.sidecar ?? found.sidecar };
}

const setSchedule: Handler<'setSchedule'> = async (context, { params: { name }, body }, call) => {
  const { replace, ifChangedAt, ...given } = body;
  authorizeJob(call, given.job);
  const state = await latestState(context, call.signal);
  const job = withKnownService(state, given.job);
  const spec = specToStore({ ...given, job }, state.schedules.get(name)?.value);
  const now = context.clock.now();
  refuseUnusable(state, name, spec, now);
  // Validate the task now rather than let the first run fail.
  if (job.kind !== 'in') await taskOfRun(context, { name, job }, name as TaskGuid, call.signal);
  const lacks = job.kind === 'like' ? specLike(state, { ...job, guid: name as TaskGuid }, now).notes : [];
  const check = (before: Schedule | undefined): void => {
    if (before !== undefined && replace !== true) {
      const hint = `to change the existing schedule, run 'skep schedule set ${name}' or add --replace`;
      throw new SkepError('ResourceExists', `schedule "${name}" already exists`, { field: 'name', hint });
    }
    if (ifChangedAt !== undefined && before?.changedAt !== ifChangedAt) throw changedMeanwhile(name);
  };
  const { revision, result } = await storeSchedule(context, { name, spec, check }, call);
  const { application } = result;
  const unclear = unclearTimesOf(result);
  const notes = [
    application && `the next 'skep up' for ${application} will reset this schedule to match the Compose file`,
    unclear && lineOf(unclear),
    isLineInOneWord(argsOf(job))
      ? "the job's command is a single argument containing spaces, and is not run through a shell. To use a shell: -- sh -c 'COMMAND'"
      : undefined,
  ].filter((note) => note !== undefined);
  return {
    revision,
    schedule: scheduleView(state, result, context.clock.now()),
    notes: [...lacks, ...notes],
  };
};

/** @param change returns undefined when there is nothing to do */
async function changePause(
  context: ApiContext,
  name: string,
  change: (schedule: Schedule, now: number) => Schedule | undefined,
  call: Call,
) {
  const { replica, clock } = context;
  const { revision, result } = await write(context, call, [scheduleKey(name)], ([record]) => {
    const schedule = decodeRecord('schedule', record);
    if (schedule === undefined) throw noSuchSchedule(replica.state, name);
    const next = change(schedule, clock.now());
    if (next === undefined) return { result: schedule };
    const message = next.paused === undefined ? 'resumed' : 'paused';
    const line = putEvent(context, call, { type: 'schedule.changed', subject: name, message });
    return { puts: [put(scheduleKey(name), next), line], result: next };
  });
  return { revision, schedule: scheduleView(replica.state, result, clock.now()) };
}

const pauseSchedule: Handler<'pauseSchedule'> = (context, { params }, call) => {
  const pause = (schedule: Schedule, at: number) =>
    schedule.paused === undefined ? { ...schedule, paused: { at, by: call.actor } } : undefined;
  return changePause(context, params.name, pause, call);
};

/** On an unpaused schedule, confirms that a clock that was ahead is now correct. */
const resumeSchedule: Handler<'resumeSchedule'> = (context, { params }, call) => {
  const resume = (schedule: Schedule, now: number) => {
    authorizeJob(call, schedule.job);
    const { paused, ...rest } = schedule;
    if (paused !== undefined) return { ...rest, doneUntil: Math.max(rest.doneUntil, now) };
    return isAheadOfClock(schedule, now) ? { ...rest, doneUntil: now } : undefined;
  };
  return changePause(context, params.name, resume, call);
};

const runSchedule: Handler<'runSchedule'> = async (context, { params: { name } }, call) => {
  for (let tries = 0; tries < maxTries; tries++) {
    const { value: schedule, revision } = await latestSchedule(context, name, call.signal);
    authorizeJob(call, schedule.job);
    const state = await latestState(context, call.signal);
    const at = context.clock.now();
    const obstacle = obstacleOf(state, schedule, at);
    if (obstacle !== undefined) {
      const hint = `try again later; to see its runs: skep schedule show ${name}`;
      throw new SkepError('InvalidStateTransition', `${name} cannot run now: ${obstacle.reason}`, { hint });
    }
    const guid = runName(name, at, (one) => state.tasks.has(one));
    const task = await taskOfRun(context, schedule, guid, call.signal);
    const run = { at, by: call.actor, task: guid };
    const next = { ...schedule, runs: withRun(schedule.runs, run) };
    const written = await storeRuns(context, { revision, next, news: [run], task }, call);
    if (written.result) return { revision: written.revision, task: guid };
  }
  throw changedMeanwhile(name);
};

const removeSchedule: Handler<'removeSchedule'> = async (context, { params }, call) => {
  const { revision, result } = await deleteSchedule(context, params.name, call);
  return { revision, running: result };
};

export const scheduleHandlers = {
  listSchedules,
  getSchedule,
  setSchedule,
  pauseSchedule,
  resumeSchedule,
  runSchedule,
  removeSchedule,
};
