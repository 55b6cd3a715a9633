/** The `skep` command for tests and benchmarks: the built program if available, otherwise the sources. */
import { execFile, execFileSync } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';

const root = fileURLToPath(new URL('../../', import.meta.url));
const script = join(root, 'scripts/build.ts');

/** The environment variable that points every process of a test run to the built program. */
export const builtVariable = 'SKEP_TEST_PROGRAM';
const built = process.env[builtVariable];

/** Node with its flags, and the program. */
export const skepProgram: readonly [string, ...string[]] =
  built === undefined
    ? [process.execPath, '--disable-warning=ExperimentalWarning', join(root, 'src/cli/main.ts')]
    : [process.execPath, join(built, 'skep.mjs')];

/** Builds the checkout into a directory, with `skep.mjs` as the entry point. */
export async function buildProgram(folder: string): Promise<void> {
  await promisify(execFile)(process.execPath, [script, '--out', folder], { timeout: 600_000 });
}

/** Puts the built program into a directory. It builds only if this run has not done so. */
export function copyProgram(to: string): void {
  if (built !== undefined) cpSync(built, to, { recursive: true });
  else execFileSync(process.execPath, [script, '--out', to], { stdio: 'pipe', timeout: 600_000 });
}
