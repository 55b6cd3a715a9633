/** Tests the rows of Diego's reconciliation table that apply to a Skep cell. */
import { expect, test } from 'vitest';
import { instanceContainer, instanceView } from '../../../test/kit/cells/instance-view.ts';
import type { AssignedLrp } from '../../api/cells/cell-protocol.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import type { Container } from './container.ts';
import { startHealth } from './health.ts';
import { dueInstanceReport, type InstanceView, nextInstanceStep } from './instance-step.ts';

const now = 1_000_000;
const healthy = startHealth({ checks: [], readinessChecks: [], startTimeoutMs: 0 }, { startedAt: 0 }, 0);

const container = (state: Container['state'], exitCode?: number): Container =>
  instanceContainer(state, { exitCode });

function assigned(state: ActualLrp['state'], change: Partial<ActualLrp> = {}): AssignedLrp {
  const actual = {
    guid: 'web',
    index: 0,
    instanceGuid: 'i1',
    state,
    crashCount: 0,
    routable: true,
    ...change,
  };
  return { actual, desired: { stopGraceMs: 4_000 } } as AssignedLrp;
}

const claimed = assigned('CLAIMED');
const recorded = assigned('RUNNING');
const retired = assigned('RUNNING', { retire: { reason: 'scaled down', since: 0 } });
const crash = { reason: 'why', at: now - 1_000, count: 1 };

test.each<[string, Partial<InstanceView>, object]>([
  ['launches a newly claimed instance', { assigned: claimed }, { kind: 'launch' }],
  [
    'first looks for the container of an instance recorded as running',
    { assigned: recorded, looked: false },
    { kind: 'discover' },
  ],
  [
    'treats a running instance without a container as vanished',
    { assigned: recorded },
    { reason: 'container vanished' },
  ],
  [
    'treats a missing container that this agent created as vanished',
    { assigned: claimed, hadContainer: true },
    { kind: 'crash' },
  ],
  ['starts a created container', { assigned: claimed, container: container('created') }, { kind: 'start' }],
  ['monitors a running container', { assigned: claimed, container: container('running') }, { kind: 'watch' }],
  [
    'leaves a monitored container alone',
    { assigned: recorded, container: container('running'), health: healthy },
    { kind: 'none' },
  ],
  [
    'treats an exit as a crash',
    { assigned: recorded, container: container('exited', 3) },
    { reason: 'Exited with status 3' },
  ],
  [
    'stops an unhealthy container',
    { assigned: recorded, container: container('running'), health: { ...healthy, verdict: 'sick' } },
    { kind: 'stop', graceMs: 4_000, because: 'sick' },
  ],
  [
    'uses the failed health check as the crash reason',
    { assigned: recorded, container: container('exited', 137), health: { ...healthy, verdict: 'sick' } },
    { kind: 'crash', reason: 'sick' },
  ],
  [
    'waits for the server to acknowledge a crash',
    { assigned: recorded, container: container('exited'), crash },
    { kind: 'none', waitMs: 4_000 },
  ],
  [
    'removes the old container for a local restart if no server responds',
    { assigned: recorded, container: container('exited'), crash: { ...crash, at: now - 5_000 } },
    { kind: 'remove', keep: false },
  ],
  [
    'creates a new container for a local restart',
    { assigned: recorded, crash: { ...crash, at: now - 5_000 } },
    { kind: 'launch' },
  ],
  [
    'waits 30 s after the third crash',
    { assigned: recorded, crash: { ...crash, at: now, count: 3 } },
    { waitMs: 30_000 },
  ],
  [
    'waits for the servers after 200 crashes',
    { assigned: recorded, crash: { ...crash, count: 200 } },
    { kind: 'none' },
  ],
  [
    'keeps a crashed container for its logs',
    { assigned: recorded, ended: true, crash, container: container('exited') },
    { kind: 'remove', keep: true },
  ],
  [
    'stops a retired instance',
    { assigned: retired, container: container('running') },
    { kind: 'stop', graceMs: 4_000, because: 'scaled down' },
  ],
  [
    'removes a retired instance that has exited',
    { assigned: retired, container: container('exited') },
    { kind: 'remove', keep: false },
  ],
  ['does nothing for a retired instance without a container', { assigned: retired }, { kind: 'none' }],
  [
    'stops an instance that the server rejected',
    { assigned: claimed, refused: 'no', container: container('running') },
    { kind: 'stop', because: 'no' },
  ],
  [
    'asks the server about an unclaimed running container',
    { container: container('running') },
    { kind: 'confirm' },
  ],
  [
    'asks the server about an unclaimed created container',
    { container: container('created') },
    { kind: 'confirm' },
  ],
  [
    'keeps an unclaimed exited container for its logs',
    { container: container('exited') },
    { kind: 'remove', keep: true },
  ],
  [
    'stops a container that a quorum confirms is unassigned',
    { container: container('running'), foreign: true },
    { kind: 'stop' },
  ],
  [
    'keeps an unassigned container that has since been claimed again',
    { assigned: recorded, container: container('running'), health: healthy, foreign: true },
    { kind: 'none' },
  ],
  ['forgets an instance with no claim and no container', {}, { kind: 'forget' }],
])('[diego 227] %s', (_, change, step) => {
  expect(nextInstanceStep(instanceView(change), now)).toMatchObject(step);
});

const running = { container: container('running'), health: healthy };

test.each<[string, Partial<InstanceView>, string | undefined]>([
  ['a healthy instance that is CLAIMED', { assigned: claimed, ...running }, 'started'],
  [
    'an instance already recorded as running',
    {
      assigned: assigned('RUNNING', {
        containerId: 'c1',
        netInfo: { address: 'h', instanceAddress: '172.17.0.2', ports: [] },
      }),
      ...running,
    },
    undefined,
  ],
  [
    'an instance whose routes changed',
    { assigned: assigned('RUNNING', { containerId: 'c1', routable: false }), ...running },
    'started',
  ],
  [
    'a starting instance',
    { assigned: claimed, container: container('running'), health: { ...healthy, phase: 'starting' } },
    undefined,
  ],
  ['a crash', { assigned: recorded, crash }, 'crashed'],
  ['a recorded crash', { assigned: recorded, crash, ended: true }, undefined],
  ['a retired instance that is still running', { assigned: retired, ...running }, undefined],
  ['a retired instance whose container is gone', { assigned: retired }, 'stopped'],
  [
    'a retired instance whose container has not been looked up',
    { assigned: retired, looked: false },
    undefined,
  ],
  ['a rejected instance', { assigned: claimed, ...running, refused: 'no' }, undefined],
  ['an unclaimed instance', { ...running }, undefined],
])('chooses the report for %s', (_, change, method) => {
  expect(dueInstanceReport(instanceView(change), { address: 'h' })?.method).toBe(method);
});
