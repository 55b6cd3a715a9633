/**
 * Sends thousands of deterministic malformed requests across all routes (`npm run fuzz` sends that many per route),
 * then tests the fuzzer itself.
 */

import { expect, test } from 'vitest';
import { routes } from '../../src/api/endpoints.ts';
import { seededRng } from '../../src/base/core/rng.ts';
import { isLongRun } from '../kit/long-run.ts';
import { fuzz } from './fuzz.ts';
import { spoiledRequest } from './requests.ts';
import { allTargets } from './targets.ts';

const requestsInAll = isLongRun ? 10_000 : 2_000;

test('every fuzzed request succeeds or gets a known error, without affecting other clients', async () => {
  const targets = allTargets();
  const count = Math.ceil(requestsInAll / targets.length);
  const result = await fuzz({ seed: 7, count, targets });
  expect(result.failures).toEqual([]);
  expect(result.requests).toBeGreaterThanOrEqual(requestsInAll);
  for (const status of [101, 200, 400, 401, 403, 404, 405, 409, 413]) {
    expect(result.statuses.get(status) ?? 0, `answers with status ${status}`).toBeGreaterThan(0);
  }
  // Retaining a megabyte per request would exceed this limit at least tenfold.
  expect(result.heapGrowthMb).toBeLessThan(100);
}, 600_000);

test('every route of the API is among the targets', () => {
  const names = allTargets().map(({ name }) => name);
  expect(names).toEqual(expect.arrayContaining(Object.keys(routes)));
});

test('the same seed produces the same requests', () => {
  const [target] = allTargets().filter(({ name }) => name === 'desireLrp');
  const made = (seed: number): string[] => {
    const rng = seededRng(seed);
    return Array.from({ length: 50 }, () =>
      spoiledRequest(target as never, rng, {}).bytes.toString('latin1'),
    );
  };
  expect(made(1)).toEqual(made(1));
  expect(made(1)).not.toEqual(made(2));
});
