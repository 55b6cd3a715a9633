/** Tests update plans: what would move, what must stop first, and why an update would roll back. */
import { describe, expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState, builtAt } from '../../../../test/kit/builders.ts';
import { playUpdate, tight, updated } from '../../../../test/kit/updates/update-world.ts';
import type { CellPresence } from '../../../model/cell.ts';
import type { CellSpec } from '../../../model/cell-spec.ts';
import type { DesiredLrp } from '../../../model/desired-lrp.ts';
import type { CellId, ProcessGuid } from '../../../model/ids.ts';
import { placementSchema } from '../../../model/placement.ts';
import { plan } from './plan.ts';
import type { PlanOutcome } from './plan-text.ts';
import type { UpdateQuestion } from './plan-update.ts';

const web = 'web' as ProcessGuid;
type Fields = Partial<Omit<DesiredLrp, 'guid'>>;
interface Fixture {
  /** Memory capacity of each cell, in MiB. */
  readonly room: Readonly<Record<string, number>>;
  /** The cell of each instance. */
  readonly on: readonly string[];
  readonly lrp?: Fields;
  readonly specs?: readonly CellSpec[];
}

/** Each instance uses 100 MiB unless the fixture overrides it. */
function planned(
  { room, on, lrp = {}, specs = [] }: Fixture,
  change: Fields = {},
  policy: Partial<UpdateQuestion> = {},
): PlanOutcome {
  const cells: CellPresence[] = Object.entries(room).map(([id, memoryMb]) =>
    buildCell(id, { capacity: { memoryMb, containers: 1_000 } }),
  );
  const before = buildDesired({ instances: on.length, memoryMb: 100, ...lrp });
  const actual = on.map((cellId, index) =>
    buildActual({ index, cellId, state: 'RUNNING', routable: true, since: builtAt }),
  );
  const state = buildState({ desired: [before], actual, cells, specs });
  const next = { ...before, generation: 2, ...change };
  return plan(state, { kind: 'update', next, atOnce: 1, stopFirst: false, ...policy }, builtAt);
}

const moves = ({ moves: all }: PlanOutcome): string[] =>
  all.map(({ index, from, to }) => `${index} ${from}>${to}`);
const firsts = ({ stopFirst = [] }: PlanOutcome): string[] =>
  stopFirst.map(({ index, from, code }) => `${index} ${from} ${code}`);
const placement = (rules: object) => ({ placement: placementSchema.parse(rules) });

test('with enough capacity, each replacement starts alongside its old instance', () => {
  const outcome = planned({ room: { c1: 400, c2: 400 }, on: ['c1', 'c2', 'c1'] });
  expect(outcome).toMatchObject({
    summary: '3 instances of web would be replaced, 1 at a time',
    unplaced: [],
    stops: [],
    stopFirst: [],
    warnings: [],
    survives: {
      cell: true,
      text: expect.stringMatching(/^if any one host fails during the update, at least 1 of 3/),
    },
  });
  expect(moves(outcome)).toHaveLength(3);
});

test.each<[string, Fixture, string[]]>([
  ['a lack of capacity', { room: { c1: 100, c2: 150 }, on: ['c1', 'c2'] }, ['0 c1 no-room', '1 c2 no-room']],
  [
    'a host port',
    {
      room: { c1: 900, c2: 900 },
      on: ['c1', 'c2'],
      lrp: { fixedPorts: [{ containerPort: 80, hostPort: 80 }] },
    },
    ['0 c1 host-ports', '1 c2 host-ports'],
  ],
  [
    'a limit per cell',
    { room: { c1: 900, c2: 900 }, on: ['c1', 'c2'], lrp: placement({ maxPerCell: 1 }) },
    ['0 c1 max-per-cell', '1 c2 max-per-cell'],
  ],
  [
    'sticky',
    { room: { c1: 900, c2: 900 }, on: ['c1', 'c2'], lrp: placement({ sticky: true }) },
    ['0 c1 sticky', '1 c2 sticky'],
  ],
])('%s makes the old instances stop first, one at a time', (_, fixture, expected) => {
  const outcome = planned(fixture);
  expect(firsts(outcome)).toEqual(expected);
  expect(moves(outcome)).toEqual(['0 c1>c1', '1 c2>c2']);
  expect(outcome.summary).toBe(
    '2 instances of web would be replaced, 1 at a time; 2 would be stopped before being replaced',
  );
  expect(outcome.survives?.cell).toBe(false);
});

test('capacity for one extra instance is enough, because each replaced instance frees its own', () => {
  const outcome = planned(
    { room: { c1: 200, c2: 200, c3: 100 }, on: ['c1', 'c1', 'c2', 'c2'] },
    {},
    { atOnce: 2 },
  );
  expect(outcome).toMatchObject({ unplaced: [], stopFirst: [] });
  expect(outcome.moves.map(({ index }) => index)).toEqual([0, 1, 2, 3]);
});

test('an unplaced instance does not block the update', () => {
  const cells = [buildCell('c1', { capacity: { memoryMb: 250 } })];
  const lrp = buildDesired({
    instances: 2,
    memoryMb: 100,
    placement: placementSchema.parse({ maxPerCell: 1 }),
  });
  const placementError = { message: 'no cell', cells: 1, counts: {} };
  const actual = [
    buildActual({ cellId: 'c1', state: 'RUNNING', routable: true }),
    buildActual({ index: 1, placementError }),
  ];
  const state = buildState({ desired: [lrp], actual, cells });
  const question = { kind: 'update', next: { ...lrp, generation: 2 }, atOnce: 1, stopFirst: false } as const;
  const outcome = plan(state, question, builtAt);
  expect(outcome).toMatchObject({ unplaced: [], stopFirst: [{ index: 0, code: 'max-per-cell' }] });
  expect(outcome.warnings).toEqual([
    expect.stringMatching(/^web\/1 cannot be scheduled, before or after the update: /),
  ]);
});

test('each of three cells keeps its instance', () => {
  const outcome = planned({ room: { c1: 900, c2: 900, c3: 900 }, on: ['c1', 'c2', 'c3'] });
  expect(moves(outcome)).toEqual(['0 c1>c1', '1 c2>c2', '2 c3>c3']);
  expect(outcome.survives?.text).toMatch(/at least 2 of 3/);
});

test('a single instance only stops first if stopFirst is set', () => {
  const full: Fixture = { room: { c1: 150 }, on: ['c1'] };
  const refused = planned(full);
  expect(refused.unplaced).toMatchObject([{ index: 0, refusal: { cause: { code: 'no-room' } } }]);
  expect(refused.warnings).toEqual([expect.stringMatching(/only instance of web .* Use --stop-first /)]);
  const allowed = planned(full, {}, { stopFirst: true });
  expect(firsts(allowed)).toEqual(['0 c1 no-room']);
  expect(allowed.warnings).toEqual([expect.stringMatching(/^web has only one instance, so it will be down/)]);
});

test('predicts a rollback if no cell can meet the new limits', () => {
  const outcome = planned({ room: { c1: 400, c2: 600 }, on: ['c1', 'c2'] }, { memoryMb: 5_000 });
  expect(outcome.summary).toBe(
    'web would roll back, because web/0 could not be scheduled (insufficient resources: memory)',
  );
  expect(outcome).toMatchObject({ moves: [], stopFirst: [] });
  expect(outcome.warnings).toEqual([
    expect.stringMatching(
      /^no host could run the instance, even with no other workloads: insufficient resources: memory; the closest match is c2/,
    ),
  ]);
});

test('warns if the only suitable cell is drained', () => {
  const by = { by: 'ann', at: builtAt, reason: '' };
  const specs: CellSpec[] = [{ v: 1, cellId: 'c2' as CellId, cordon: by, drain: { ...by, force: false } }];
  const outcome = planned({ room: { c1: 400, c2: 9_000 }, on: ['c2', 'c2'], specs }, { memoryMb: 5_000 });
  expect(outcome.unplaced).toHaveLength(1);
  expect(outcome.warnings).toEqual([
    'c2 could run the instance, but is unschedulable (drained by ann): skep host undrain c2',
  ]);
});

test('summarizes a canary update, and an update with no instances', () => {
  const roomy = { c1: 900, c2: 900 };
  expect(planned({ room: roomy, on: ['c1', 'c2'] }, {}, { canary: 1 }).summary).toMatch(
    /; after replacing 1, the update would wait for your approval$/,
  );
  const none = planned({ room: roomy, on: [] });
  expect(none.summary).toBe('no instance of web would be replaced');
  expect(none.survives).toBeUndefined();
});

test('plans an update of 3,000 instances', () => {
  const on = Array.from({ length: 3_000 }, (_, index) => `c${index % 10}`);
  const room = Object.fromEntries(Array.from({ length: 10 }, (_, index) => [`c${index}`, 100_000]));
  const cells = { room, on, lrp: { memoryMb: 10 } };
  expect(planned(cells, {}, { atOnce: 50 }).moves).toHaveLength(3_000);
});

describe('compared with the real brain on generated, nearly full clusters', () => {
  const outcomes = new Set<string>();
  const seeds = Array.from({ length: 20 }, (_, index) => index + 1);

  test.each(seeds)('the update ends as planned (seed %i)', (seed) => {
    const state = tight(seed);
    const next = updated(state.desired.get(web)!.value, { memoryMb: 100 + 50 * (seed % 3) });
    const outcome = plan(state, { kind: 'update', next, atOnce: 1, stopFirst: false }, builtAt);
    const expected = { hasReturned: outcome.unplaced.length > 0, hasDipped: firsts(outcome).length > 0 };
    const { places, ...played } = playUpdate(state, next, 1);
    expect(played).toEqual(expected);
    if (!expected.hasReturned) expect(outcome.moves.map(({ index, to }) => `${index} ${to}`)).toEqual(places);
    outcomes.add(JSON.stringify(expected));
  });

  test('the seeds cover all four outcomes', () => {
    expect(outcomes.size).toBe(4);
  });
});
