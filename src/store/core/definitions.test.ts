import { expect, test } from 'vitest';
import { buildActual, buildDesired, buildState } from '../../../test/kit/builders.ts';
import type { Definition } from '../../model/definition.ts';
import type { ProcessGuid } from '../../model/ids.ts';
import type { Rollout } from '../../model/rollout.ts';
import { encodeAt } from './codec.ts';
import {
  historyOf,
  inlineDefinition,
  lrpOf,
  newNumber,
  nextDefinition,
  surplusDefinitions,
} from './definitions.ts';
import { definitionKey, rolloutKey } from './keys.ts';

const web = 'web' as ProcessGuid;
const second: Definition = { ...inlineDefinition(buildDesired({ generation: 2, memoryMb: 512 }), 'ann') };
const state = (rollout?: Partial<Rollout>) => {
  const desired = buildDesired({ generation: 2, memoryMb: 512, instances: 3, entrypoint: ['/new'] });
  const built = buildState({ desired: [desired] });
  const records = [
    [definitionKey(web, 1), inlineDefinition(buildDesired({ image: 'old:1' }), 'ann')],
    [definitionKey(web, 2), second],
    ...(rollout === undefined ? [] : [[rolloutKey(web), rollout]]),
  ] as const;
  const changes = records.map(([key, value]) => ({
    key: key as string,
    record: { key: key as string, value: encodeAt(key as string, value as never), revision: 9 },
  }));
  built.apply(changes, 9);
  return built;
};
const update: Rollout = {
  v: 1,
  guid: web,
  id: 'u1',
  kind: 'update',
  by: 'ann',
  at: 1,
  atOnce: 1,
  timeoutMs: 1_000,
  turns: [{ index: 1, since: 1 }],
  change: { from: 1, to: 2, steadyMs: 1, watchMs: 1, stopFirst: false },
};

test('each instance runs its own definition, even after the LRP is scaled', () => {
  const now = state();
  expect(lrpOf(now, buildActual())).toMatchObject({ image: 'old:1', generation: 1, instances: 3 });
  expect(lrpOf(now, buildActual())).not.toHaveProperty('entrypoint');
  expect(lrpOf(now, buildActual({ definition: 2 }))).toMatchObject({ memoryMb: 512, generation: 2 });
  expect(lrpOf(now, buildActual({ definition: 7 }))).toBeUndefined();
  expect(lrpOf(now, buildActual())).toBe(lrpOf(now, buildActual({ index: 5 })));
});

test('during an update, only the instance being replaced gets the new definition', () => {
  const now = state(update);
  const desired = now.desired.get(web)!.value;
  expect([0, 1, 2].map((index) => nextDefinition(now, desired, index, buildActual({ index })))).toEqual([
    1, 2, 1,
  ]);
  expect(nextDefinition(now, desired, 2, undefined)).toBe(1);
  expect(nextDefinition(state(), desired, 0, buildActual())).toBe(2);
});

test("the history includes an LRP's initial definition, and numbers are never reused", () => {
  const plain = buildState({ desired: [buildDesired()] });
  const lrp = plain.desired.get(web)!.value;
  expect(historyOf(plain, lrp)).toMatchObject([{ number: 1, image: 'busybox:latest' }]);
  expect(newNumber(state(), buildDesired())).toBe(3);
  expect(surplusDefinitions(state(), web, new Set())).toEqual([]);
});
