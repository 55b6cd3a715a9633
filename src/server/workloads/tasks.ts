/** Creates, lists, cancels and deletes tasks. */

import { authorize } from '../../api/access.ts';
import { messageOf, SkepError } from '../../base/core/errors.ts';
import { randomName } from '../../base/core/rng.ts';
import { defaults } from '../../model/defaults.ts';
import type { TaskGuid } from '../../model/ids.ts';
import { imageToRun } from '../../model/image-name.ts';
import {
  cancelReason,
  failTask,
  desireTask as freshTask,
  givesUpName,
  hasFailedLately,
  resolveTask,
  secondName,
  type Task,
  type TaskSpec,
} from '../../model/task.ts';
import { taskKey } from '../../store/core/keys.ts';
import { admitCallback } from '../callbacks/admit.ts';
import { type ApiContext, type Call, currentState, type Handler } from '../context.ts';
import { taskWithPull } from '../images/pulls.ts';
import { pushedId } from '../images/pushed.ts';
import { noSuchTask } from '../lookup.ts';
import { admitTaskMounts, storageUniques } from '../mounts/admit.ts';
import { admitNewVolumes } from '../mounts/known.ts';
import { inOrder, pageOf } from '../paging.ts';
import { pinSecrets, refuseSignals } from '../secrets/pin.ts';
import { decodeRecord, latestState, put, putEvent, write } from '../write.ts';
import { specLike } from './task-like.ts';

const listTasks: Handler<'listTasks'> = async (context, { query }, call) => {
  const state = await currentState(context, call.signal);
  const matches = (task: Task): boolean =>
    (query.domain === undefined || task.domain === query.domain) &&
    (query.cell === undefined || task.cellId === query.cell);
  const page = pageOf(inOrder(state.tasks, state.order.tasks, query.after), query.limit, ({ value }) =>
    matches(value) ? taskWithPull(state, value) : undefined,
  );
  return { ...page, revision: state.revision };
};

const getTask: Handler<'getTask'> = async (context, { params }, call) => {
  const state = await currentState(context, call.signal);
  const task = state.tasks.get(params.guid)?.value;
  if (task === undefined) throw noSuchTask(state, params.guid);
  return task;
};

function refuseInputToSteps({ interactive, main }: TaskSpec): void {
  if (interactive !== true || main === undefined) return;
  throw new SkepError(
    'InvalidRequest',
    'an interactive task cannot have main steps or uploads, because steps cannot read standard input',
    {
      field: 'main',
      hint: 'run the task without -i, or specify only a command',
    },
  );
}

/** Validates a task and returns it with its image pinned, if the image was pushed. */
export async function admitTask(context: ApiContext, body: TaskSpec, signal: AbortSignal): Promise<TaskSpec> {
  refuseInputToSteps(body);
  admitCallback(context.replica.state, body);
  refuseSignals(body);
  refuseLostResult(body);
  await admitNewVolumes(context, body, undefined, signal);
  const image = imageToRun({
    ...body,
    imageDigest: await pushedId(context, body.image, signal, body.domain),
  });
  return { ...body, image };
}

/**
 * Throws `ResourceExists` if a task in any domain has this name. A task that failed a few minutes ago is renamed
 * instead, which keeps its log.
 */
async function createTask(context: ApiContext, body: TaskSpec, call: Call, like?: string) {
  if (body.interactive === true && call.caller !== undefined) authorize(call.caller, 'console');
  const admitted = await admitTask(context, body, call.signal);
  const key = taskKey(body.guid);
  const now = context.clock.now();
  const { tasks } = context.replica.state;
  const known = tasks.get(body.guid)?.value;
  const aside = known && givesUpName(known, now) ? secondName(known, (guid) => tasks.has(guid)) : undefined;
  const keys = aside === undefined ? [key] : [key, taskKey(aside)];
  const uniques = storageUniques(context.replica.state, body);
  const { revision, result } = await write(context, call, [...keys, ...uniques], (records) => {
    const [record, taken] = records.slice(0, keys.length);
    const failed = aside === undefined ? undefined : decodeRecord('task', record);
    const isFree = record === undefined || (failed !== undefined && givesUpName(failed, now));
    if (!isFree || taken !== undefined) throw taskExists(body.guid);
    const { state } = context.replica;
    const task = freshTask(admitTaskMounts(state, pinSecrets(state, admitted)), now);
    const moved = failed && aside && put(taskKey(aside), { ...failed, guid: aside });
    const event = putEvent(context, call, {
      type: 'task.desired',
      subject: body.guid,
      message: `submitted with image ${body.image}${like ? `, based on ${like}` : ''}${moved ? `; the earlier failed task was renamed to ${aside}` : ''}`,
    });
    return { puts: [put(key, task), event, ...(moved ? [moved] : [])], result: task };
  });
  return { revision, task: result };
}

const desireTask: Handler<'desireTask'> = (context, { body }, call) => createTask(context, body, call);

const desireTaskLike: Handler<'desireTaskLike'> = async (context, { params, body }, call) => {
  const service = params.guid;
  const guid = body.guid ?? (`${service.slice(0, 100)}-run-${randomName(context.rng, 6)}` as TaskGuid);
  const state = await latestState(context, call.signal);
  const { spec, notes } = specLike(state, { ...body, guid, service }, context.clock.now());
  return { ...(await createTask(context, spec, call, service)), notes };
};

const taskExists = (guid: string): SkepError =>
  new SkepError('ResourceExists', `task "${guid}" already exists`, {
    field: 'guid',
    hint: `choose another name; a task's name can be reused ${defaults.taskKeptMs / 60_000} minutes after it finishes`,
  });

/**
 * Records that a failed task's log was read, which removes the task from the terminal UI's status line. Best effort: if
 * the write fails, the task stays listed.
 */
export async function noteSeen(context: ApiContext, guid: string, call: Call): Promise<void> {
  const isNew = (task: Task | undefined): task is Task =>
    task !== undefined && task.seenAt === undefined && hasFailedLately(task, context.clock.now());
  if (!isNew(context.replica.state.tasks.get(guid as TaskGuid)?.value)) return;
  const key = taskKey(guid as TaskGuid);
  try {
    await write(context, call, [key], ([record]) => {
      const task = decodeRecord('task', record);
      return {
        puts: isNew(task) ? [put(key, { ...task, seenAt: context.clock.now() })] : [],
        result: undefined,
      };
    });
  } catch (error) {
    context.log.debug('api.task_unseen', { task: guid, reason: messageOf(error) });
  }
}

/** Marks a PENDING or RUNNING task as failed. Its cell then stops the container. */
const cancelTask: Handler<'cancelTask'> = async (context, { params }, call) => {
  const key = taskKey(params.guid);
  const { revision } = await write(context, call, [key], ([record]) => {
    const task = decodeRecord('task', record);
    if (task === undefined) throw noSuchTask(context.replica.state, params.guid);
    const move = failTask(task, cancelReason, context.clock.now(), { code: 'asked', by: call.actor });
    if (!move.ok) {
      throw new SkepError(move.refusal, `task "${params.guid}" is ${task.state}: ${move.message}`, {
        hint: 'the task has already finished, so there is nothing to cancel',
      });
    }
    const event = putEvent(context, call, {
      type: 'task.cancelled',
      subject: params.guid,
      message: `${cancelReason} while ${task.state}`,
      ...(task.cellId === undefined ? {} : { cellId: task.cellId }),
    });
    return { puts: [put(key, move.next), event], result: undefined };
  });
  return { revision };
};

/** Only a task that has ended can be deleted. */
const deleteTask: Handler<'deleteTask'> = async (context, { params }, call) => {
  const key = taskKey(params.guid);
  const { revision } = await write(context, call, [key], ([record]) => {
    const task = decodeRecord('task', record);
    if (task === undefined) throw noSuchTask(context.replica.state, params.guid);
    const move = resolveTask(task, context.clock.now());
    if (!move.ok && task.state !== 'RESOLVING') {
      throw new SkepError(move.refusal, `task "${params.guid}" is ${task.state}: ${move.message}`, {
        hint: `wait for the task with 'skep task wait ${params.guid}', or cancel it with 'skep task cancel ${params.guid}'`,
      });
    }
    const event = putEvent(context, call, {
      type: 'task.deleted',
      subject: params.guid,
      message: 'deleted on request',
    });
    return { deletes: [key], puts: [event], result: undefined };
  });
  return { revision };
};

/** The cell reads the result after the task has ended. By then a tmpfs is gone. */
function refuseLostResult({ resultFile, tmpfs }: TaskSpec): void {
  const mount = tmpfs?.find(({ path }) => resultFile?.startsWith(`${path}/`));
  if (mount === undefined) return;
  const message = `the result file ${resultFile} would be lost, because tmpfs ${mount.path} is discarded when the task exits`;
  throw new SkepError('InvalidRequest', message, {
    field: 'resultFile',
    hint: 'write the result file to a directory outside the tmpfs',
  });
}

export const taskHandlers = { listTasks, getTask, desireTask, desireTaskLike, cancelTask, deleteTask };
