/** Tests how the placer writes claims and recovers from failed writes. */
import { expect, test } from 'vitest';
import { buildActual, buildCell, buildDesired, buildState } from '../../test/kit/builders.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { SkepError } from '../base/core/errors.ts';
import { seededRng } from '../base/core/rng.ts';
import type { Bbs, Mutation, MutationOutcome } from '../store/bbs.ts';
import { lrpWork } from './core/auction/work.ts';
import { Placer } from './placer.ts';
import { TermWriter } from './term-writer.ts';

/**
 * Sets up pending LRPs of 600 MiB each. By default there are two, and one cell of 1,000 MiB.
 * @param answer the store's response to a claim
 */
function fixture(
  answer: (mutation: Mutation) => MutationOutcome,
  guids = ['api', 'web'],
  cells = [buildCell('a')],
) {
  const desired = guids.map((guid) => buildDesired({ guid, memoryMb: 600 }));
  const state = buildState({ desired, actual: guids.map((guid) => buildActual({ guid })), cells });
  const commit: Bbs['commit'] = (mutations) => Promise.resolve(mutations).then((all) => all.map(answer));
  const clock = virtualClock();
  const { signal } = new AbortController();
  const fence = { key: 'leader', revision: 1 };
  const expectNothing = (): void => undefined;
  const writer = new TermWriter({
    bbs: { commit } as Bbs,
    clock,
    rng: seededRng(1),
    fence,
    expect: expectNothing,
    signal,
  });
  const nothing = (): Promise<void> => Promise.resolve();
  const placer = new Placer({
    clock,
    rng: seededRng(2),
    writer,
    caughtUp: nothing,
    signal,
    unheard: () => Promise.resolve(new Set()),
    observers: [],
    decided: () => undefined,
  });
  void placer.add(desired.map((lrp) => lrpWork(lrp, 0)));
  return { placer, state };
}

const written: MutationOutcome = { committed: true, revision: 7 };
const isOf = (guid: string, { puts: [put] }: Mutation): boolean => put?.key.includes(`/${guid}/`) === true;

test('a conflicting claim releases its capacity for the next auction', async () => {
  const { placer, state } = fixture((mutation) => (isOf('api', mutation) ? { committed: false } : written));
  await placer.place(state, false);
  expect(placer.waitingCount).toBe(1);
  await placer.place(state, false);
  expect([placer.waitingCount, placer.placedCount]).toEqual([0, 1]);
});

test('reloads the cells after a write with an unknown outcome', async () => {
  let isUp = false;
  const { placer, state } = fixture(() => {
    if (!isUp) throw new SkepError('Unavailable', 'no quorum');
    return written;
  });
  await expect(placer.place(state, false)).rejects.toThrow('no quorum');
  isUp = true;
  // Nothing was written, so the state still shows the capacity as free.
  await placer.place(state, false);
  expect(placer.placedCount).toBe(1);
});

test('many claims are written cell by cell, so that each cell needs few messages', async () => {
  const order: (string | undefined)[] = [];
  const note = ({ puts: [put] }: Mutation): MutationOutcome => {
    const { cellId } = JSON.parse(put?.value ?? '{}') as { cellId?: string };
    if (cellId !== order.at(-1)) order.push(cellId);
    return written;
  };
  const capacity = { memoryMb: 1_000_000, diskMb: 1_000_000, containers: 1_000 };
  const guids = Array.from({ length: 1_500 }, (_, place) => `web-${place}`);
  const { placer, state } = fixture(
    note,
    guids,
    ['a', 'b', 'c'].map((id) => buildCell(id, { capacity })),
  );
  await placer.place(state, false);
  expect(placer.placedCount).toBe(1_500);
  expect(order).toEqual(['a', 'b', 'c']);
});
