import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';

/** Holds 320 MB, then makes and drops 1 GB of buffers. It runs in its own process, because it sets flags of V8. */
const program = `
  import { setImmediate } from 'node:timers/promises';
  import { paceCollections } from '${new URL('own-process.ts', import.meta.url).href}';
  paceCollections();
  globalThis.held = Array.from({ length: 40 }, () => new Array(1_000_000).fill(0.5));
  gc();
  console.log('held');
  for (let made = 0; made < 1_024; made++) {
    Buffer.allocUnsafe(1_024 * 1_024);
    await setImmediate();
  }
`;

test('streaming buffers through a large heap does not trigger repeated full GCs', async () => {
  const flags = ['--expose-gc', '--trace-gc', '--input-type=module', '--eval', program];
  const { stdout } = await promisify(execFile)(process.execPath, flags);
  expect(stdout).toContain('held');
  const collections = stdout.slice(stdout.indexOf('held')).match(/Mark-Compact/g) ?? [];
  expect(collections.length).toBeLessThan(5);
});

async function youngGenerationMb(setUp: string): Promise<number> {
  const churn = `
    import { setImmediate } from 'node:timers/promises';
    import { getHeapSpaceStatistics } from 'node:v8';
    import { limitYoungGeneration } from '${new URL('own-process.ts', import.meta.url).href}';
    ${setUp};
    const recent = [];
    let peak = 0;
    for (let made = 0; made < 20_000; made++) {
      recent[made % 100] = new Array(4_000).fill(0.5);
      if (made % 10 === 0) await setImmediate();
      peak = Math.max(peak, getHeapSpaceStatistics().find((space) => space.space_name === 'new_space').space_size);
    }
    process.stdout.write(String(peak >> 20));
  `;
  const flags = ['--max-semi-space-size=64', '--input-type=module', '--eval', churn];
  return Number((await promisify(execFile)(process.execPath, flags)).stdout);
}

test('the young generation stops growing at its limit', async () => {
  expect(await youngGenerationMb('')).toBeGreaterThan(32);
  expect(await youngGenerationMb('limitYoungGeneration()')).toBeLessThanOrEqual(32);
});
