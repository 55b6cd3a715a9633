import { describe, expect, test } from 'vitest';
import {
  type ActualChange,
  buildActual,
  buildDesired,
  buildTask,
  builtAt,
} from '../../../test/kit/builders.ts';
import type { Refusal } from '../../model/actual-lrp.ts';
import { defaults } from '../../model/defaults.ts';
import type { CellId } from '../../model/ids.ts';
import { type IndexRecords, instanceProblemOf, serves } from '../../model/instance-problem.ts';
import type { RefusalCause } from '../../model/refusal-cause.ts';
import { instanceHealth, lrpHealth, type RowFacts, reasonWithTimes, taskHealth } from './row-health.ts';

const now = builtAt + 1_000;
const late = builtAt + defaults.startLateMs;
const facts: RowFacts = {
  now,
  lostWith: ([tag]) => (tag === 'ssd' ? ['host-e' as CellId] : []),
  stepOn: () => undefined,
  pullOn: (cellId, image) =>
    cellId === 'host-c' && image.startsWith('busybox') ? '1 of 2 layers' : undefined,
  memoryOf: () => null,
};

const refusal = (cause: RefusalCause, change: Partial<Refusal> = {}): Refusal => ({
  message: 'the sentence',
  cause,
  cells: 3,
  counts: { 'placement tags': 3 },
  ...change,
});
const noMemory = refusal(
  { code: 'no-room', lacking: ['memory'] },
  { nearest: { cellId: 'host-d' as CellId, lacks: '2048 MiB memory', missing: { memoryMb: 2_048 } } },
);

const running = { state: 'RUNNING', cellId: 'host-a', routable: true } as const;
const crashed = { state: 'CRASHED', crashCount: 16, since: builtAt } as const;
const said = 'Error: cannot open /etc/mailer.conf\n    at openConfig (/app/config.js:41:11)';
const exit3 = { code: 'exited', status: 3, said } as const;
const onLost = { ...running, cellId: 'host-e', presence: 'SUSPECT' } as const;
const leaving = { ...running, cellId: 'host-b', presence: 'EVACUATING' } as const;

type Slots = { readonly [K in keyof IndexRecords]: ActualChange };
const recordsOf = (slots: Slots, index = 0): IndexRecords =>
  Object.fromEntries(
    Object.entries(slots).map(([slot, change]) => [slot, buildActual({ index, ...change })]),
  );

/** Returns the health of an LRP with one desired instance per entry in `indexes`. */
function lrp(indexes: readonly Slots[], at = now, memoryPercent: number | null = null) {
  const all = indexes.map(recordsOf);
  const found = all.map((records) => instanceProblemOf(records));
  const first = found.findIndex((problem) => problem !== undefined);
  const trouble = found[first];
  const count = found.filter((each) => each === trouble).length;
  const records = all[first];
  const worst = trouble && records && { trouble, index: first, count, records };
  const situation = {
    desired: buildDesired({ memoryMb: 14 * 1_024 }),
    wanted: indexes.length,
    serving: all.filter(serves).length,
    records: indexes.length,
    worst,
    memoryPercent,
  };
  const { health, why } = lrpHealth(situation, { ...facts, now: at, memoryOf: () => memoryPercent });
  return `${health} ${why}`.trim();
}

describe('LRP health', () => {
  test.each<readonly [what: string, row: string, expected: string]>([
    ['runs', lrp([{ ordinary: running }]), 'ok'],
    [
      'all instances are crashing',
      lrp([{ ordinary: { ...crashed, crashCause: exit3 } }, { ordinary: { ...crashed, crashCause: exit3 } }]),
      'bad exit 3: cannot open /etc/mailer.conf',
    ],
    [
      'one of two instances is crashing',
      lrp([{ ordinary: running }, { ordinary: { ...crashed, crashCause: exit3 } }]),
      'warn /1 exit 3: cannot open /etc/mailer.conf',
    ],
    [
      'the service is no longer being restarted',
      lrp([{ ordinary: { ...crashed, crashCount: 200, crashCause: { code: 'vanished' } } }]),
      'bad container was removed unexpectedly; not restarting',
    ],
    [
      'an instance restarts immediately after a crash',
      lrp([{ ordinary: { crashCount: 1, crashCause: exit3 } }]),
      'bad exit 3: cannot open /etc/mailer.conf',
    ],
    [
      'the service needs a tag that only a lost cell has',
      lrp([{ suspect: onLost, ordinary: { placementError: refusal({ code: 'tags', wanted: ['ssd'] }) } }]),
      'bad only host-e has tag ssd, and host-e is down',
    ],
    [
      'the service needs a tag that no cell has',
      lrp([{ ordinary: { placementError: refusal({ code: 'tags', wanted: ['gpu'] }) } }]),
      'bad no host has tag gpu',
    ],
    [
      'the service is too large for any cell',
      lrp([{ ordinary: { placementError: noMemory } }]),
      'bad needs 14G memory; at most 12G free, on host-d',
    ],
    [
      'an instance restarted after running out of memory',
      lrp([{ ordinary: { ...running, crashCount: 2, crashCause: { code: 'out-of-memory', status: 137 } } }]),
      'warn out of memory twice; running again',
    ],
    [
      'an instance is nearly out of memory again',
      lrp([{ ordinary: { ...running, crashCount: 2, crashCause: { code: 'out-of-memory' } } }], now, 94.2),
      'warn out of memory twice; at 94% again',
    ],
    [
      'an instance is nearly out of memory',
      lrp([{ ordinary: running }], now, 90),
      'warn at 90% of its memory limit',
    ],
    [
      'an instance crashed long ago',
      lrp([{ ordinary: { ...running, crashCount: 2 } }], builtAt + defaults.crashResetAfterMs),
      'ok',
    ],
    [
      'an instance is moving off a lost cell',
      lrp([{ ordinary: running }, { suspect: onLost, ordinary: { state: 'CLAIMED', cellId: 'host-c' } }]),
      'warn /1 moving to host-c: pulling image (1 of 2 layers)',
    ],
    [
      'an instance is being replaced on the same cell',
      lrp([{ evacuating: leaving, ordinary: { state: 'CLAIMED', cellId: 'host-b' } }]),
      'warn replacement starting on host-b',
    ],
    [
      'the only instance is temporarily down',
      lrp([{ suspect: onLost, ordinary: { state: 'CLAIMED', cellId: 'host-a' } }]),
      'bad moving to host-a',
    ],
    [
      'an instance keeps serving while its cell is drained',
      lrp([{ evacuating: leaving, ordinary: {} }]),
      'warn leaving host-b',
    ],
    [
      'replacement is paused after many cells were lost',
      lrp([{ suspect: onLost }]),
      'bad waiting for host-e, which is down',
    ],
    [
      'an instance has just begun starting',
      lrp([{ ordinary: { state: 'CLAIMED', cellId: 'host-a' } }]),
      'ok starting on host-a',
    ],
    ['an instance has no record yet', lrp([{}]), 'ok waiting to start'],
    [
      'an instance is stopping for a restart',
      lrp([{ ordinary: { ...running, retire: { reason: 'restart', since: builtAt } } }]),
      'ok waiting to start',
    ],
    [
      'an instance has stopped for a restart',
      lrp([{ ordinary: { home: 'host-a' as CellId } }]),
      'ok waiting to start',
    ],
    [
      'an instance is slow to start',
      lrp([{ ordinary: { state: 'CLAIMED', cellId: 'host-c' } }], late),
      'bad host-c: pulling image (1 of 2 layers)',
    ],
    [
      'an instance is queued',
      lrp([{ ordinary: { placementError: refusal({ code: 'start-limit' }) } }]),
      'ok waiting for other containers to start',
    ],
    ['an instance is not ready yet', lrp([{ ordinary: { ...running, routable: false } }]), 'ok not ready'],
    [
      'an instance has been unready for a long time',
      lrp([{ ordinary: { ...running, routable: false, checkOutput: 'HTTP 503' } }], late),
      'bad not ready: HTTP 503',
    ],
  ])('%s', (_what, row, expected) => expect(row).toBe(expected));

  test('is idle while stopped, stopping or being removed', () => {
    const rest = { wanted: 0, serving: 0, worst: undefined };
    const why = (records: number, removedAt?: number) =>
      lrpHealth(
        { ...rest, records, desired: buildDesired(removedAt === undefined ? {} : { removedAt }) },
        facts,
      );
    expect([why(0), why(2), why(2, now)].map((row) => `${row.health} ${row.why}`)).toEqual([
      'idle stopped',
      'idle stopping',
      'idle being removed',
    ]);
  });
});

function rowOf(records: IndexRecords, slot: keyof IndexRecords) {
  const record = records[slot];
  if (record === undefined) throw new Error(`there is no ${slot} record`);
  return instanceHealth(record, records, undefined, facts);
}

test('returns the retry time separately, and timedWhy formats it', () => {
  const records = recordsOf({ ordinary: { ...crashed, crashCount: 7, crashCause: exit3 } });
  expect(rowOf(records, 'ordinary')).toMatchObject({ health: 'bad', retryAt: builtAt + 8 * 60_000 });
  const values = { why: 'exit 3', retryAt: builtAt + 8 * 60_000 };
  expect(reasonWithTimes(values, builtAt)).toBe('exit 3; retry in 8m');
  expect(reasonWithTimes(values, builtAt + 9 * 60_000)).toBe('exit 3; retrying now');
  expect(
    reasonWithTimes({ state: 'lost', why: 'no answer; ran search', since: builtAt }, builtAt + 130_000),
  ).toBe('no response for 2m; ran search');
  expect(reasonWithTimes({ state: 'ready', why: '', since: builtAt }, now)).toBe('');
});

test.each<readonly [slot: keyof IndexRecords, slots: Slots, expected: string]>([
  ['suspect', { suspect: onLost, ordinary: {} }, 'bad host-e is down; kept until its replacement is ready'],
  [
    'evacuating',
    { evacuating: leaving, ordinary: {} },
    'warn leaving host-b; kept until its replacement is ready',
  ],
  [
    'ordinary',
    { evacuating: leaving, ordinary: { state: 'CLAIMED', cellId: 'host-a' } },
    'warn replacing the instance on host-b',
  ],
  [
    'ordinary',
    { ordinary: { ...running, retire: { reason: 'scaled to 2', since: now } } },
    'idle stopping: scaled to 2',
  ],
  [
    'ordinary',
    { ordinary: { ...running, retire: { reason: 'scaled to 2', since: now, overdueAt: now } } },
    'warn stuck stopping on host-a',
  ],
])("reports the health of an index's %s record", (slot, slots, expected) => {
  const records = recordsOf(slots);
  const { health, why } = rowOf(records, slot);
  expect(`${health} ${why}`).toBe(expected);
});

const ended = { state: 'COMPLETED', failed: true, firstCompletedAt: builtAt } as const;

test.each<readonly [change: Parameters<typeof buildTask>[0], expected: string]>([
  [{ state: 'RUNNING' }, 'ok'],
  [{}, 'ok waiting to be scheduled'],
  [{ createdAt: builtAt - defaults.startLateMs }, 'warn waiting to be scheduled'],
  [{ placementError: noMemory, memoryMb: 14 * 1_024 }, 'warn needs 14G memory; at most 12G free, on host-d'],
  [{ rejectionCount: 1, crashCause: { code: 'image-not-found' } }, 'warn image not found'],
  [{ state: 'COMPLETED' }, 'idle done'],
  [{ ...ended, crashCause: exit3 }, 'bad exit 3: cannot open /etc/mailer.conf'],
  [
    { ...ended, firstCompletedAt: builtAt - defaults.taskFailureNewsMs, crashCause: exit3 },
    'idle exit 3: cannot open /etc/mailer.conf',
  ],
  [{ ...ended, failureReason: 'the engine went away' }, 'bad the engine went away'],
  [{ ...ended, cause: { code: 'asked', by: 'maria' } }, 'idle cancelled by maria'],
  [{ ...ended, cause: { code: 'task-lost', cellId: 'host-e' } }, 'bad host-e went down while it was running'],
])('reports the health of task %j as %s', (change, expected) => {
  const { health, why } = taskHealth(buildTask(change), facts);
  expect(`${health} ${why}`.trim()).toBe(expected);
});
