/** Builds a run's task from the current cluster state. */

import { SkepError } from '../../base/core/errors.ts';
import { instanceName, type TaskGuid } from '../../model/ids.ts';
import type { Job, Schedule } from '../../model/schedule.ts';
import { desireTask, type Task, type TaskSpec, taskSpecSchema } from '../../model/task.ts';
import { lrpOf } from '../../store/core/definitions.ts';
import type { ClusterState } from '../../store/core/state.ts';
import { requireSidecar } from '../../wording/workloads/sidecar-text.ts';
import type { ApiContext } from '../context.ts';
import { admitTaskMounts } from '../mounts/admit.ts';
import { pinSecrets } from '../secrets/pin.ts';
import { specLike } from '../workloads/task-like.ts';
import { admitTask } from '../workloads/tasks.ts';
import { instanceFor, noInstanceText, serviceFault } from './obstacles.ts';

/** Throws if the job cannot run. */
export async function taskOfRun(
  context: ApiContext,
  { name, job, timeLimitMs }: Pick<Schedule, 'name' | 'job' | 'timeLimitMs'>,
  guid: TaskGuid,
  signal: AbortSignal,
): Promise<Task> {
  const { state } = context.replica;
  const fault = serviceFault(state, job);
  if (fault !== undefined) throw new SkepError('InvalidStateTransition', fault, { hint: 'see: skep ps' });
  const now = context.clock.now();
  const own = { schedule: name, ...(timeLimitMs && { timeLimitMs }) };
  if (job.kind === 'in') return { ...taskInside(state, job, guid, now), ...own };
  const spec: TaskSpec =
    job.kind === 'like' ? specLike(state, { ...job, guid }, now).spec : { ...job.task, guid };
  const admitted = await admitTask(context, spec, signal);
  return { ...desireTask(admitTaskMounts(state, pinSecrets(state, admitted)), context.clock.now()), ...own };
}

/** The task is preassigned to the instance's cell and reserves no resources. */
function taskInside(
  state: ClusterState,
  job: Extract<Job, { kind: 'in' }>,
  guid: TaskGuid,
  now: number,
): Task {
  const actual = instanceFor(state, job.service);
  const lrp = actual && lrpOf(state, actual);
  if (actual?.instanceGuid === undefined || lrp === undefined)
    throw new SkepError('Unavailable', noInstanceText(job.service));
  const { cellId, index, instanceGuid } = actual;
  if (job.sidecar !== undefined) requireSidecar(instanceName(job.service, index), lrp, job.sidecar);
  const action = { kind: 'run', args: job.args, user: job.user };
  const spec = taskSpecSchema.parse({
    guid,
    domain: lrp.domain,
    image: (lrp.sidecars?.find(({ name }) => name === job.sidecar) ?? lrp).image,
    action,
    memoryMb: 0,
    diskMb: 0,
  });
  return {
    ...desireTask(spec, now),
    cellId,
    inside: {
      instance: instanceName(job.service, index),
      instanceGuid,
      ...(job.sidecar && { sidecar: job.sidecar }),
    },
  };
}
