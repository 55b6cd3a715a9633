import { expect, test } from 'vitest';
import { socketPair } from '../../test/kit/socket-pair.ts';
import { virtualClock } from '../../test/kit/virtual-clock.ts';
import { packFrame } from '../api/cells/stream-frames.ts';
import { SkepError } from '../base/core/errors.ts';
import type { CellId } from '../model/ids.ts';
import { askCells, toEach } from './ask-cell.ts';

/** Each cell replies with `text` after `afterMs`. A cell without `text` is not connected. */
function ask(cells: readonly { afterMs: number; text?: string }[]) {
  const clock = virtualClock();
  const stop = new AbortController();
  const streams = { open: 0, most: 0, ever: 0 };
  const dispatcher = {
    async openStream(cellId: CellId) {
      const { afterMs = 0, text } = cells[Number(cellId)] ?? {};
      if (text === undefined) throw new SkepError('Unavailable', 'it has no link');
      const { left, right } = socketPair();
      streams.ever += 1;
      streams.open += 1;
      streams.most = Math.max(streams.most, streams.open);
      const timer = clock.after(afterMs, () => void right.send(packFrame('stdout', Buffer.from(text))));
      void left.closed.then(() => {
        timer.cancel();
        streams.open -= 1;
      });
      return left;
    },
  };
  const questions = toEach(
    cells.map((_, place) => String(place) as CellId),
    { id: 'x' },
  );
  const replies = askCells({ dispatcher, clock }, 'removeImage', questions, stop.signal, 3_000);
  return { clock, stop, streams, replies };
}

const many = (count: number, afterMs: number) =>
  Array.from({ length: count }, () => ({ afterMs, text: 'true' }));

test('returns an answer or a failure reason for each cell, in request order', async () => {
  const { clock, replies } = ask([
    { afterMs: 900, text: 'true' },
    { afterMs: 9_000, text: 'true' },
    { afterMs: 0 },
    { afterMs: 100, text: 'false' },
    { afterMs: 100, text: '"what"' },
  ]);
  const began = clock.now();
  await clock.advance(3_000);
  expect(await replies).toMatchObject({
    answers: [
      { cellId: '0', answer: true, at: began + 900 },
      { cellId: '3', answer: false, at: began + 100 },
    ],
    silent: [
      { cellId: '1', why: 'the host did not respond within 3 s' },
      { cellId: '2', why: 'it has no link' },
      { cellId: '4', why: "this Skep version cannot parse the host's response" },
    ],
  });
});

test('queries at most 64 cells at a time', async () => {
  const { clock, streams, replies } = ask(many(200, 100));
  await clock.advance(400);
  expect((await replies).answers).toHaveLength(200);
  expect(streams).toEqual({ open: 0, most: 64, ever: 200 });
});

test('applies one deadline to all cells, and reports those that were skipped', async () => {
  const { clock, streams, replies } = ask(many(129, 2_000));
  await clock.advance(3_000);
  const { answers, silent } = await replies;
  expect([answers.length, silent.length, streams.ever, streams.open]).toEqual([64, 65, 128, 0]);
  expect(silent[0]?.why).toBe('the host did not respond within 1 s');
  expect(silent.at(-1)?.why).toBe('the host was skipped because the request timed out on other hosts');
});

test('aborting closes the streams and stops further queries', async () => {
  const { clock, stop, streams, replies } = ask(many(100, 2_000));
  await clock.advance(100);
  stop.abort(new Error('left'));
  await expect(replies).rejects.toThrow('left');
  await clock.settle();
  expect(streams).toMatchObject({ open: 0, ever: 64 });
});
