import { expect, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { Engine } from './engine.ts';
import { PullWatch } from './pull-watch.ts';

function pulls() {
  const clock = virtualClock();
  const engine = { clock } as unknown as Engine;
  const failed: string[] = [];
  const begin = (name: string) => new PullWatch(engine, () => void failed.push(name));
  return { clock, failed, begin };
}

const downloading = (current: number) => ({ status: 'Downloading', id: 'a', progressDetail: { current } });
const waiting = { status: 'Waiting', id: 'b' };

test('repeated byte counts are not progress', async () => {
  const { clock, failed, begin } = pulls();
  const pull = begin('stalled');
  for (let second = 0; second < 60; second++) {
    expect(failed).toEqual([]);
    for (const line of [downloading(1_500_000), waiting]) pull.take(line);
    await clock.advance(1_000);
  }
  expect(failed).toEqual(['stalled']);
});

test('a queued pull waits while another downloads, then gets its full timeout', async () => {
  const { clock, failed, begin } = pulls();
  const [big, small] = [begin('big'), begin('small')];
  small.take(waiting);
  for (let turn = 1; turn < 10; turn++) {
    big.take(downloading(turn));
    await clock.advance(50_000);
  }
  big.end();
  await clock.advance(59_000);
  expect(failed).toEqual([]);
  await clock.advance(1_000);
  expect(failed).toEqual(['small']);
});

test('a queued pull survives when the pull ahead of it stalls', async () => {
  const { clock, failed, begin } = pulls();
  const [small, big] = [begin('small'), begin('big')];
  small.take(waiting);
  big.take(downloading(1));
  await clock.advance(119_000);
  expect(failed).toEqual(['big']);
});

test('a pull that stalls mid-layer fails even while another makes progress', async () => {
  const { clock, failed, begin } = pulls();
  const [stalled, good] = [begin('stalled'), begin('good')];
  stalled.take(downloading(1));
  for (const current of [1, 2]) {
    good.take(downloading(current));
    await clock.advance(30_000);
  }
  expect(failed).toEqual(['stalled']);
});
