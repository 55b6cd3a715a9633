/** Tests that incremental cell usage matches a full recomputation, and that pending claims reserve capacity. */
import { describe, expect, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildLrpWork,
  buildState,
  buildTask,
  type ClusterRecords,
  clusterRecords,
} from '../../../../test/kit/builders.ts';
import { intBetween, type Rng, seededRng } from '../../../base/core/rng.ts';
import { allAtOnce } from '../../../base/core/steps.ts';
import type { AuctionCell } from '../../../model/auction.ts';
import { brainSettingsSchema } from '../../../model/cell-spec.ts';
import type { CellId, InstanceGuid } from '../../../model/ids.ts';
import { placementSchema } from '../../../model/placement.ts';
import type { MutableState } from '../../../store/core/fold.ts';
import { actualKey, presenceKey } from '../../../store/core/keys.ts';
import type { Touched } from '../../../store/core/state.ts';
import { KeptUsage } from './kept-usage.ts';
import { auctionCells, LateUsage } from './usage.ts';
import { resourcesOf } from './work.ts';

const a = 'a' as CellId;
const desired = [buildDesired({ memoryMb: 100, instances: 9 })];

/** A cluster state that notifies the usage trackers of its changes. */
class Fixture {
  readonly usage = new KeptUsage();
  /** Receives the same changes, but is queried less often. */
  readonly late = new LateUsage();
  readonly state: MutableState;

  constructor(records: ClusterRecords) {
    this.state = buildState(records);
  }

  put(records: ClusterRecords): void {
    const revision = this.state.revision + 1;
    const pairs = clusterRecords({ domains: [], ...records });
    const changes = pairs.map(([key, value]) => ({ key, record: { key, value, revision } }));
    this.#hear(this.state.apply(changes, revision));
  }

  remove(key: string): void {
    const revision = this.state.revision + 1;
    this.#hear(this.state.apply([{ key, record: undefined }], revision));
  }

  #hear(touched: Touched): void {
    this.usage.hear(touched, this.state);
    this.late.hear(touched);
  }

  lateCells(): AuctionCell[] {
    return allAtOnce(this.late.cells(this.state)).sort(byId);
  }

  cells(): AuctionCell[] {
    while (!this.usage.read(this.state, 2));
    return this.usage.cells(this.state).sort(byId);
  }

  memoryMb(): number | undefined {
    return this.cells().find(({ cellId }) => cellId === a)?.used.memoryMb;
  }
}

const byId = (one: AuctionCell, other: AuctionCell): number => (one.cellId < other.cellId ? -1 : 1);

const pick = <T>(rng: Rng, items: readonly T[]): T => items[intBetween(rng, 0, items.length - 1)] as T;

/** Applies one random change to a small cluster's claims, tasks, definitions, cells or cell specs. */
function change(rng: Rng, fixture: Fixture): void {
  const [guid, cellId, index] = [
    pick(rng, ['web', 'api', 'db']),
    pick(rng, ['a', 'b', 'c']),
    pick(rng, [0, 1, 2]),
  ];
  const state = pick(rng, ['CLAIMED', 'RUNNING', 'UNCLAIMED'] as const);
  const presence = pick(rng, ['ORDINARY', 'SUSPECT', 'EVACUATING'] as const);
  const where = state === 'UNCLAIMED' ? {} : { cellId };
  const retire = rng.next() < 0.3 ? { retire: { reason: 'stop', since: 0 } } : {};
  const memoryMb = pick(rng, [10, 20]);
  const notWith = pick(rng, [[], ['web'], ['db', 'api']]);
  const fixedPorts = pick(rng, [[], [{ containerPort: 80, hostPort: pick(rng, [80, 81]) }]]);
  switch (intBetween(rng, 0, 7)) {
    case 0:
    case 1:
      return fixture.put({ actual: [buildActual({ guid, index, state, presence, ...where, ...retire })] });
    case 2:
      return fixture.remove(actualKey(buildDesired({ guid }).guid, index));
    case 3:
      return fixture.put({
        desired: [
          buildDesired({ guid, memoryMb, fixedPorts, placement: placementSchema.parse({ notWith }) }),
        ],
      });
    case 4:
      return fixture.put({
        tasks: [
          buildTask({
            guid: `t${index}`,
            cellId,
            memoryMb,
            state: pick(rng, ['PENDING', 'RUNNING', 'COMPLETED']),
          }),
        ],
      });
    case 5:
      return fixture.put({ cells: [buildCell(cellId, { capacity: { memoryMb: 100 * memoryMb } })] });
    case 6:
      return fixture.remove(presenceKey(cellId as CellId));
    default:
      return fixture.put({ specs: [buildDrained(cellId)] });
  }
}

test.each(Array.from({ length: 40 }, (_, seed) => seed))(
  'incremental usage matches a full recomputation: seed %i',
  (seed) => {
    const rng = seededRng(seed);
    const settings = brainSettingsSchema.parse({ v: 1, preemption: seed % 2 === 1 });
    const fixture = new Fixture({ cells: ['a', 'b'], settings });
    for (let step = 0; step < 60; step++) {
      change(rng, fixture);
      if (rng.next() < 0.05) fixture.usage.doubt();
      if (rng.next() < 0.5) expect(fixture.cells()).toEqual(auctionCells(fixture.state).sort(byId));
      if (rng.next() < 0.1) expect(fixture.lateCells()).toEqual(auctionCells(fixture.state).sort(byId));
    }
    expect(fixture.lateCells()).toEqual(auctionCells(fixture.state).sort(byId));
    expect(fixture.cells()).toEqual(auctionCells(fixture.state).sort(byId));
  },
);

test('marks a retired instance as leaving for preemption', () => {
  const settings = brainSettingsSchema.parse({ v: 1, preemption: true });
  const running = buildActual({ state: 'RUNNING', cellId: 'a' });
  const fixture = new Fixture({ desired, actual: [running], cells: ['a'], settings });
  expect(fixture.cells()[0]?.evictable).toMatchObject([{ leaving: false }]);
  fixture.put({ actual: [{ ...running, retire: { reason: 'makes room', since: 0 } }] });
  expect(fixture.cells()[0]?.evictable).toMatchObject([{ leaving: true }]);
});

describe('room', () => {
  test('is reported once each time it grows, and only then', () => {
    const fixture = new Fixture({ desired, cells: ['a'] });
    const grew = (): boolean => {
      fixture.cells();
      return fixture.usage.takeGrown();
    };
    expect([grew(), grew()]).toEqual([true, false]);
    fixture.put({ actual: [buildActual({ state: 'CLAIMED', cellId: 'a' })] });
    expect(grew()).toBe(false);
    fixture.put({ actual: [buildActual({ state: 'RUNNING', cellId: 'a' })] });
    expect(grew()).toBe(true);
    fixture.remove(actualKey(desired[0]?.guid as never, 0));
    expect(grew()).toBe(true);
    fixture.put({ cells: [buildCell('a', { capacity: { memoryMb: 2_000 } })] });
    expect(grew()).toBe(true);
    fixture.put({ specs: [buildDrained('a')] });
    fixture.remove(presenceKey(a));
    expect(grew()).toBe(false);
    expect(fixture.cells()).toEqual([]);
  });
  test('is not reported when it is freed on an unschedulable cell', () => {
    const actual = [buildActual({ state: 'RUNNING' as const, cellId: 'a' })];
    const fixture = new Fixture({ desired, actual, cells: ['a'], specs: [buildDrained('a')] });
    fixture.cells();
    fixture.usage.takeGrown();
    fixture.remove(actualKey(desired[0]?.guid as never, 0));
    expect(fixture.usage.takeGrown()).toBe(false);
    fixture.put({ cells: [buildCell('a', { engine: { ok: true, name: 'podman' } })] });
    expect(fixture.memoryMb()).toBe(0);
  });
});

describe('a pending claim', () => {
  const work = { ...buildLrpWork('web', 0, 100), resources: resourcesOf({ memoryMb: 100, diskMb: 512 }) };
  const key = actualKey(work.guid, 0);
  const waits = { desired, actual: [buildActual()], cells: ['a'] };

  function claimed(): Fixture {
    const fixture = new Fixture(waits);
    fixture.cells();
    fixture.usage.takeGrown();
    fixture.usage.claim(a, key, work);
    return fixture;
  }

  test('reserves capacity immediately, and is not counted twice once stored', () => {
    const fixture = claimed();
    expect(fixture.memoryMb()).toBe(100);
    fixture.put({ actual: [buildActual({ state: 'CLAIMED', cellId: 'a' })] });
    expect([fixture.memoryMb(), fixture.usage.tentativeCount]).toEqual([100, 0]);
    expect(fixture.cells()).toEqual(auctionCells(fixture.state));
  });
  test("uses the current definition's resources once it is stored", () => {
    const fixture = claimed();
    fixture.put({ desired: [buildDesired({ memoryMb: 150, instances: 9 })] });
    expect(fixture.memoryMb()).toBe(100);
    fixture.put({ actual: [buildActual({ state: 'CLAIMED', cellId: 'a' })] });
    expect([fixture.memoryMb(), fixture.usage.tentativeCount]).toEqual([150, 0]);
  });
  test('is counted as running if it is first seen as RUNNING', () => {
    const fixture = claimed();
    fixture.put({ actual: [buildActual({ state: 'RUNNING', cellId: 'a' })] });
    expect(fixture.cells()).toEqual(auctionCells(fixture.state));
  });
  test('keeps its reservation when its cell is reloaded, lost or reconnected', () => {
    const fixture = claimed();
    fixture.usage.doubt();
    expect(fixture.memoryMb()).toBe(100);
    fixture.remove(presenceKey(a));
    expect(fixture.cells()).toEqual([]);
    fixture.put({ cells: ['a'] });
    expect(fixture.memoryMb()).toBe(100);
  });
  test('keeps its reservation through unrelated changes to its record', () => {
    const fixture = claimed();
    fixture.put({ actual: [buildActual({ modificationIndex: 7 })], desired });
    expect(fixture.memoryMb()).toBe(100);
  });
  test('releases its capacity if it is rejected, and reports the growth', () => {
    const fixture = claimed();
    fixture.usage.giveBack(fixture.state, a, key);
    expect([fixture.memoryMb(), fixture.usage.takeGrown()]).toEqual([0, true]);
  });
  test('releases its capacity on settle if it never appeared in the state', () => {
    const fixture = claimed();
    fixture.usage.settle(fixture.state);
    expect([fixture.memoryMb(), fixture.usage.tentativeCount]).toEqual([0, 0]);
  });
  test('defers to the state if its write outcome is unknown', () => {
    const fixture = claimed();
    fixture.usage.forget();
    expect(fixture.memoryMb()).toBe(0);
    const instanceGuid = 'i' as InstanceGuid;
    fixture.put({ actual: [buildActual({ state: 'CLAIMED', cellId: 'a', instanceGuid })] });
    expect(fixture.memoryMb()).toBe(100);
  });
});
