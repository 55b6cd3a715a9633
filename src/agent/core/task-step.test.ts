/** Tests the next step for each state of a task attempt. A task runs at most once. */
import { expect, test } from 'vitest';
import type { Task } from '../../model/task.ts';
import type { Container } from './container.ts';
import { dueTaskReport, nextTaskStep, type TaskView } from './task-step.ts';

const now = 1_000_000;
const task = { guid: 'job', state: 'RUNNING' } as Task;

function container(state: Container['state'], finishedAt?: number): Container {
  return {
    id: 'c1',
    identity: { clusterId: 'k', cellId: 'a', kind: 'task', guid: 'job', index: 0, instanceGuid: 't1' },
    state,
    exitCode: 0,
    oomKilled: false,
    startedAt: 0,
    finishedAt,
    pid: 1,
    ipAddress: '',
    ports: [],
  };
}

function view(change: Partial<TaskView>): TaskView {
  return {
    guid: 'job',
    attempt: 't1',
    own: true,
    assigned: task,
    granted: false,
    refused: false,
    container: undefined,
    looked: true,
    launched: false,
    started: false,
    outcome: undefined,
    rejection: undefined,
    recorded: false,
    foreign: false,
    isKept: false,
    ...change,
  };
}

const gone = { assigned: undefined };

test.each<[string, Partial<TaskView>, object]>([
  ['waits until an attempt is granted', {}, { kind: 'none' }],
  ['launches a granted attempt', { granted: true }, { kind: 'launch' }],
  [
    'never launches an attempt twice',
    { granted: true, launched: true, started: true },
    { kind: 'fail', reason: 'task container does not exist' },
  ],
  [
    'lets a task that never started be retried elsewhere',
    { granted: true, launched: true },
    { kind: 'reject' },
  ],
  ["looks for the container of a previous agent's task", { own: false, looked: false }, { kind: 'discover' }],
  [
    "fails a previous agent's task that has no container",
    { own: false },
    { kind: 'fail', reason: 'task container does not exist' },
  ],
  [
    'does not start a container created by a previous agent',
    { own: false, container: container('created') },
    { kind: 'fail', reason: 'agent restarted before the task started' },
  ],
  ['monitors a running task', { own: false, container: container('running') }, { kind: 'none' }],
  ['finishes a task that has exited', { own: false, container: container('exited') }, { kind: 'finish' }],
  [
    'waits for the outcome to be recorded',
    { outcome: { failed: false }, container: container('exited') },
    { kind: 'none' },
  ],
  [
    "keeps a finished task's logs for a while",
    { ...gone, recorded: true, container: container('exited', now - 1_000) },
    { kind: 'none', waitMs: 119_000 },
  ],
  [
    'removes a finished task after log retention ends',
    { ...gone, recorded: true, container: container('exited', now - 120_000) },
    { kind: 'remove' },
  ],
  [
    'asks the server about an unclaimed exited task',
    { ...gone, container: container('exited', 0) },
    { kind: 'confirm' },
  ],
  [
    'asks the server about an unclaimed running task',
    { ...gone, container: container('running') },
    { kind: 'confirm' },
  ],
  [
    'stops a task that a quorum confirms is unassigned',
    { ...gone, foreign: true, container: container('running') },
    { kind: 'stop' },
  ],
  [
    "removes a rejected task's container",
    { recorded: true, rejection: 'x', container: container('created') },
    { kind: 'remove' },
  ],
  ['creates no container for a refused attempt', { refused: true }, { kind: 'none' }],
  ['forgets a task with no record and no container', gone, { kind: 'forget' }],
])('%s', (_, change, step) => {
  expect(nextTaskStep(view(change), now)).toMatchObject(step);
});

test.each<[string, Partial<TaskView>, string | undefined]>([
  ['a new attempt', {}, 'startTask'],
  ['a granted attempt', { granted: true }, undefined],
  ["a previous agent's attempt", { own: false }, undefined],
  ['a rejection', { granted: true, rejection: 'no space' }, 'rejectTask'],
  ['an outcome', { granted: true, outcome: { failed: false } }, 'completeTask'],
  ['a recorded outcome', { granted: true, outcome: { failed: false }, recorded: true }, undefined],
  ['a refused attempt', { refused: true }, undefined],
  ['a task that no longer exists', gone, undefined],
])('chooses the report for %s', (_, change, method) => {
  expect(dueTaskReport(view(change))?.method).toBe(method);
});
