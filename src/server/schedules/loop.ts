/**
 * The leader loop that starts scheduled runs and records their results. It works from records alone, so a new leader
 * can resume.
 */
import { messageOf, SkepError } from '../../base/core/errors.ts';
import type { Millis } from '../../model/ids.ts';
import { type Run, runName, type Schedule } from '../../model/schedule.ts';
import type { Task } from '../../model/task.ts';
import type { Versioned } from '../../store/core/versioned.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { taskOfRun } from './job-task.ts';
import { obstacleOf } from './obstacles.ts';
import { storeRuns } from './records.ts';
import { settled, shortReason, taskOf, waitsAgain, withRun } from './runs.ts';
import { dueSlots, nextSlots } from './slots.ts';

/** How often a blocked slot is rechecked. */
const waitingMs = 2_000;
/** How long transient errors are retried before the run fails. */
const patienceMs = 30_000;

export const scheduleRunner = leaderLoop({
  name: 'schedules',
  everyMs: 30_000,
  debounceMs: 50,
  maxDelayMs: 500,
  isNeeded: ({ schedules }) => schedules.size > 0,
  wakesOn: ({ schedules, tasks }, state) =>
    schedules || [...tasks].some((guid) => state.tasks.get(guid)?.value.schedule !== undefined),
  begin:
    (context, { call }) =>
    () =>
      advanceAll(context, call),
});

/** A failing schedule does not block the others. */
async function advanceAll(context: ApiContext, call: Call): Promise<Millis> {
  const { replica, clock, log } = context;
  let dueAt = Infinity;
  for (const name of replica.state.schedules.keys()) {
    // The replica may have been reloaded in the meantime.
    const record = replica.state.schedules.get(name);
    if (record === undefined) continue;
    const now = clock.now();
    try {
      const again = record.value.runs.find((run) => waitsAgain(replica.state, record.value, run, now));
      const isReplaced = again !== undefined && (await beginAgain(context, record, again, call));
      if (!isReplaced) await advance(context, record, now, call);
      const [slot = Infinity] = nextSlots(record.value);
      dueAt = Math.min(dueAt, slot > now && again === undefined ? slot : now + waitingMs);
    } catch (error) {
      if (call.signal.aborted || (error instanceof SkepError && error.code === 'Fenced')) throw error;
      log.warn('schedule.step_failed', { schedule: name, reason: messageOf(error) });
      dueAt = Math.min(dueAt, clock.now() + waitingMs);
    }
  }
  return dueAt;
}

async function advance(
  context: ApiContext,
  record: Versioned<Schedule>,
  now: Millis,
  call: Call,
): Promise<void> {
  const { state } = context.replica;
  const { value: schedule, revision } = record;
  const known = schedule.runs.map((run) => settled(state, schedule, run, now));
  const ended = known.filter((run) => !schedule.runs.includes(run));
  const { missed, slot } = dueSlots(state, schedule, now);
  const begun = slot === undefined ? undefined : await begin(context, schedule, slot, call.signal);
  const added = [...missed, ...(begun ? [begun.run] : [])];
  if (ended.length + added.length === 0) return;
  const last = added.at(-1);
  const doneUntil = last?.until ?? last?.at ?? schedule.doneUntil;
  const next = { ...schedule, doneUntil, runs: added.reduce(withRun, known) };
  const news = [...ended.filter(({ result }) => result === 'failed'), ...added];
  await storeRuns(context, { revision, next, news, task: begun?.task }, call);
}

/** Returns false if the run must keep waiting. */
async function beginAgain(
  context: ApiContext,
  { value: schedule, revision }: Versioned<Schedule>,
  old: Run,
  call: Call,
): Promise<boolean> {
  const { state } = context.replica;
  const now = context.clock.now();
  // The instance's record may not show its exit yet.
  const isEarly = Math.abs(now - (taskOf(state, schedule, old)?.firstCompletedAt ?? 0)) < waitingMs;
  if (isEarly || obstacleOf(state, schedule, now) !== undefined) return false;
  const { run, task } = await begin(context, schedule, old.at, call.signal);
  const next = { ...schedule, runs: schedule.runs.map((one) => (one === old ? run : one)) };
  await storeRuns(context, { revision, next, news: [run], task, replaces: old.task }, call);
  return true;
}

/** If the task cannot be created, the run is recorded as failed. */
async function begin(
  context: ApiContext,
  schedule: Schedule,
  at: Millis,
  signal: AbortSignal,
): Promise<{ readonly run: Run; readonly task?: Task }> {
  const guid = runName(schedule.name, at, (one) => context.replica.state.tasks.has(one));
  try {
    return { run: { at, task: guid }, task: await taskOfRun(context, schedule, guid, signal) };
  } catch (error) {
    signal.throwIfAborted();
    const now = context.clock.now();
    if (error instanceof SkepError && error.retryable && now - at < patienceMs) throw error;
    return { run: { at, endedAt: now, result: 'failed', reason: shortReason(messageOf(error)) } };
  }
}
