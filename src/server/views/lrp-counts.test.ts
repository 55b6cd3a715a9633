import { expect, test } from 'vitest';
import { buildActual, buildDesired, builtAt } from '../../../test/kit/builders.ts';
import { stateReplica } from '../../../test/kit/store/state-replica.ts';
import { defaults } from '../../model/defaults.ts';
import { actualKey } from '../../store/core/keys.ts';
import { LrpCounter, noCounts } from './lrp-counts.ts';

test("a large LRP's cached counts match a fresh count", () => {
  const indexes = Array.from({ length: 1_500 }, (_, index) => index);
  const replica = stateReplica({
    desired: [buildDesired()],
    actual: indexes.map((index) => buildActual({ index })),
  });
  const { guid } = buildDesired();
  const kept = new LrpCounter();
  expect(kept.of(replica.state, guid).counts).toEqual({ ...noCounts(), unclaimed: 1_500 });
  replica.subscribe((touched, state) => kept.touch(touched, state));
  const running = { state: 'RUNNING', cellId: 'c', routable: true } as const;
  replica.put({ actual: indexes.slice(0, 20).map((index) => buildActual({ index, ...running })) });
  replica.put({ actual: [buildActual({ index: 3, ...running, presence: 'SUSPECT' })] });
  replica.write({ [actualKey(guid, 7)]: undefined });
  const expected = { ...noCounts(), unclaimed: 1_480, ready: 19, suspect: 1 };
  expect(kept.of(replica.state, guid).counts).toEqual(expected);
  expect(new LrpCounter().of(replica.state, guid).counts).toEqual(expected);
  replica.write({ [actualKey(guid, 3, 'suspect')]: undefined, [actualKey(guid, 3)]: undefined });
  expect(kept.of(replica.state, guid).counts).toEqual({ ...expected, ready: 18, suspect: 0 });
  replica.replace({ actual: [buildActual()] });
  expect(kept.of(replica.state, guid).counts).toEqual({ ...noCounts(), unclaimed: 1 });
});

test("finds a large LRP's worst instance without a scan, and ignores old crashes", () => {
  const indexes = Array.from({ length: 1_500 }, (_, index) => index);
  const running = { state: 'RUNNING', cellId: 'c', routable: true } as const;
  const replica = stateReplica({ actual: indexes.map((index) => buildActual({ index, ...running })) });
  const { guid } = buildDesired();
  const counter = new LrpCounter();
  const worst = (now = builtAt) => {
    const { trouble, index, count } =
      counter.of(replica.state, guid).worst(replica.state.actual.get(guid), now) ?? {};
    return trouble && `${trouble} ${index}, ${count}`;
  };
  expect(worst()).toBeUndefined();
  replica.subscribe((touched, state) => counter.touch(touched, state));
  const crashed = { state: 'CRASHED', crashCount: 3 } as const;
  replica.put({
    actual: [
      buildActual({ index: 7, ...running, crashCount: 2 }),
      buildActual({ index: 9, ...crashed }),
      buildActual({ index: 8, ...crashed }),
    ],
  });
  expect(worst()).toBe('crashed 9, 2');
  expect(counter.of(replica.state, guid)).toMatchObject({ crashes: 8, serving: 1_498 });
  replica.put({ actual: [8, 9].map((index) => buildActual({ index, ...running })) });
  expect(worst()).toBe('recovered 7, 1');
  expect(worst(builtAt + defaults.crashResetAfterMs)).toBeUndefined();
  expect(counter.of(replica.state, guid).crashes).toBe(2);
});
