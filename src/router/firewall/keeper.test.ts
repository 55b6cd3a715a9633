import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import type { PeerList } from '../../api/hosts/peer-routes.ts';
import { seededRng } from '../../base/core/rng.ts';
import { silentLog } from '../../base/log.ts';
import { usualPorts } from '../../model/firewall.ts';
import type { FirewallMemory } from './core/memory.ts';
import { FirewallKeeper } from './keeper.ts';

function start(memory: FirewallMemory = { routePorts: [] }) {
  const clock = virtualClock(0);
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const world = {
    listed: undefined as PeerList['rows'] | undefined,
    epoch: 0,
    failure: '',
    calls: [] as string[],
    memory,
  };
  const keeper = new FirewallKeeper({
    clock,
    rng: seededRng(1),
    log: silentLog,
    signal: stop.signal,
    name: 'a',
    ports: usualPorts,
    memory,
    remember: async (next) => void (world.memory = next),
    peers: () =>
      world.listed
        ? Promise.resolve({ rows: world.listed, epoch: world.epoch })
        : Promise.reject(new Error('silent')),
    async change(words) {
      await clock.sleep(1_000, stop.signal);
      if (world.failure !== '') throw new Error(world.failure);
      world.calls.push(words.filter((word) => !word.includes('7404')).join(' '));
    },
  });
  return { clock, world, keeper };
}

const [a, b] = [
  { name: 'a', address: '10.0.0.1' },
  { name: 'b', address: '10.0.0.2' },
];

test('removes no rules until peers are known, keeps offline peers and drops removed ones', async () => {
  const { clock, world } = start();
  for (const listed of [undefined, [a, b], [a, { name: 'b' }], undefined, [a]]) {
    world.listed = listed;
    await clock.advance(20_000);
  }
  expect(world.calls).toEqual(['admit', 'keep tcp,7400-7402,10.0.0.2', 'keep']);
});

test('lets a host unknown to a restored store rejoin, and removes it if it later leaves', async () => {
  const { clock, world } = start({ peers: [{ ...b, epoch: 0 }], routePorts: [] });
  world.epoch = 1;
  for (const listed of [[a], [a, b]]) {
    world.listed = listed;
    await clock.advance(20_000);
    expect(world.calls.at(-1)).toBe('keep tcp,7400-7402,10.0.0.2');
  }
  world.listed = [a];
  await clock.advance(20_000);
  expect(world.calls.at(-1)).toBe('keep');
});

test('keeps admitting peers and route clients after a restart without servers', async () => {
  const first = start();
  first.world.listed = [a, b];
  first.keeper.open([443]);
  await first.clock.advance(20_000);
  const { clock, world } = start(first.world.memory);
  await clock.advance(6 * 60_000);
  expect(world.calls).toEqual(Array(2).fill('keep tcp,7400-7402,10.0.0.2 tcp,443,any'));
});

test("reports a gap until a route's port is open, and a problem while the firewall fails", async () => {
  const { clock, world, keeper } = start();
  await clock.advance(5_000);
  world.failure = 'ufw refuses';
  keeper.open([80]);
  expect(keeper.gaps()).toEqual([expect.objectContaining({ isUnderWay: true })]);
  await clock.advance(5_000);
  expect(keeper.gaps()).toEqual([{ port: 80, reason: 'port 80 may be blocked: ufw refuses' }]);
  expect(keeper.troubles).toEqual([{ code: 'network.firewall-rules', reason: 'ufw refuses' }]);
  world.failure = '';
  await clock.advance(20_000);
  expect([keeper.gaps(), keeper.troubles]).toEqual([[], []]);
});
