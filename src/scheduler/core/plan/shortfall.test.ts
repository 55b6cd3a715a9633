import { describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../../test/kit/builders.ts';
import { allAtOnce } from '../../../base/core/steps.ts';
import { placementSchema } from '../../../model/placement.ts';
import { rosterSchema } from '../../../model/roster.ts';
import { shortfallSteps } from './shortfall.ts';

const refused = buildActual({
  guid: 'search',
  state: 'UNCLAIMED',
  placementError: { message: 'insufficient resources', cells: 3, counts: {} },
});
const room = (memoryMb: number) => ({ memoryMb, diskMb: 100_000, containers: 100 });
const shortfallOf = (state: ReturnType<typeof buildState>, guid = 'search', index?: number) =>
  allAtOnce(shortfallSteps(state, guid, index));

describe('the shortfall of an unplaced instance', () => {
  test("lists each cell's missing memory, nearest first, and the smallest fixes", () => {
    const state = buildState({
      desired: [buildDesired({ guid: 'search', memoryMb: 14_000 })],
      actual: [refused],
      cells: [
        buildCell('a', { capacity: room(11_000) }),
        buildCell('b', { capacity: room(12_000) }),
        buildCell('c', { capacity: room(5_000) }),
      ],
    });
    const shortfall = shortfallOf(state);
    expect(shortfall).toMatchObject({ name: 'search/0', memoryMb: 14_000, more: 0 });
    expect(shortfall?.cells.map((cell) => [cell.cellId, cell.freeMemoryMb, cell.missingMemoryMb])).toEqual([
      ['b', 12_000, 2_000],
      ['a', 11_000, 3_000],
      ['c', 5_000, 9_000],
    ]);
    expect(shortfall?.helps).toEqual([
      { code: 'ask', cellId: 'b', memoryMb: 12_000 },
      { code: 'join', memoryMb: 14_000 },
    ]);
  });
  test('reports a missing tag, and suggests bringing back the lost cell', () => {
    const state = buildState({
      desired: [buildDesired({ guid: 'search', placement: placementSchema.parse({ tags: ['ssd'] }) })],
      actual: [refused, buildActual({ guid: 'search', presence: 'SUSPECT', state: 'RUNNING', cellId: 'e' })],
      cells: ['a'],
      roster: rosterSchema.parse({ v: 1, cells: { a: { zone: 'x' }, e: { zone: 'x', lostAt: builtAt } } }),
    });
    const shortfall = shortfallOf(state, 'search', 0);
    expect(shortfall?.cells).toMatchObject([
      { cellId: 'a', missingMemoryMb: 0, also: 'lacks tag "ssd"' },
      { cellId: 'e', also: 'search/0 ran here', lostAt: builtAt },
    ]);
    expect(shortfall?.helps.map(({ code }) => code)).toEqual(['back', 'change', 'join']);
  });
  test('is undefined for a running instance or an unknown name', () => {
    const running = buildActual({ guid: 'search', state: 'RUNNING', cellId: 'a' });
    const state = buildState({
      desired: [buildDesired({ guid: 'search' })],
      actual: [running],
      cells: ['a'],
    });
    expect(shortfallOf(state)).toBeUndefined();
    expect(shortfallOf(state, 'nothing')).toBeUndefined();
  });
});
