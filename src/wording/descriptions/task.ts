/** Describes a task: its outcome, its timing and its settings. */

import type { TaskView } from '../../api/workloads/row-shapes.ts';
import { exactSpan } from '../../base/core/words.ts';
import { withSidecarName } from '../../model/sidecar-use.ts';
import { shownUrl } from '../../model/step-tree.ts';
import { settingFacts, settingLists } from './container.ts';
import { type Description, type Fact, fact, section, type TimeFormat } from './description.ts';
import { taskReason, taskState } from './task-status.ts';

export function describeTask(task: TaskView, time: TimeFormat): Description {
  const { failed, failureReason = '', rejectionCount, rejectionReason = 'unknown reason' } = task;
  const why = taskReason(task);
  return [
    ...section(undefined, [
      stateFact(task),
      fact('why', why, failed ? 'bad' : undefined),
      // `why` is a summary, so it may leave these out.
      fact('step', why === task.step ? undefined : task.step),
      fact('failure', why.includes(failureReason) ? undefined : failureReason, 'bad'),
      fact('exit status', task.exitCode?.toString()),
      ...resultFacts(task),
      fact('schedule', task.schedule),
      fact('host', task.cellId),
      fact('inside', task.inside && withSidecarName(task.inside.instance, task.inside.sidecar)),
      rejectionCount === 0
        ? undefined
        : fact('rejections', `${rejectionCount}, last error: ${rejectionReason}`, 'warn'),
      ...timingFacts(task, time),
      ...settingFacts(task),
      fact('result file', task.resultFile),
      fact('callback', task.completionCallbackUrl && shownUrl(task.completionCallbackUrl)),
      fact('application', task.domain),
    ]),
    ...settingLists(task),
  ];
}

function stateFact(task: TaskView): Fact {
  const state = taskState(task);
  const text = state === 'completed' ? 'completed successfully' : state;
  return {
    label: 'state',
    text: task.state === 'RESOLVING' ? `${text}, resolving` : text,
    tone: task.failed ? 'bad' : state === 'completed' ? 'ok' : 'strong',
  };
}

/** One fact for each line of the result. */
function resultFacts({ result }: TaskView): Fact[] {
  const lines = result ? result.trimEnd().split(/\r?\n/) : [];
  return lines.map((line, at) => ({ label: at === 0 ? 'result' : '', text: line.replaceAll('\t', '    ') }));
}

function timingFacts(task: TaskView, time: TimeFormat): (Fact | undefined)[] {
  const { createdAt, startedAt, firstCompletedAt: endedAt, timeLimitMs } = task;
  return [
    fact('submitted', time.ago(createdAt)),
    startedAt === undefined ? undefined : fact('started', time.ago(startedAt)),
    endedAt === undefined ? undefined : fact('finished', time.ago(endedAt)),
    startedAt === undefined ? undefined : runTimeFact(startedAt, endedAt, time),
    timeLimitMs === undefined ? undefined : fact('time limit', exactSpan(timeLimitMs)),
  ];
}

function runTimeFact(startedAt: number, endedAt: number | undefined, time: TimeFormat): Fact {
  if (endedAt === undefined) return { label: 'running for', text: time.duration(time.now - startedAt) };
  const seconds = Math.max(0, Math.floor((endedAt - startedAt) / 1_000));
  return { label: 'ran for', text: exactSpan(seconds * 1_000) };
}
