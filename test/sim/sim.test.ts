/**
 * Regression seeds, and checks that the simulation is deterministic. The other fixed seeds are in fixed-seeds.ts. `npm
 * run sim -- --seeds 1000` runs many more.
 */

import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { leaderLoops } from '../../src/server/leader-loops.ts';
import { longTest } from '../kit/long-run.ts';
import { Shop } from './data/shop.ts';
import { runSeed } from './fixed-seeds.ts';
import { firstApplicationSeed, firstVolumeSeed, simulate } from './simulate.ts';

const foundBugs = readFileSync(new URL('regressions.txt', import.meta.url), 'utf8')
  .split('\n')
  .filter((line) => /^\d/.test(line))
  .map((line) => Number(line.split(' ')[0]));

describe('a cluster under faults', () => {
  longTest(
    'holds its invariants and recovers after half an hour of faults and continuous load',
    async () => {
      const result = await simulate({ seed: 60, minutes: 30 });
      expect(result.failure).toBeUndefined();
      expect(result.script.length).toBeGreaterThan(100);
      const late = result.lines.filter((line) => Number(line.slice(0, 8)) > 1_500);
      expect(late.join('\n')).toContain('→ RUNNING');
    },
    600_000,
  );
  test.each(foundBugs)('passes regression seed %i', runSeed);
});

describe('the simulation', () => {
  test('produces an identical log for the same seed', async () => {
    const options = { seed: 7, minutes: 2, servers: 3, cells: 4 };
    const [first, second] = [await simulate(options), await simulate(options)];
    expect(second.digest).toBe(first.digest);
    expect(second.lines).toEqual(first.lines);
    expect((await simulate({ ...options, seed: 8 })).digest).not.toBe(first.digest);
  });

  test('gives work to every leader loop, and deposes leaders while they write', async () => {
    const options = { seed: firstApplicationSeed, minutes: 3 };
    const [first, second] = [await simulate(options), await simulate(options)];
    expect([first.failure, second.digest]).toEqual([undefined, first.digest]);
    const volumes = await simulate({ seed: firstVolumeSeed + 20, minutes: 1 });
    const shop = await Shop.open(1, { hasFailover: true });
    const { stage } = shop;
    const params = { id: shop.volume('shop/data')?.home };
    await shop.ask('drainCell', { params, body: { moveVolumes: true, anyway: true } });
    await stage.advance(60_000);
    const told = [...first.lines, ...volumes.lines, ...stage.log.lines].join('\n').replace(/ +/g, ' ');
    expect(leaderLoops.map(({ name }) => name).filter((name) => !told.includes(`.${name} writes`))).toEqual(
      [],
    );
    expect(told).toContain('is deposed, and its write is refused');
  });

  test('produces problems that last long enough to require an alert', async () => {
    const { failure, lines } = await simulate({ seed: firstApplicationSeed + 1_015, minutes: 3 });
    expect(failure).toBeUndefined();
    for (const sign of ['is owed', 'to steady: firing', 'to moody: resolved'])
      expect(
        lines.filter((line) => line.includes(sign)),
        sign,
      ).not.toEqual([]);
  });

  test('exercises placement, crashes, tasks and API calls', async () => {
    const { lines, stats, script } = await simulate({ seed: 9, minutes: 4, servers: 3, cells: 4 });
    expect(script.length).toBeGreaterThan(5);
    expect(stats.acknowledged).toBeGreaterThan(20);
    expect(stats.virtualMs).toBeGreaterThan(4 * 60_000);
    const told = lines.join('\n');
    for (const sign of ['→ RUNNING c', 'retire', 'COMPLETED', 'crash=1', 'engine: start']) {
      expect(told).toContain(sign);
    }
  });
});
