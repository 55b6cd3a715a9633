/** Tests reachability on a virtual clock, with responsive, unresponsive and reconnecting cells. */
import { beforeEach, expect, test } from 'vitest';
import { type SocketPair, socketPair } from '../../../test/kit/socket-pair.ts';
import { type VirtualClock, virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { CellId } from '../../model/ids.ts';
import { CellContactTracker } from './cell-contacts.ts';

const [a, b] = ['a', 'b'] as [CellId, CellId];
const { signal } = new AbortController();
/** Longer than the server's startup grace period. */
const settledMs = 10_000;

let clock: VirtualClock;
let hearing: CellContactTracker;

beforeEach(async () => {
  clock = virtualClock();
  hearing = new CellContactTracker(clock);
});

/** Connects each cell after the startup grace period. */
async function links(...cells: CellId[]): Promise<SocketPair[]> {
  await clock.advance(settledMs);
  return cells.map((cellId) => {
    const pair = socketPair();
    hearing.opened(cellId, pair.left);
    return pair;
  });
}

/** Returns the unreachable cells and how long the check took. */
async function ask(...cells: CellId[]): Promise<{ unheard: CellId[]; tookMs: number }> {
  const askedAt = clock.now();
  let tookMs = -1;
  const asked = hearing.unheard(cells, { signal }).then((unheard) => {
    tookMs = clock.now() - askedAt;
    return [...unheard];
  });
  await clock.advance(600);
  return { unheard: await asked, tookMs };
}

test('reports responsive cells as reachable without waiting', async () => {
  await links(a, b);
  await clock.advance(60_000);
  expect(await ask(a, b)).toEqual({ unheard: [], tookMs: 0 });
});

test('a message from a cell marks it reachable and defers the next ping, even after a missed ping', async () => {
  const [pair] = await links(a);
  await clock.advance(60_000);
  pair?.silence();
  hearing.heard(a);
  expect(await ask(a)).toEqual({ unheard: [], tookMs: 0 });
  expect(await ask(a)).toEqual({ unheard: [a], tookMs: 500 });
  hearing.heard(a);
  expect(await ask(a)).toEqual({ unheard: [], tookMs: 0 });
});

test('waits half a second, only once, for a connected but unresponsive host', async () => {
  const [, second] = await links(a, b);
  await clock.advance(60_000);
  second?.silence();
  expect(await ask(a, b)).toEqual({ unheard: [b], tookMs: 500 });
  expect(await ask(a, b)).toEqual({ unheard: [b], tookMs: 0 });
  await clock.advance(5_000);
  expect(await ask(a, b)).toEqual({ unheard: [b], tookMs: 0 });
});

test('an unresponsive cell stays unreachable after it disconnects', async () => {
  const [pair] = await links(a);
  await clock.advance(60_000);
  pair?.silence();
  await ask(a);
  await clock.advance(2_000);
  await ask(a);
  hearing.ended(a);
  await clock.advance(500);
  expect(await ask(a)).toEqual({ unheard: [a], tookMs: 0 });
});

test('a disconnected cell gets a short grace period and is reachable as soon as it reconnects', async () => {
  await links(a);
  hearing.ended(a);
  await clock.advance(200);
  expect((await ask(a)).unheard).toEqual([]);
  expect((await ask(a)).unheard).toEqual([a]);
  hearing.opened(a, socketPair().left);
  expect((await ask(a)).unheard).toEqual([]);
});

test('skips the grace period when the agent announced its shutdown', async () => {
  await links(a);
  hearing.ended(a, true);
  expect(await ask(a)).toEqual({ unheard: [a], tookMs: 0 });
  hearing.opened(a, socketPair().left);
  expect((await ask(a)).unheard).toEqual([]);
});

test('assumes a cell that stays present without a connection is connected to another server', async () => {
  await links(a);
  hearing.ended(a);
  await clock.advance(11_000);
  expect((await ask(a)).unheard).toEqual([a]);
  await clock.advance(1_000);
  expect((await ask(a)).unheard).toEqual([]);
});

test('gives cells four seconds to connect after the server starts', async () => {
  expect((await ask(a)).unheard).toEqual([]);
  await clock.advance(3_000);
  expect((await ask(a)).unheard).toEqual([]);
  await clock.advance(1_500);
  expect((await ask(a)).unheard).toEqual([a]);
});

test('the startup grace period does not apply to a cell that has disconnected', async () => {
  hearing.opened(a, socketPair().left);
  hearing.ended(a);
  await clock.advance(1_000);
  expect((await ask(a)).unheard).toEqual([a]);
});

test('resets the state of a cell that leaves and returns', async () => {
  await links(a);
  hearing.ended(a);
  await clock.advance(5_000);
  await ask();
  expect((await ask(a)).unheard).toEqual([]);
});

test('the caller can abort the check', async () => {
  const [pair] = await links(a);
  await clock.advance(60_000);
  pair?.silence();
  const over = new AbortController();
  const asked = hearing.unheard([a], { signal: over.signal });
  over.abort(new Error('the term is over'));
  await expect(asked).rejects.toThrow('the term is over');
});
