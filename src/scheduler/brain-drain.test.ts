/** Tests drains and the storm guard, including across leader changes. */
import { describe, expect, onTestFinished, test } from 'vitest';
import {
  buildActual,
  buildCell,
  buildDesired,
  buildDrained,
  buildTask,
  builtAt,
} from '../../test/kit/builders.ts';
import {
  type BrainBench,
  brainBench,
  claims,
  events,
  ordinary,
  soonMs,
  suspect,
  web,
} from '../../test/kit/scheduler/brain-bench.ts';
import { brainSettingsSchema } from '../model/cell-spec.ts';
import { defaults } from '../model/defaults.ts';
import type { CellId, ProcessGuid } from '../model/ids.ts';
import { encode } from '../store/core/codec.ts';
import { cellSpecKey, presenceKey } from '../store/core/keys.ts';

/** Simulates the cells: makes claimed instances ready and removes retired ones. */
async function playCells({ bbs, state, clock }: BrainBench): Promise<void> {
  const signal = new AbortController().signal;
  for (const indexes of state.actual.values()) {
    for (const slots of indexes.values()) {
      for (const record of [slots.ordinary, slots.evacuating]) {
        if (record?.value.retire !== undefined) {
          await bbs.commit([{ compare: [], puts: [], deletes: [record.key] }], { signal });
        } else if (record?.value.state === 'CLAIMED') {
          const value = encode('actual', {
            ...record.value,
            state: 'RUNNING',
            routable: true,
            since: clock.now(),
          });
          await bbs.commit([{ compare: [], puts: [{ key: record.key, value }] }], { signal });
        }
      }
    }
  }
  await clock.settle();
}

const evacuating = ({ state }: BrainBench, index = 0) => state.actual.get(web)?.get(index)?.evacuating?.value;
const running = (index: number, cellId: string) =>
  buildActual({ index, state: 'RUNNING', cellId, routable: true });

describe('draining a cell', () => {
  test('[diego 236, 245, 249] starts the replacement, then stops the old instance and reports completion', async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired()],
      actual: [running(0, 'a')],
      cells: ['a', 'b'],
    });
    await b.lead();
    await b.clock.advance(soonMs);
    await b.put({ specs: [buildDrained('a')] });
    await b.clock.advance(soonMs);
    expect(evacuating(b)).toMatchObject({ state: 'RUNNING', cellId: 'a', presence: 'EVACUATING' });
    expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', cellId: 'b' });
    expect(events(b.state, 'instance.evacuating')).toEqual([
      'web/0: host a is being drained; a replacement will start on another host',
    ]);
    expect(events(b.state, 'cell.drained')).toEqual([]);
    await playCells(b);
    await b.clock.advance(soonMs);
    expect(evacuating(b)).toMatchObject({ routable: false, turnedAwayAt: expect.any(Number) });
    await b.clock.advance(defaults.turnAwayMs);
    expect(evacuating(b)?.retire?.reason).toBe('its replacement is running on b');
    await playCells(b);
    await b.clock.advance(soonMs);
    expect(claims(b.state)).toEqual({ b: 1 });
    expect(events(b.state, 'cell.drained')).toEqual([
      'a: is drained: no instances or tasks remain on the host',
    ]);
    expect(b.state.cellSpecs.get('a' as CellId)?.value.drain?.doneAt).toBe(b.clock.now() - soonMs);
  });

  test('[diego 252] blocks placement until it is lifted, and reports who drained the cell', async () => {
    const b = await brainBench(onTestFinished, { cells: ['a'], specs: [buildDrained('a')] });
    await b.lead();
    await b.put({ desired: [buildDesired()] });
    await b.clock.advance(soonMs);
    expect(JSON.stringify(ordinary(b.state)?.placementError)).toContain('drained by uid 0: disk swap');
    await b.change(cellSpecKey('a' as CellId), undefined);
    await b.clock.advance(soonMs);
    expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', cellId: 'a' });
  });

  test('respects maxParallel across a leader change, and completes', async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired({ instances: 5, memoryMb: 10 })],
      actual: [0, 1, 2, 3, 4].map((index) => running(index, 'a')),
      cells: ['a', 'b'],
      specs: [buildDrained('a', { maxParallel: 2 })],
    });
    const moving = () =>
      [0, 1, 2, 3, 4].filter(
        (index) => evacuating(b, index)?.retire === undefined && evacuating(b, index) !== undefined,
      );
    const first = await b.lead();
    await b.clock.advance(soonMs);
    expect(moving()).toEqual([0, 1]);
    first.stop();
    await first.ended;
    await b.lead();
    await b.clock.advance(soonMs);
    expect(moving()).toEqual([0, 1]);
    for (let round = 0; round < 6; round++) {
      await playCells(b);
      await b.clock.advance(defaults.turnAwayMs + soonMs);
      expect(moving().length).toBeLessThanOrEqual(2);
    }
    expect(claims(b.state)).toEqual({ b: 5 });
    expect(events(b.state, 'cell.drained')).toHaveLength(1);
  });

  test('is not blocked by an instance that cannot be placed elsewhere', async () => {
    const big = buildDesired({ guid: 'big', memoryMb: 900 });
    const b = await brainBench(onTestFinished, {
      desired: [big, buildDesired({ instances: 3, memoryMb: 10 })],
      actual: [
        buildActual({ guid: 'big', state: 'RUNNING', cellId: 'a', routable: true }),
        ...[0, 1, 2].map((index) => running(index, 'a')),
      ],
      cells: ['a', buildCell('b', { capacity: { memoryMb: 500 } })],
      specs: [buildDrained('a', { maxParallel: 1 })],
    });
    await b.lead();
    for (let round = 0; round < 8; round++) {
      await b.clock.advance(defaults.turnAwayMs + soonMs);
      await playCells(b);
    }
    expect(claims(b.state)).toEqual({ a: 1, b: 3 });
    expect(b.state.actual.get('big' as ProcessGuid)?.get(0)?.evacuating?.value.state).toBe('RUNNING');
  });

  test('keeps an unplaceable instance until the deadline, then stops it and fails tasks', async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired()],
      actual: [running(0, 'a')],
      tasks: [buildTask({ state: 'RUNNING', cellId: 'a', attempt: 'x' })],
      cells: ['a'],
    });
    await b.lead();
    await b.put({ specs: [buildDrained('a', { deadlineAt: builtAt + 60_000 })] });
    await b.clock.advance(59_000);
    expect(evacuating(b)?.retire).toBeUndefined();
    await b.clock.advance(2_000);
    expect(evacuating(b)?.retire?.reason).toContain('timed out draining');
    expect(events(b.state, 'task.completed')).toEqual(['job: failed: cell was drained before completion']);
  });

  test('[diego 118, 238] moves instances to the remaining cell without downtime', async () => {
    const actual = [running(0, 'a'), running(1, 'b'), running(2, 'b')];
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired({ instances: 3 })],
      actual,
      cells: ['a', 'b'],
    });
    await b.lead();
    await b.put({ specs: [buildDrained('b')] });
    const ready = () =>
      [0, 1, 2].filter(
        (index) => ordinary(b.state, index)?.routable === true || evacuating(b, index) !== undefined,
      );
    for (let step = 0; step < 4; step++) {
      await b.clock.advance(soonMs);
      expect(ready()).toEqual([0, 1, 2]);
      await playCells(b);
      expect(ready()).toEqual([0, 1, 2]);
    }
    expect(claims(b.state)).toEqual({ a: 3 });
  });

  test('keeps still-running instances in place when it is cancelled', async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired()],
      actual: [running(0, 'a')],
      cells: ['a', 'b'],
      specs: [buildDrained('a')],
    });
    await b.lead();
    await b.clock.advance(soonMs);
    expect(ordinary(b.state)?.cellId).toBe('b');
    await b.change(cellSpecKey('a' as CellId), undefined);
    await b.clock.advance(soonMs);
    expect(evacuating(b)).toBeUndefined();
    expect(ordinary(b.state)).toMatchObject({ state: 'RUNNING', cellId: 'a', presence: 'ORDINARY' });
  });
});

describe('the storm guard', () => {
  const cells = ['a', 'b', 'c', 'd'];
  const lose = async (b: BrainBench, ...lost: string[]): Promise<void> => {
    for (const cellId of lost) await b.change(presenceKey(cellId as CellId), undefined);
    await b.clock.advance(soonMs);
  };
  const stormy = async () => {
    const actual = ['a', 'b', 'c'].map((cellId, index) => running(index, cellId));
    const b = await brainBench(onTestFinished, { desired: [buildDesired({ instances: 3 })], actual, cells });
    const term = await b.lead();
    await b.clock.advance(soonMs);
    await lose(b, 'a', 'b', 'c');
    return { b, term };
  };

  test('pauses replacements and logs one event, even across a leader change', async () => {
    const { b, term } = await stormy();
    const held = () => [0, 1, 2].map((index) => [suspect(b.state, index)?.cellId, ordinary(b.state, index)]);
    const all = [
      ['a', undefined],
      ['b', undefined],
      ['c', undefined],
    ];
    expect(held()).toEqual(all);
    expect(events(b.state, 'brain.storm')).toEqual([
      expect.stringContaining('default: 3 of 4 hosts in zone default were lost at once'),
    ]);
    term.stop();
    await term.ended;
    await b.lead();
    await b.clock.advance(10 * 60_000);
    expect(held()).toEqual(all);
    expect(events(b.state, 'brain.storm')).toHaveLength(1);
  });

  test("resumes replacements when enough cells reconnect, and keeps those cells' instances", async () => {
    const { b } = await stormy();
    await b.put({ cells: ['a'] });
    await b.clock.advance(soonMs);
    expect(ordinary(b.state, 0)).toMatchObject({ state: 'RUNNING', cellId: 'a' });
    // The other partitioned cells get one lease period and a sweep to reconnect too.
    expect([ordinary(b.state, 1), ordinary(b.state, 2)]).toEqual([undefined, undefined]);
    await b.clock.advance(defaults.presenceTtlMs + defaults.convergeSweepMs);
    expect(ordinary(b.state, 1)).toMatchObject({ state: 'CLAIMED' });
    expect(ordinary(b.state, 2)).toMatchObject({ state: 'CLAIMED' });
  });

  test('replaces nothing when the partitioned cells reconnect one by one', async () => {
    const { b } = await stormy();
    for (const cellId of ['a', 'b', 'c']) {
      await b.put({ cells: [cellId] });
      await b.clock.advance(1_000);
    }
    await b.clock.advance(defaults.presenceTtlMs + defaults.convergeSweepMs);
    const kept = [0, 1, 2].map((index) => ordinary(b.state, index));
    expect(kept.map((one) => [one?.state, one?.cellId])).toEqual(
      ['a', 'b', 'c'].map((cell) => ['RUNNING', cell]),
    );
  });

  test('resumes replacements permanently when an operator confirms the loss', async () => {
    const { b } = await stormy();
    await b.put({
      settings: brainSettingsSchema.parse({ v: 1, stormConfirmedUntil: b.clock.now() + 60_000 }),
    });
    await b.clock.advance(soonMs);
    expect(claims(b.state)['d']).toBe(3);
    await b.clock.advance(10 * 60_000);
    expect(claims(b.state)['d']).toBe(3);
  });

  test('also pauses replacements that were still unplaced when the storm began', async () => {
    const actual = [running(0, 'a'), running(1, 'b')];
    const desired = [
      buildDesired({ instances: 2, memoryMb: 600 }),
      buildDesired({ guid: 'big', memoryMb: 600 }),
    ];
    const b = await brainBench(onTestFinished, {
      desired,
      actual: [...actual, buildActual({ guid: 'big', state: 'RUNNING', cellId: 'd', routable: true })],
      cells,
    });
    await b.lead();
    await b.clock.advance(soonMs);
    const cordon = { by: 'uid 0', at: builtAt, reason: '' };
    await b.put({ specs: [{ v: 1, cellId: 'c' as CellId, cordon }] });
    await lose(b, 'a');
    expect(ordinary(b.state)?.placementError).toBeDefined();
    await lose(b, 'b', 'c');
    await b.put({ desired: [{ ...buildDesired({ guid: 'big', memoryMb: 600 }), removedAt: builtAt }] });
    await b.clock.advance(soonMs);
    await playCells(b);
    await b.clock.advance(60_000);
    expect(claims(b.state)).toMatchObject({ a: 1, b: 1 });
    expect(claims(b.state)['d']).toBeUndefined();
  });

  test('does not trigger when two of four cells are lost', async () => {
    const b = await brainBench(onTestFinished, {
      desired: [buildDesired()],
      actual: [running(0, 'a')],
      cells,
    });
    await b.lead();
    await b.clock.advance(soonMs);
    await lose(b, 'a', 'b');
    expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED' });
    expect(events(b.state, 'brain.storm')).toEqual([]);
  });
});
