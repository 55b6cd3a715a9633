import { describe, expect, test } from 'vitest';
import { buildActual } from '../../../test/kit/builders.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import {
  ChangeReporter,
  changeOutcome,
  containersOf,
  instanceLine as describeOne,
  settleMs,
  steadyMs,
  summarize,
} from './change-reporter.ts';

const running = (index: number, change: object = {}): ActualLrp =>
  buildActual({ index, state: 'RUNNING', cellId: 'c-1', routable: true, ...change });
const starting = (index: number): ActualLrp => buildActual({ index, state: 'CLAIMED', cellId: 'c-1' });
const refusal = {
  message: 'insufficient resources: memory',
  cells: 3,
  counts: { memory: 3 },
  nearest: { cellId: 'c-2', lacks: '64 MiB of memory' },
} as never;
const unplaced = (index: number): ActualLrp => buildActual({ index, placementError: refusal });
const crashed = (index: number): ActualLrp =>
  buildActual({ index, state: 'CRASHED', crashCount: 3, crashReason: 'Exited with status 17' });

test('distinguishes a replacement container from the one that crashed', () => {
  const before = { wanted: 1, instances: [running(0, { instanceGuid: 'one', since: 5 })] };
  expect(containersOf(before)).toBe(containersOf({ ...before, instances: [...before.instances] }));
  for (const change of [
    { instanceGuid: 'two', since: 5 },
    { instanceGuid: 'one', since: 6 },
  ]) {
    expect(containersOf({ wanted: 1, instances: [running(0, change)] })).not.toBe(containersOf(before));
  }
});

describe('judge', () => {
  test.each([
    ['no instances exist yet', 1, [], 0, 'waiting'],
    ['all instances are ready', 2, [running(0), running(1)], 0, 'done'],
    ['the service is scaled to zero', 0, [], 0, 'done'],
    ['one instance is not ready', 2, [running(0), running(1, { routable: false })], 0, 'waiting'],
    ['a surplus instance is still stopping', 1, [running(0), running(1)], 0, 'waiting'],
    ['one instance has crashed', 2, [running(0), crashed(1)], 0, 'crashed'],
    ['an instance is briefly unschedulable', 2, [running(0), unplaced(1)], settleMs - 1, 'waiting'],
    ['an instance stays unschedulable', 2, [running(0), unplaced(1)], settleMs, 'unplaced'],
    ['an instance is unschedulable while another starts', 2, [starting(0), unplaced(1)], settleMs, 'waiting'],
    ['an instance is waiting for the auction', 1, [buildActual({})], settleMs, 'waiting'],
    [
      'a suspect instance has a running replacement',
      1,
      [running(0), running(0, { presence: 'SUSPECT' })],
      0,
      'done',
    ],
  ] as const)('%s', (_name, wanted, instances, unplacedForMs, kind) => {
    expect(changeOutcome({ wanted, instances: [...instances] }, unplacedForMs).kind).toBe(kind);
  });

  test('explains unschedulable and crashed instances', () => {
    const verdict = changeOutcome({ wanted: 2, instances: [running(0), unplaced(1)] }, settleMs);
    expect(verdict).toMatchObject({
      lines: [
        'web/1 cannot be scheduled: insufficient resources: memory; the closest match is c-2, which lacks 64 MiB of memory',
      ],
    });
    expect(changeOutcome({ wanted: 1, instances: [crashed(0)] }, 0)).toMatchObject({
      lines: ['web/0 crashed 3 times: Exited with status 17'],
    });
  });
});

test('the summary counts unready instances', () => {
  const instances = [running(0), starting(1), unplaced(2), crashed(3), buildActual({ index: 4 }), running(5)];
  expect(summarize('web', { wanted: 5, instances })).toBe(
    'web: 1 of 5 ready, 1 starting, 1 unschedulable, 1 waiting, 1 crashed, 1 stopping',
  );
});

test('shows the last crash of a restarting instance', () => {
  const again = buildActual({
    state: 'CLAIMED',
    cellId: 'c-1',
    crashCount: 2,
    crashReason: 'Exited with status 1',
  });
  expect(describeOne(again)).toBe('web/0 is starting on c-1 after 2 crashes (Exited with status 1)');
});

test('reports only instances that changed or stopped', () => {
  const reporter = new ChangeReporter();
  const tell = (...instances: ActualLrp[]): string[] => reporter.lines({ wanted: 1, instances });
  expect(tell(starting(0), running(1))).toEqual(['web/0 is starting on c-1']);
  expect(tell(starting(0), running(1))).toEqual([]);
  expect(tell(running(0))).toEqual(['web/0 is running on c-1', 'web/1 has stopped']);
  expect(reporter.hasTold('web/0 is running on c-1')).toBe(true);
  expect(reporter.hasTold('web/0 is starting on c-1')).toBe(false);
  expect(tell()).toEqual(['web/0 has stopped']);
});

test('instances must stay up for half as long as they took to start, from one to five seconds', () => {
  expect([0, 1_500, 6_000, 60_000].map(steadyMs)).toEqual([1_000, 1_000, 3_000, 5_000]);
});

test('describes a scaled-down instance as stopping rather than not ready', () => {
  const instances = [running(0, { routable: false })];
  expect(new ChangeReporter().lines({ wanted: 0, instances })).toEqual(['web/0 is stopping on c-1']);
});
