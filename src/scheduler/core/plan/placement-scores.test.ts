/** Tests explaining an instance's placement from the current state. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../../test/kit/builders.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { placementSchema } from '../../../model/placement.ts';
import { scorePlacement } from './placement-scores.ts';

const web = 'web' as ProcessGuid;
const at = (index: number, cellId: string, guid = 'web') =>
  buildActual({ guid, index, state: 'RUNNING', cellId });

describe('placement scores', () => {
  test('explain why the current cell is best, and rank the alternatives', () => {
    const state = buildState({
      desired: [buildDesired({ instances: 2, memoryMb: 100 })],
      actual: [at(0, 'a'), at(1, 'b')],
      cells: [buildCell('a', { zone: 'x' }), buildCell('b', { zone: 'y' }), buildCell('c', { zone: 'x' })],
    });
    const standing = scorePlacement(state, web, 0, builtAt);
    expect(standing).toMatchObject({ cells: 3, candidates: 3, rules: [] });
    expect(standing?.summary).toBe(
      'a is still the best host. Compared with c: the hosts have equal placement scores, and its name comes first alphabetically',
    );
    expect(standing?.ranking.map(({ cellId, inZone, isHere }) => [cellId, inZone, isHere])).toEqual([
      ['a', 0, true],
      ['c', 0, false],
      ['b', 1, false],
    ]);
    expect(standing?.ranking[2]?.terms.locality).toBe(1_000);
  });
  test('identify a better cell and explain why', () => {
    const state = buildState({
      desired: [buildDesired({ instances: 2, memoryMb: 100 })],
      actual: [at(0, 'a'), at(1, 'a')],
      cells: ['a', 'b'],
    });
    expect(scorePlacement(state, web, 1, builtAt)?.summary).toBe(
      'host b would be a better choice now: it runs fewer instances of the service. The instance stays on a until it is rescheduled',
    );
  });
  test('list the placement rules and rank only cells that satisfy them', () => {
    const placement = placementSchema.parse({ tags: ['gpu'], maxPerCell: 1 });
    const state = buildState({
      desired: [buildDesired({ placement, fixedPorts: [{ containerPort: 8_080, hostPort: 80 }] })],
      actual: [at(0, 'a')],
      cells: [buildCell('a', { optionalTags: ['gpu'] }), 'b'],
    });
    expect(scorePlacement(state, web, 0, builtAt)).toMatchObject({
      summary: 'no other host can run this instance',
      rules: ['tag gpu', 'max per host 1', 'host port 80'],
      candidates: 1,
    });
  });
  test('rank a cell last if the LRP keeps crashing there', () => {
    const crashes = [1, 2, 3, 4, 5].map((ms) => ({ cellId: 'a' as CellId, at: builtAt - ms }));
    const state = buildState({
      desired: [buildDesired({ memoryMb: 100 })],
      actual: [buildActual({ state: 'RUNNING', cellId: 'b', crashes })],
      cells: ['a', 'b'],
    });
    const standing = scorePlacement(state, web, 0, builtAt);
    expect(standing?.summary).toBe(
      'b is still the best host. Compared with a: the instance crashed 5 times on a in the last five minutes',
    );
    expect(standing?.ranking.map(({ cellId, crashes: count }) => [cellId, count])).toEqual([
      ['b', undefined],
      ['a', 5],
    ]);
  });
  test('report a cell that is no longer eligible, and are undefined without an online cell', () => {
    const placement = placementSchema.parse({ tags: ['gpu'] });
    const desired = [buildDesired({ placement })];
    const moved = buildState({ desired, actual: [at(0, 'a')], cells: ['a'] });
    expect(scorePlacement(moved, web, 0, builtAt)?.summary).toMatch('could not be scheduled');
    expect(
      scorePlacement(buildState({ desired, actual: [buildActual()], cells: ['a'] }), web, 0, builtAt),
    ).toBeUndefined();
    expect(
      scorePlacement(buildState({ desired, actual: [at(0, 'gone')], cells: ['a'] }), web, 0, builtAt),
    ).toBeUndefined();
  });
});
