/**
 * Sends the callbacks of finished tasks through cells. `RESOLVING` is stored before each round and the result after it,
 * so a leader crash in between causes a duplicate callback.
 */
import { reachSchema } from '../../api/cells/callback-shapes.ts';
import { pause } from '../../base/clock.ts';
import { messageOf } from '../../base/core/errors.ts';
import type { CellId, TaskGuid } from '../../model/ids.ts';
import { fillReferences } from '../../model/references.ts';
import { usesOf } from '../../model/secret-use.ts';
import type { Task } from '../../model/task.ts';
import { afterRound, awaitsCallback, callbackDueAt, type RoundEnd } from '../../model/task-callback.ts';
import { clipReason } from '../../model/workload.ts';
import { taskKey } from '../../store/core/keys.ts';
import { askCell } from '../ask-cell.ts';
import type { ApiContext, Call } from '../context.ts';
import { leaderLoop } from '../leader-loop.ts';
import { readValue } from '../secrets/values.ts';
import { type Decision, decodeRecord, put, putEvent, write } from '../write.ts';
import { sendersOf } from './senders.ts';

/** Each round runs a container on a cell. */
const roundsAtOnce = 16;
/** Covers all attempts, plus starting the container on a busy host. */
const cellDeadlineMs = 90_000;
const cellsPerRound = 3;
const storeRetryMs = 5_000;

export const callbackSender = leaderLoop({
  name: 'callbacks',
  everyMs: 30_000,
  debounceMs: 20,
  maxDelayMs: 200,
  isNeeded: ({ counts }) => counts.tasksCalling.size > 0,
  wakesOn: ({ tasks }) => tasks.size > 0,
  begin(context, { call, wake }) {
    const { replica, clock, log } = context;
    const running = new Set<TaskGuid>();
    const run = async (task: Task): Promise<void> => {
      running.add(task.guid);
      await round(context, task, call).catch(async (error: unknown) => {
        if (!call.signal.aborted)
          log.warn('callback.not_stored', { task: task.guid, reason: messageOf(error) });
        await pause(clock, storeRetryMs, call.signal);
      });
      running.delete(task.guid);
      wake();
    };
    return async () => {
      const { counts, tasks } = replica.state;
      const waiting = [...counts.tasksCalling]
        .flatMap((guid) => (running.has(guid) ? [] : (tasks.get(guid)?.value ?? [])))
        .sort((a, b) => callbackDueAt(a) - callbackDueAt(b));
      for (const task of waiting.slice(0, roundsAtOnce - running.size)) {
        if (callbackDueAt(task) > clock.now()) return callbackDueAt(task);
        void run(task);
      }
      return undefined;
    };
  },
});

async function round(context: ApiContext, task: Task, term: Call): Promise<void> {
  const { replica, dispatcher, clock } = context;
  const call = { ...term, requestId: replica.state.requests.of('task', task.guid, clock.now()) };
  const key = taskKey(task.guid);
  /** Returns false if the task was removed. A new task may have taken its name. */
  const change = async (decide: (now: Task) => Omit<Decision<true>, 'result'>): Promise<boolean> => {
    const { result } = await write<boolean>(context, call, [key], ([record]) => {
      const now = decodeRecord('task', record);
      return now?.createdAt === task.createdAt && awaitsCallback(now)
        ? { ...decide(now), result: true }
        : { result: false };
    });
    return result;
  };
  const cells = sendersOf(replica.state, task).filter((cellId) => dispatcher.isConnected(cellId));
  const resolving = (now: Task) => ({
    puts: [put(key, { ...now, state: 'RESOLVING', updatedAt: clock.now() })],
  });
  if (cells.length > 0 && !(await change(resolving))) return;
  const { end, cellId } = await send(context, task, cells.slice(0, cellsPerRound), call.signal);
  const { next, text } = afterRound(task, end, clock.now());
  const about = { subject: task.guid, ...(cellId && { cellId }) };
  await change((now) => {
    if (next === 'delivered') {
      const message = `its callback was sent, and ${text}`;
      return { deletes: [key], puts: [putEvent(context, call, { type: 'task.deleted', ...about, message })] };
    }
    const at = clock.now();
    const failed: Task = { ...now, state: 'COMPLETED', updatedAt: at, callbackError: clipReason(text) };
    if (next === 'again') return { puts: [put(key, failed)] };
    const message = `gave up delivering its callback: ${failed.callbackError}`;
    const event = putEvent(context, call, { type: 'task.callback', ...about, message });
    return { puts: [put(key, { ...failed, callbackGaveUpAt: at }), event] };
  });
}

async function send(
  context: ApiContext,
  task: Task,
  cells: readonly CellId[],
  signal: AbortSignal,
): Promise<{ readonly end: RoundEnd; readonly cellId?: CellId }> {
  let reason = 'no eligible host is available to send the callback';
  for (const cellId of cells) {
    try {
      const question = {
        task: reachSchema.parse(task),
        url: await urlOf(context, task, signal),
        body: bodyOf(task),
      };
      return { end: await askCell(context, cellId, 'callback', question, signal, cellDeadlineMs), cellId };
    } catch (error) {
      signal.throwIfAborted();
      reason = `host ${cellId} could not send the callback: ${messageOf(error)}`;
    }
  }
  return { end: { kind: 'unsent', reason } };
}

/** The cell only receives the secrets that the URL references. */
async function urlOf(context: ApiContext, task: Task, signal: AbortSignal): Promise<string> {
  const url = task.completionCallbackUrl ?? '';
  const values = new Map<string, string>();
  for (const use of usesOf(task)) {
    if (use.ref === undefined || use.version === undefined || !url.includes(`\${${use.ref}}`)) continue;
    values.set(use.ref, (await readValue(context, use, use.version, signal)).toString());
  }
  return fillReferences(url, values);
}

/** Uses Diego's field names and nanosecond timestamps, so that Diego receivers work. */
const bodyOf = (task: Task): string =>
  JSON.stringify({
    task_guid: task.guid,
    failed: task.failed,
    failure_reason: task.failureReason ?? '',
    result: task.result ?? '',
    annotation: task.annotation,
    created_at: task.createdAt * 1e6,
    exit_code: task.exitCode,
  });
