/** Reconstructs past events from records, which outlast the event log. */
import type { StoryKind } from '../../../api/timeline/story-command.ts';
import type { ClusterEvent, EventType } from '../../../model/event.ts';
import { taskSucceeded } from '../../../model/event-facts.ts';
import { type CellId, instanceName, type ProcessGuid, type TaskGuid } from '../../../model/ids.ts';
import type { Run } from '../../../model/schedule.ts';
import type { Task } from '../../../model/task.ts';
import type { ClusterState } from '../../../store/core/state.ts';

type Draft = Omit<ClusterEvent, 'v' | 'at' | 'type'>;

const happened = (type: EventType, at: number | undefined, draft: Draft): ClusterEvent[] =>
  at === undefined ? [] : [{ v: 1, type, at, ...draft }];

export function recordedEvents(state: ClusterState, kind: StoryKind, name: string): ClusterEvent[] {
  switch (kind) {
    case 'lrp':
      return ofInstances(state, name as ProcessGuid);
    case 'task':
      return ofTask(state.tasks.get(name as TaskGuid)?.value);
    case 'schedule':
      return (state.schedules.get(name)?.value.runs ?? []).flatMap((run) => ofRun(name, run));
    case 'cell': {
      const draft = { subject: name, cellId: name, message: 'according to the host record' };
      const present = state.cells.get(name as CellId)?.value;
      return present === undefined
        ? happened('cell.lost', state.roster?.value.cells[name as CellId]?.lostAt, draft)
        : happened('cell.joined', present.registeredAt, draft);
    }
  }
}

function ofInstances({ actual }: ClusterState, guid: ProcessGuid): ClusterEvent[] {
  return [...(actual.get(guid)?.values() ?? [])].flatMap(({ ordinary }) => {
    if (ordinary === undefined) return [];
    const { index, state, since, cellId, crashReason = 'it exited', crashCause, crashes } = ordinary.value;
    const subject = instanceName(guid, index);
    if (state === 'RUNNING')
      return happened('instance.running', since, { subject, cellId, message: 'running' });
    const { said: _, ...cause } = crashCause ?? { code: 'exited' };
    const crash = {
      subject,
      cellId: crashes?.at(-1)?.cellId,
      message: crashReason,
      ...(crashCause && { cause }),
    };
    return state === 'CRASHED' ? happened('instance.crashed', since, crash) : [];
  });
}

function ofTask(task: Task | undefined): ClusterEvent[] {
  if (task === undefined) return [];
  const { guid: subject, cellId, failed, failureReason = 'no reason given' } = task;
  return [
    ...happened('task.desired', task.createdAt, { subject, message: `submitted with image ${task.image}` }),
    ...happened('task.started', task.startedAt, { subject, cellId, message: `started on ${cellId}` }),
    ...happened('task.completed', task.firstCompletedAt, {
      subject,
      cellId,
      message: failed ? `failed: ${failureReason}` : taskSucceeded,
    }),
  ];
}

function ofRun(
  name: string,
  { at, task: subject, cellId, startedAt, endedAt, result, reason }: Run,
): ClusterEvent[] {
  const message = result === 'succeeded' ? taskSucceeded : `${result}: ${reason ?? 'no reason given'}`;
  if (subject === undefined) return happened('schedule.failed', endedAt ?? at, { subject: name, message });
  return [
    ...happened('task.started', startedAt, { subject, cellId, message: `started on ${cellId}` }),
    ...happened('task.completed', endedAt, { subject, cellId, message }),
  ];
}
