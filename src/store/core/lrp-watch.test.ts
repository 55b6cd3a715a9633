/** Tests that incrementally maintained groups match those computed from scratch. */
import { describe, expect, test } from 'vitest';
import {
  type ActualChange,
  buildActual,
  buildDesired,
  builtAt,
  type ClusterRecords,
} from '../../../test/kit/builders.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { intBetween, type Rng, seededRng } from '../../base/core/rng.ts';
import { defaults } from '../../model/defaults.ts';
import { desiredKey } from './keys.ts';
import type { LrpsNow } from './lrp-watch.ts';

const running = { state: 'RUNNING', cellId: 'a', routable: true } as const;
const noPlace = { placementError: { message: 'insufficient resources', cells: 1, counts: {} } };
const claimed = { state: 'CLAIMED', cellId: 'a' } as const;

/** Returns the group of an LRP that has one instance per given record. */
function groupOf(records: readonly ActualChange[], after: number): string {
  const desired = [buildDesired({ instances: records.length })];
  const { state } = stateReplica({
    desired,
    actual: records.map((change, index) => buildActual({ index, ...change })),
  });
  return brief(state.lrpWatch.at(builtAt + after));
}

const brief = ({ down, shaken, starting }: LrpsNow): string =>
  [
    down.count > 0 && `down ${[...down.all].join()}`,
    shaken.count > 0 && `shaken ${[...shaken.all].join()}`,
    starting > 0 && 'starting',
  ]
    .filter(Boolean)
    .join(', ');

describe('an LRP', () => {
  const late = defaults.startLateMs;
  test.each<readonly [what: string, records: readonly ActualChange[], after: number, group: string]>([
    ['runs', [running, running], 0, ''],
    ['starts', [claimed], late - 1, 'starting'],
    ['an instance is slow to start', [claimed], late, 'down web'],
    ['one of two instances is slow to start', [running, claimed], late, 'shaken web'],
    ['an instance is not ready yet', [{ ...running, routable: false }], 0, 'starting'],
    ['an instance never becomes ready', [{ ...running, routable: false }], late, 'down web'],
    ['an instance is unschedulable', [noPlace], 0, 'down web'],
    ['all instances have crashed', [{ state: 'CRASHED', crashCount: 3 }], 0, 'down web'],
    ['an instance crashed once', [running, { state: 'CRASHED', crashCount: 3 }], 0, 'shaken web'],
    ['an instance is running again after a crash', [{ ...running, crashCount: 1 }], 0, 'shaken web'],
    [
      'an instance is not ready yet after a crash',
      [{ ...running, routable: false, crashCount: 3 }],
      0,
      'down web',
    ],
    [
      'one instance has recovered while another is starting',
      [{ ...running, crashCount: 3 }, claimed],
      0,
      'shaken web',
    ],
    [
      'a long-running instance is no longer ready',
      [{ ...running, routable: false, since: 0 }],
      0,
      'down web',
    ],
    ['an instance recovered long ago', [{ ...running, crashCount: 1 }], defaults.crashResetAfterMs, ''],
  ])('%s', (_what, records, after, group) => expect(groupOf(records, after)).toBe(group));
});

test('does not flag an LRP whose old instance serves until the new one is ready', () => {
  const old = { ...running, presence: 'EVACUATING', instanceGuid: 'old' } as const;
  const actual = [buildActual(claimed), buildActual(old)];
  const { state } = stateReplica({ desired: [buildDesired()], actual });
  expect(brief(state.lrpWatch.at(builtAt))).toBe('');
});

test('an LRP is down at once when its only instance was on a lost cell', () => {
  const actual = [
    buildActual(claimed),
    buildActual({ ...running, presence: 'SUSPECT', instanceGuid: 'old' }),
  ];
  const { state } = stateReplica({ desired: [buildDesired()], actual });
  expect(brief(state.lrpWatch.at(builtAt))).toBe('down web');
});

test('does not flag a stopped, removed or recovered LRP', () => {
  const replica = stateReplica({ desired: [buildDesired()], actual: [buildActual(noPlace)] });
  const now = () => brief(replica.state.lrpWatch.at(builtAt));
  expect(now()).toBe('down web');
  replica.put({ desired: [buildDesired({ instances: 0 })] });
  expect(now()).toBe('');
  replica.put({ desired: [buildDesired()] });
  expect(now()).toBe('down web');
  replica.put({ actual: [buildActual(running)] });
  expect([now(), replica.state.lrpWatch.missing(buildDesired().guid)]).toEqual(['', 0]);
  replica.write({ [desiredKey(buildDesired().guid)]: undefined });
  expect(now()).toBe('');
});

const changes: readonly ActualChange[] = [
  running,
  running,
  claimed,
  noPlace,
  {},
  { ...running, routable: false },
  { ...running, crashCount: 2 },
  { state: 'CRASHED', crashCount: 3 },
  { ...running, retire: { reason: 'scaled', since: builtAt } },
  { ...running, presence: 'SUSPECT' },
  { ...running, presence: 'EVACUATING' },
];
const pick = <T>(rng: Rng, items: readonly T[]): T => items[intBetween(rng, 0, items.length - 1)] as T;

function someRecord(rng: Rng): ClusterRecords {
  const guid = pick(rng, ['web', 'api', 'db']);
  if (rng.next() < 0.3) return { desired: [buildDesired({ guid, instances: intBetween(rng, 0, 3) })] };
  return { actual: [buildActual({ guid, index: intBetween(rng, 0, 2), ...pick(rng, changes) })] };
}

test.each(Array.from({ length: 20 }, (_, seed) => seed))(
  'incremental groups match a rebuild after random changes: seed %i',
  (seed) => {
    const rng = seededRng(seed);
    const replica = stateReplica();
    const sizes = (of: typeof replica) => {
      const { down, shaken, starting } = of.state.lrpWatch.at(builtAt);
      return [down.count, shaken.count, starting];
    };
    for (let step = 0; step < 80; step++) {
      replica.put(someRecord(rng));
      const { desired, actual } = replica.state;
      const fresh = stateReplica({
        desired: [...desired.values()].map(({ value }) => value),
        actual: [...actual.values()].flatMap((held) =>
          [...held.values()].flatMap((slots) =>
            Object.values(slots).flatMap((record) => record?.value ?? []),
          ),
        ),
      });
      // Past readiness is not stored, so a fresh replica treats the LRP as starting.
      const wasReady = [...desired.keys()].some((guid) =>
        [0, 1, 2].some((index) => replica.state.lrpWatch.unreadySince(guid, index) !== undefined),
      );
      const sum = (counts: number[]) => counts.reduce((all, count) => all + count);
      if (wasReady) expect(sum(sizes(replica))).toBe(sum(sizes(fresh)));
      else expect(sizes(replica)).toEqual(sizes(fresh));
    }
  },
);
