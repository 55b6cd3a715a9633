/** Builds expensive fixtures once per `npm test` run and shares them between test files. Used by release.ts. */
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';

const deadlineMs = 300_000;
const pauseMs = 100;

/** Returns the temporary directory shared by this run's test files, or undefined under plain `vitest run`. */
export function sharedDirectory(): string | undefined {
  const run = process.env['SKEP_TEST_RUN'];
  if (run === undefined) return undefined;
  mkdirSync(join(run, 'made'), { recursive: true });
  return join(run, 'made');
}

/**
 * Returns the path of `name` in `folder`. The first caller builds it while the others wait. A partial result is never
 * visible.
 * @param make fills an empty directory
 * @throws Error if another process does not finish building in time, or if `make` throws
 */
export function madeOnce(folder: string, name: string, make: (to: string) => void): string {
  const path = join(folder, name);
  const claim = `${path}.claim`;
  for (let waitedMs = 0; !existsSync(path); waitedMs += pauseMs) {
    if (claimed(claim)) {
      try {
        // Another process may have finished it since the last check.
        if (!existsSync(path)) fill(folder, path, make);
      } finally {
        rmSync(claim, { recursive: true });
      }
    } else if (waitedMs >= deadlineMs) {
      throw new Error(`somebody makes ${path}, and was not done in ${deadlineMs / 1000} s: see ${claim}`);
    } else {
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs);
    }
  }
  return path;
}

function claimed(claim: string): boolean {
  try {
    mkdirSync(claim);
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'EEXIST') throw error;
    return false;
  }
}

function fill(folder: string, path: string, make: (to: string) => void): void {
  const half = mkdtempSync(join(folder, '.half-'));
  try {
    make(half);
    renameSync(half, path);
  } finally {
    rmSync(half, { recursive: true, force: true });
  }
}
