/** Scenario 80: the test files that have more cases or seeds in a long run (test/kit/long-run.ts). */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import { isNightly } from '../kit/test-files.ts';
import type { Playable } from './definition.ts';
import type { Notes } from './notes.ts';

export const longRunRow: Playable = {
  id: 80,
  name: 'long-run',
  fault: 'The long-running failure tests, with all seeds',
  outcome: 'Every test passes',
  headline: /^the tests/,
  play: playLongRun,
};

const project = fileURLToPath(new URL('../..', import.meta.url));
const deadlineMs = 150 * 60_000;

async function playLongRun(notes: Notes): Promise<void> {
  const files = globSync('{src,test}/**/*.test.ts', { cwd: project }).filter(
    (file) =>
      isNightly(file) || /\/(long-run|fixed-seeds)\.ts'/.test(readFileSync(join(project, file), 'utf8')),
  );

  const child = spawn('sh', ['scripts/test.sh', ...files], {
    cwd: project,
    // The script manages its own temporary directory. Nesting it in ours could make socket paths too long.
    env: { ...process.env, SKEP_LONG_RUN: '1', TMPDIR: undefined },
    stdio: ['ignore', 'pipe', 'inherit'],
    timeout: deadlineMs,
  });
  let lastLine = '';
  createInterface(child.stdout).on('line', (line) => {
    lastLine = line;
    process.stderr.write(`${line}\n`);
  });
  const [status] = (await once(child, 'close')) as [number | null];

  const isMet = status === 0 && lastLine.endsWith(' 0 failed');
  notes.holds(`the tests of ${files.length} files pass, and none is skipped`, isMet, lastLine);
}
