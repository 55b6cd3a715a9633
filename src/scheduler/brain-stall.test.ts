/** Tests that a server does not mark cells as lost for leases that expired while it, or its etcd, was stalled. */
import { expect, onTestFinished, test } from 'vitest';
import { buildActual, buildCell, buildDesired } from '../../test/kit/builders.ts';
import { brainBench, events } from '../../test/kit/scheduler/brain-bench.ts';
import { defaults } from '../model/defaults.ts';
import type { CellId } from '../model/ids.ts';
import { presenceKey } from '../store/core/keys.ts';

const own = 'server-a';
const cells = [own, 'b'];

async function leading() {
  const actual = cells.map((cellId, index) => buildActual({ index, state: 'RUNNING', cellId }));
  const records = { desired: [buildDesired({ instances: 2 })], actual, cells: [...cells, 'spare'] };
  const b = await brainBench(onTestFinished, records, { isNew: true });
  const term = await b.lead();
  await b.clock.advance(defaults.convergeSweepMs);
  const lose = async (...lost: string[]) => {
    for (const cellId of lost) await b.change(presenceKey(cellId as CellId), undefined);
  };
  const returnLate = async (...back: string[]) => {
    await b.clock.advance(defaults.presenceTtlMs - 1_000);
    await b.put({ cells: back.map((cellId) => buildCell(cellId)) });
    await b.clock.advance(defaults.convergeSweepMs);
  };
  const losses = () => [...events(b.state, 'cell.lost'), ...events(b.state, 'instance.suspect')].length;
  return { b, term, lose, returnLate, losses };
}

test('a leader whose own cell has lost its lease waits for it and for the others', async () => {
  const { lose, returnLate, losses } = await leading();
  await lose(...cells);
  await returnLate(...cells);
  expect(losses()).toBe(0);
});

test('a re-elected leader waits for cells whose leases expired between its terms', async () => {
  const { b, term, lose, returnLate, losses } = await leading();
  term.stop();
  await term.ended;
  await lose('b');
  await b.lead();
  await returnLate('b');
  expect(losses()).toBe(0);
});

test("the leader's own cell is marked lost after one more lease, without delaying later losses", async () => {
  const { b, lose, losses } = await leading();
  await lose(own);
  await b.clock.advance(defaults.presenceTtlMs + 1_000);
  expect(losses()).toBe(2);
  await lose('b');
  await b.clock.advance(1_000);
  expect(events(b.state, 'cell.lost')).toHaveLength(2);
});
