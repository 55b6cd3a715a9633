/** Tests how the indexes of an `everyCell` LRP are assigned to cells. */
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildState,
} from '../../../test/kit/builders.ts';
import type { CellSpec } from '../../model/cell-spec.ts';
import type { CellId, ProcessGuid } from '../../model/ids.ts';
import { placementSchema } from '../../model/placement.ts';
import { nextCells, stepEveryCell } from './every-cell.ts';

type Cells = (CellId | null)[];
const cells = (text: string): Cells => text.split('').map((name) => (name === '-' ? null : (name as CellId)));
const text = (some: readonly (CellId | null)[]): string => some.map((cellId) => cellId ?? '-').join('');

describe('indexes', () => {
  test.each([
    {
      title: 'new cells get the first indexes',
      before: '',
      keeps: '',
      takers: 'abc',
      used: [],
      after: 'abc',
    },
    {
      title: 'existing cells keep their indexes',
      before: 'ab',
      keeps: 'ab',
      takers: 'c',
      used: [0, 1],
      after: 'abc',
    },
    {
      title: 'a freed index is not reused until its old instance is gone',
      before: 'abc',
      keeps: 'ac',
      takers: 'd',
      used: [0, 1, 2],
      after: 'a-cd',
    },
    {
      title: 'a freed index goes to another cell once its old instance is gone',
      before: 'a-c',
      keeps: 'ac',
      takers: 'd',
      used: [0, 2],
      after: 'adc',
    },
    {
      title: 'free indexes at the end are dropped',
      before: 'abc',
      keeps: 'a',
      takers: '',
      used: [0, 1, 2],
      after: 'a',
    },
    {
      title: 'a cell gets only one index',
      before: 'ab',
      keeps: 'ab',
      takers: 'ab',
      used: [0, 1],
      after: 'ab',
    },
  ])('$title', ({ before, keeps, takers, used, after }) => {
    const judge = {
      keeps: (cellId: CellId) => keeps.includes(cellId),
      takers: cells(takers) as CellId[],
      isFree: (index: number) => !(used as number[]).includes(index),
    };
    expect(text(nextCells(cells(before), judge))).toBe(after);
  });

  test('each cell keeps one stable index, and never gets one that is still in use', () => {
    const some = fc.uniqueArray(fc.constantFrom(...(cells('abcdefgh') as CellId[])), { maxLength: 8 });
    const step = fc.record({ keeps: some, takers: some, slow: fc.uniqueArray(fc.nat(9)) });
    fc.assert(
      fc.property(fc.array(step, { maxLength: 12 }), (steps) => {
        let before: Cells = [];
        for (const { keeps, takers, slow } of steps) {
          const used = new Set([
            ...before.flatMap((cellId, index) => (cellId === null ? [] : [index])),
            ...slow,
          ]);
          const judge = {
            keeps: (cellId: CellId) => keeps.includes(cellId),
            takers,
            isFree: (index: number) => !used.has(index),
          };
          const after = nextCells(before, judge);
          const held = after.filter((cellId) => cellId !== null);
          const expected = new Set([
            ...before.filter((cellId) => cellId !== null && keeps.includes(cellId)),
            ...takers,
          ]);
          expect(new Set(held)).toEqual(expected);
          expect(held).toHaveLength(expected.size);
          after.forEach((cellId, index) => {
            if (cellId === null || cellId === before[index]) return;
            expect([used.has(index), before.includes(cellId) && keeps.includes(cellId)]).toEqual([
              false,
              false,
            ]);
          });
          before = after;
        }
      }),
    );
  });
});

describe('eligible cells', () => {
  const cordoned = (cellId: string): CellSpec => ({
    v: 1,
    cellId: cellId as CellId,
    cordon: { by: 'ann', at: 0, reason: '' },
  });
  const given = (rules: object, known: string | undefined, records: Parameters<typeof buildState>[0]) => {
    const placement = placementSchema.parse(rules);
    const shipper = buildDesired({
      guid: 'shipper',
      everyCell: true,
      placement,
      ...(known === undefined ? {} : { cells: cells(known), instances: known.length }),
    });
    const state = buildState({ ...records, desired: [...(records.desired ?? []), shipper] });
    const desired = state.desired.get(shipper.guid);
    const decision = desired && stepEveryCell(state, desired);
    return decision === undefined ? 'as it is' : text(decision.cells);
  };
  const edge = buildCell('e', { optionalTags: ['edge'] });
  const arm = buildCell('m', { arch: 'arm64' });
  const own = buildCell('o', { requiredTags: ['gpu'] });
  const roster = (...names: string[]) => ({
    v: 1 as const,
    cells: Object.fromEntries(names.map((name) => [name as CellId, { zone: 'default' }])),
  });
  const web = buildDesired({ instances: 2 });
  const webOn = (cellId: string) => buildActual({ state: 'RUNNING', cellId });

  test.each([
    ['selects all cells', {}, undefined, { cells: ['a', 'b', edge, arm] }, 'abem'],
    ['records an empty list when there are no cells', {}, undefined, { cells: [] }, ''],
    ['selects cells with the required tag', { tags: ['edge'] }, undefined, { cells: ['a', edge] }, 'e'],
    ['skips cells that require another tag', {}, undefined, { cells: ['a', own] }, 'a'],
    ['selects cells with a matching architecture', { arch: 'arm64' }, undefined, { cells: ['a', arm] }, 'm'],
    [
      'includes full cells, where the instance stays pending',
      {},
      undefined,
      { cells: [buildCell('f', { capacity: { memoryMb: 0 } })] },
      'f',
    ],
    ['skips cordoned cells', {}, undefined, { cells: ['a', 'b'], specs: [cordoned('b')] }, 'a'],
    [
      'keeps a cordoned cell that already has an instance',
      {},
      'ab',
      { cells: ['a', 'b'], specs: [cordoned('b')] },
      'as it is',
    ],
    ['drops a cell that lost its tag', { tags: ['edge'] }, 'ae', { cells: ['a', edge], actual: [] }, '-e'],
    [
      'keeps a lost cell that is still on the roster',
      {},
      'ab',
      { cells: ['a'], roster: roster('a', 'b') },
      'as it is',
    ],
    ['drops a forgotten cell', {}, 'ab', { cells: ['a'], roster: roster('a') }, 'a'],
    [
      'keeps a drained cell while other services run on it',
      {},
      'ab',
      { cells: ['a', 'b'], specs: [buildDrained('b')], desired: [web], actual: [webOn('b')] },
      'as it is',
    ],
    [
      'drops a drained cell once other services have left',
      {},
      'ab',
      { cells: ['a', 'b'], specs: [buildDrained('b')], desired: [web], actual: [webOn('a')] },
      'a',
    ],
    [
      'selects cells that satisfy sameCellAs',
      { sameCellAs: 'web' },
      undefined,
      { cells: ['a', 'b'], desired: [web], actual: [webOn('b')] },
      'b',
    ],
    [
      'skips cells excluded by notWith',
      { notWith: ['web'] },
      undefined,
      { cells: ['a', 'b'], desired: [web], actual: [webOn('b')] },
      'a',
    ],
  ] as const)('%s', (_title, rules, known, records, expected) => {
    expect(given(rules, known, records as Parameters<typeof buildState>[0])).toBe(expected);
  });

  test('keeps a running instance when its sameCellAs target leaves', () => {
    const records = { cells: ['a', 'b'], desired: [web], actual: [webOn('b')] };
    const runs = buildActual({ guid: 'shipper', state: 'RUNNING', cellId: 'a' });
    expect(given({ sameCellAs: 'web' }, 'ab', records)).toBe('-b');
    expect(given({ sameCellAs: 'web' }, 'ab', { ...records, actual: [webOn('b'), runs] })).toBe('as it is');
  });

  test('other LRPs are left alone', () => {
    const state = buildState({ desired: [web], cells: ['a'] });
    const desired = state.desired.get('web' as ProcessGuid);
    expect(desired && stepEveryCell(state, desired)).toBeUndefined();
    expect(state.everyCellLrps.size).toBe(0);
  });
});
