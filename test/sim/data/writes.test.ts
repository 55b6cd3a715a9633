/**
 * After any sequence of ordinary commands, every write must still be readable unless the operator agreed to lose it.
 * `DATA_SEEDS=7` runs one seed, and `DATA_SEEDS=100-199` a range.
 */
import { afterAll, expect, test } from 'vitest';
import { messageOf } from '../../../src/base/core/errors.ts';
import { isLongRun } from '../../kit/long-run.ts';
import { RandomOperator } from './random-operator.ts';
import { dataSeeds } from './seeds.ts';
import { Shop } from './shop.ts';

const seeds = dataSeeds(isLongRun ? '1-100' : '1-16');
const rounds = 2;
let reads = 0;

test.each(seeds)('seed %i loses no write, and repeats no migration', async (seed) => {
  const shop = await Shop.open(seed, { hasCache: seed % 2 === 0, hasFailover: seed % 4 === 3 });
  const operator = new RandomOperator(shop, seed);
  try {
    for (let round = 0; round < rounds; round++) await operator.playRound();
  } catch (cause) {
    const commands = shop.stage.log.lines.filter((line) => / (operator|client|BROKEN) /.test(line));
    throw new Error([messageOf(cause), ...commands].join('\n'), { cause });
  }
  reads += shop.writes.reads;
});

// Guards against a checker that passes because it no longer recognises the databases.
afterAll(() => expect(reads).toBeGreaterThan(0));
