/** Tests how the brain writes replacements for a lost cell, and what it defers under load. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../test/kit/builders.ts';
import { record } from '../../test/kit/recording-observer.ts';
import { brainBench, events, ordinary, soonMs, suspect, web } from '../../test/kit/scheduler/brain-bench.ts';
import { defaults } from '../model/defaults.ts';
import type { CellId } from '../model/ids.ts';
import { actualKey, presenceKey } from '../store/core/keys.ts';
import type { BrainObserver } from './ports.ts';

/** `web` runs on cell a, which is then lost. The auction waits until the test calls `auction`. */
async function loss(desired = buildDesired(), other = buildCell('b')) {
  const asked = Promise.withResolvers<ReadonlySet<CellId>>();
  const actual = [buildActual({ state: 'RUNNING', cellId: 'a' })];
  const ear = { unheard: () => asked.promise };
  const b = await brainBench(onTestFinished, { desired: [desired], actual, cells: ['a', other] }, { ear });
  await b.lead();
  await b.clock.advance(soonMs);
  const seen = record(b.bbs);
  onTestFinished(() => seen.stop());
  await b.change(presenceKey('a' as CellId), undefined);
  await b.clock.advance(soonMs);
  const auction = async (): Promise<void> => {
    asked.resolve(new Set());
    await b.clock.advance(soonMs);
  };
  const writes = () =>
    seen.batches.filter(({ changes }) => changes.some(({ key }) => key === actualKey(web, 0)));
  return { b, auction, writes };
}

test('marks the instance suspect and places its replacement in one write', async () => {
  const { b, auction, writes } = await loss();
  await auction();
  expect(writes()).toHaveLength(1);
  expect(suspect(b.state)).toMatchObject({ state: 'RUNNING', cellId: 'a' });
  expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', cellId: 'b' });
  expect(ordinary(b.state)?.epoch).not.toBe(suspect(b.state)?.epoch);
  const types = [...b.state.events.values()].map(({ type }) => type);
  expect(types.slice(-3)).toEqual(['cell.lost', 'instance.suspect', 'instance.placed']);
  expect(b.brain.stats()).toMatchObject({ decisions: 1, placed: 1, conflicts: 0, unplaced: 0 });
});

test('without capacity, one write records the reason, and the replacement is placed later', async () => {
  const { b, auction, writes } = await loss(
    buildDesired({ memoryMb: 600 }),
    buildCell('b', { capacity: { memoryMb: 500 } }),
  );
  await auction();
  expect(writes()).toHaveLength(1);
  expect(suspect(b.state)?.cellId).toBe('a');
  expect(ordinary(b.state)?.placementError?.message).toBe('insufficient resources: memory');
  await b.put({ cells: ['c'] });
  await b.clock.advance(soonMs);
  expect(ordinary(b.state)).toMatchObject({ state: 'CLAIMED', cellId: 'c' });
  expect(events(b.state, 'instance.suspect')).toHaveLength(1);
});

test('a cell that returns before the auction keeps its instance', async () => {
  const { b, auction, writes } = await loss();
  await b.put({ cells: ['a'] });
  await auction();
  expect(writes()).toEqual([]);
  expect(b.brain.stats()).toMatchObject({ decisions: 0, unplaced: 0 });
});

test('a cell that returns after the auction, but before its write, keeps its instance', async () => {
  const { b, auction, writes } = await loss();
  const commit = b.bbs.commit.bind(b.bbs);
  vi.spyOn(b.bbs, 'commit').mockImplementationOnce(async (mutations, options) => {
    await b.put({ cells: ['a'] });
    return commit(mutations, options);
  });
  await auction();
  expect(b.state.cells.size).toBe(2);
  expect(writes()).toEqual([]);
});

test('an LRP that is scaled to 0 before the auction gets no replacement', async () => {
  const { b, auction } = await loss();
  await b.put({ desired: [buildDesired({ instances: 0 })] });
  await auction();
  expect(b.state.actual.has(web)).toBe(false);
  expect(b.brain.stats().placed).toBe(0);
});

test('runs a full pass on every fourth sweep when busy, and on every sweep when idle', async () => {
  const sweeps: boolean[] = [];
  const nothing = (): void => undefined;
  const passed: BrainObserver['passed'] = ({ sweep, full }) => void (sweep && sweeps.push(full));
  const observers = [{ explainMax: 0, decided: nothing, placed: nothing, refused: nothing, passed }];
  const b = await brainBench(onTestFinished, {}, { observers });
  await b.lead();
  await b.clock.advance(soonMs);
  const desired = Array.from({ length: 5_001 }, (_, at) => buildDesired({ guid: `web-${at}`, instances: 0 }));
  for (let round = 0; round < 5; round++) {
    await b.put({ desired });
    await b.clock.advance(defaults.convergeSweepMs);
  }
  await b.clock.advance(2 * defaults.convergeSweepMs);
  expect(sweeps).toEqual([true, false, false, false, true, false, true, true]);
});
