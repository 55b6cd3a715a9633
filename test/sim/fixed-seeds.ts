/**
 * Simulations with fixed seeds. Each test file runs in one process, so they are split across two files to use both
 * cores.
 */

import { describe, test } from 'vitest';
import { isLongRun } from '../kit/long-run.ts';
import { firstApplicationSeed, firstSidecarSeed, firstVolumeSeed, report, simulate } from './simulate.ts';

/** 8 under plain `vitest run`, and 32 in CI (scripts/test.sh). */
const seedCount = isLongRun ? 200 : Number(process.env['SKEP_SIM_SEEDS'] ?? 8);

export async function runSeed(seed: number): Promise<void> {
  const result = await simulate({ seed, minutes: 3 });
  if (result.failure === undefined) return;
  throw new Error(`${report(result, 200)}\nagain: npm run sim -- --seed ${seed} --verbose`);
}

/** @param part which half of the seeds to run */
export function testFixedSeeds(part: 0 | 1): void {
  // Of every sixteen seeds, two have volumes, two sidecars and four applications, split evenly between the parts.
  const rangeAt = (n: number): number => {
    if ([6, 7].includes(n % 16)) return firstVolumeSeed;
    if ([14, 15].includes(n % 16)) return firstSidecarSeed;
    return [4, 5].includes(n % 8) ? firstApplicationSeed : 0;
  };
  const seedAt = (n: number): number => 1_001 + n + rangeAt(n);
  const seeds = Array.from({ length: seedCount }, (_, n) => seedAt(n)).filter((_, n) => n % 2 === part);
  describe('a cluster under faults', () => {
    test.each(seeds)('holds its invariants and recovers: seed %i', runSeed);
  });
}
