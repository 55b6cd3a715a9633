/**
 * Builds `skep` once per run for tests that start it hundreds of times, because starting from source takes twice as
 * long. vitest.config.ts lists the projects that use this.
 */

import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { TestProject } from 'vitest/node';
import { buildProgram, builtVariable } from './program.ts';

export async function setup(project: TestProject): Promise<void> {
  // Another project in this run has already built it.
  if (process.env[builtVariable] !== undefined) return;
  // Removed when the run ends; see owned-run.ts.
  const folder = join(tmpdir(), 'program');
  await buildProgram(folder);
  project.onTestsRerun(() => buildProgram(folder));
  process.env[builtVariable] = folder;
  // Node's compile cache is also only useful for this run.
  process.env['NODE_COMPILE_CACHE'] = join(tmpdir(), 'compiled');
}
