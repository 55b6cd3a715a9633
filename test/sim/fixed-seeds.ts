/**
 * Simulations of fixed seeds. They are in two files, because a file runs in one process: so both processors have work.
 */

import { describe, test } from 'vitest';
import { isLongRun } from '../kit/long-run.ts';
import { firstApplicationSeed, firstSidecarSeed, firstVolumeSeed, report, simulate } from './simulate.ts';

/** A plain `vitest run` takes 8, and CI 32 (scripts/test.sh). */
const seedCount = isLongRun ? 200 : Number(process.env['SKEP_SIM_SEEDS'] ?? 8);

export async function runSeed(seed: number): Promise<void> {
  const result = await simulate({ seed, minutes: 3 });
  if (result.failure === undefined) return;
  throw new Error(`${report(result, 200)}\nagain: npm run sim -- --seed ${seed} --verbose`);
}

/** @param part the seeds are dealt out to two parts, 0 and 1 */
export function testFixedSeeds(part: 0 | 1): void {
  // Of every sixteen, two have volumes, two have sidecars and four have applications. Both parts get as many.
  const rangeAt = (n: number): number => {
    if ([6, 7].includes(n % 16)) return firstVolumeSeed;
    if ([14, 15].includes(n % 16)) return firstSidecarSeed;
    return [4, 5].includes(n % 8) ? firstApplicationSeed : 0;
  };
  const seedAt = (n: number): number => 1_001 + n + rangeAt(n);
  const seeds = Array.from({ length: seedCount }, (_, n) => seedAt(n)).filter((_, n) => n % 2 === part);
  describe('a cluster under faults', () => {
    test.each(seeds)('keeps its promises and heals: seed %i', runSeed);
  });
}
