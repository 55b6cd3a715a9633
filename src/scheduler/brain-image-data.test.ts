/** Tests the placement of instances with data in an image `VOLUME`. */
import { expect, onTestFinished, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../test/kit/builders.ts';
import { LrpPlay } from '../../test/kit/cli/lrp-play.ts';
import { brainBench, ordinary, soonMs } from '../../test/kit/scheduler/brain-bench.ts';
import type { ActualLrp } from '../model/actual-lrp.ts';
import type { CellId } from '../model/ids.ts';
import type { ImageData } from '../model/image-data.ts';
import { presenceKey } from '../store/core/keys.ts';

const dataOn = (cellId: string): ImageData => ({
  cellId: cellId as CellId,
  folders: [{ path: '/data', place: 'container' }],
});

/** Without data, the auction would choose a. */
async function benchWith(actual: ActualLrp, memoryMb = 1_024) {
  const cells = [
    buildCell('a', { capacity: { memoryMb: 8_192 } }),
    buildCell('b', { capacity: { memoryMb } }),
  ];
  const desired = [buildDesired({ memoryMb: 600 })];
  const bench = await brainBench(onTestFinished, { desired, actual: [actual], cells });
  await bench.lead();
  await bench.clock.advance(soonMs);
  return bench;
}

test.each([
  ['it has no data', undefined, 1_024, 'a'],
  ['b has its data', dataOn('b'), 1_024, 'b'],
  ['b has its data, but no capacity', dataOn('b'), 500, 'a'],
])('chooses a cell after a crash when %s', async (_, imageData, memoryMb, cellId) => {
  const { state } = await benchWith(buildActual({ crashCount: 1, imageData }), memoryMb);
  expect(ordinary(state)).toMatchObject({ state: 'CLAIMED', cellId });
});

test('replaces the instance elsewhere when its host is lost', async () => {
  const bench = await benchWith(buildActual({ state: 'RUNNING', cellId: 'b', imageData: dataOn('b') }));
  await bench.change(presenceKey('b' as CellId), undefined);
  await bench.clock.advance(soonMs);
  expect(ordinary(bench.state)).toMatchObject({ state: 'CLAIMED', cellId: 'a', imageData: dataOn('b') });
});

test('stops the old instance first in a restart, but not in an update', () => {
  const actual = [buildActual({ state: 'RUNNING', cellId: 'b', routable: true, imageData: dataOn('b') })];
  const play = () => new LrpPlay({ room: { a: 2, b: 2 }, on: ['b'], records: { actual } });
  const [restarted, updated] = [play(), play()];
  restarted.restart();
  restarted.decide().now += 10_000;
  expect(restarted.decide().records.map(({ value }) => value.retire !== undefined)).toEqual([true]);
  updated.update();
  expect(updated.decide().slots(0).evacuating?.value).toMatchObject({ state: 'RUNNING', routable: true });
});
