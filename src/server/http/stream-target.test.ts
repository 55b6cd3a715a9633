import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../test/kit/builders.ts';
import { type StreamQuery, streamQuerySchema } from '../../api/endpoints.ts';
import type { ActualLrp } from '../../model/actual-lrp.ts';
import { streamTarget } from './stream-target.ts';

const old = buildActual({ state: 'RUNNING', cellId: 'a', instanceGuid: 'old', presence: 'EVACUATING' });
const fresh = buildActual({ state: 'RUNNING', cellId: 'b', instanceGuid: 'new' });

function logOf(actual: ActualLrp[], query: { [Name in keyof StreamQuery]?: string }) {
  const state = buildState({ desired: [buildDesired()], actual, cells: [buildCell('a'), buildCell('b')] });
  const asked = streamQuerySchema.parse({ kind: 'logs', target: 'web/0', ...query });
  const { cellId, request } = streamTarget(state, asked, builtAt, {
    actor: 'ann',
    server: 'a',
    mayEnterHost: false,
  });
  return [cellId, 'instanceGuid' in request ? request.instanceGuid : undefined];
}

test('an old instance and its replacement share a name but have separate logs', () => {
  expect(logOf([old, fresh], { instanceGuid: 'old' })).toEqual(['a', 'old']);
  expect(logOf([old, fresh], { instanceGuid: 'new' })).toEqual(['b', 'new']);
  const starting: ActualLrp = { ...fresh, state: 'CLAIMED' };
  expect(logOf([old, starting], { instanceGuid: 'new' })).toEqual(['b', 'new']);
  expect(logOf([old, fresh], {})).toEqual(['b', 'new']);
});

test("does not return the replacement's log for a removed instance", () => {
  expect(() => logOf([fresh], { instanceGuid: 'old' })).toThrow('this instance of web/0 has been replaced');
  expect(logOf([fresh], { instanceGuid: 'old', previous: 'true' })).toEqual(['b', 'new']);
  const crashed = buildActual({
    state: 'CRASHED',
    crashCount: 1,
    crashes: [{ cellId: 'a', at: 1 }] as never,
  });
  expect(logOf([crashed], { instanceGuid: 'old' })).toEqual(['a', '']);
});
