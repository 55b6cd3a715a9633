/** Tests that cannot run on this machine say why. `npm test` lists the reasons above its last line. */
import { appendFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect } from 'vitest';
import { lacksOfThisRun } from './test-files.ts';

/** The condition of every `skipIf`. Without a reason the test runs. */
export function because(reason: string | undefined): boolean {
  if (reason === undefined) return false;
  const run = process.env['SKEP_TEST_RUN'];
  const skip = { file: expect.getState().testPath, reason };
  if (run === undefined) process.stderr.write(`skipped in ${skip.file}: ${reason}\n`);
  else appendFileSync(join(run, 'skips.jsonl'), `${JSON.stringify(skip)}\n`);
  return true;
}

const hasRoot = process.getuid?.() === 0 && !lacksOfThisRun().includes('root');
export const noRoot = hasRoot ? undefined : 'only root can run them';
