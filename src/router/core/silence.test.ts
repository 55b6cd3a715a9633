import { expect, test } from 'vitest';
import type { ListedCell } from '../../api/networking/service-list.ts';
import type { CellId } from '../../model/ids.ts';
import { Silence } from './silence.ts';

const [b, c, d] = ['b', 'c', 'd'] as CellId[] as [CellId, CellId, CellId];
const cells = (lost?: CellId): Map<CellId, ListedCell> =>
  new Map([b, c, d].map((cell) => [cell, { cell, address: cell, ...(cell === lost ? { lost: true } : {}) }]));

function silenceOf(neighbours: readonly CellId[], dumb: readonly CellId[], rounds: number): Silence {
  const silence = new Silence();
  silence.watch(neighbours);
  for (const cell of neighbours) silence.answered(cell);
  for (let round = 0; round < rounds; round++) {
    for (const cell of neighbours) {
      silence.asked(cell);
      if (!dumb.includes(cell)) silence.answered(cell);
    }
  }
  return silence;
}

test.each([
  [[b, c, d], [c], 3, [], []],
  [[b, c, d], [c], 4, [c], [c]],
  [[b, c, d], [b, c], 4, [b, c], [b, c]],
  [[b, c, d], [b, c, d], 4, [b, c, d], []],
  [[b, c], [b, c], 4, [b, c], []],
  [[b], [b], 4, [b], [b]],
])('classifies neighbours %j when %j miss %i probes', (neighbours, dumb, rounds, unanswered, believed) => {
  const silence = silenceOf(neighbours, dumb, rounds);
  expect(silence.unanswered(cells())).toEqual(unanswered);
  expect(silence.believed(unanswered)).toEqual(believed);
});

test('one response resets the count, and unsent probes are not counted', () => {
  const silence = silenceOf([b], [b], 3);
  silence.asked(b);
  silence.notAsked(b);
  expect(silence.unanswered(cells())).toEqual([]);
  silence.asked(b);
  expect(silence.unanswered(cells())).toEqual([b]);
  silence.answered(b);
  expect(silence.unanswered(cells())).toEqual([]);
});

test('assumes a host that never responded is firewalled, unless its agent is also lost', () => {
  const silence = new Silence();
  silence.watch([b]);
  for (let round = 0; round < 9; round++) silence.asked(b);
  expect(silence.unanswered(cells())).toEqual([]);
  expect(silence.unanswered(cells(b))).toEqual([b]);
  silence.watch([c]);
  silence.watch([b, c]);
  expect(silence.unanswered(cells(b))).toEqual([]);
});
