/** What tests and benchmarks start as `skep`: the built program where somebody has built it, otherwise the sources. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const root = fileURLToPath(new URL('../../', import.meta.url));

/** Names the folder with the built program, for every process of a run of tests. */
export const builtVariable = 'SKEP_TEST_PROGRAM';
const built = process.env[builtVariable];

/** Node with its flags, and the program. */
export const skepProgram: readonly [string, ...string[]] =
  built === undefined
    ? [process.execPath, '--disable-warning=ExperimentalWarning', join(root, 'src/cli/main.ts')]
    : [process.execPath, join(built, 'skep.mjs')];

/** Builds the checkout's sources into a folder, whose `skep.mjs` starts them. */
export async function buildProgram(folder: string): Promise<void> {
  const script = join(root, 'scripts/build.ts');
  await promisify(execFile)(process.execPath, [script, '--out', folder], { timeout: 600_000 });
}
