/** The program as installed: one bundle on the pinned Node, for benchmarks of user-facing performance. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buildProgram } from '../test/kit/program.ts';

export interface Bundle {
  /** The command that runs Skep: the paths of Node and the bundle. */
  readonly program: readonly string[];
  /** The compile cache directory, as the launcher sets it up. */
  readonly cacheFolder: string;
  remove(): void;
}

export async function buildBundle(): Promise<Bundle> {
  const folder = mkdtempSync(join(tmpdir(), 'skep-bundle-'));
  try {
    await buildProgram(folder);
  } catch (error) {
    rmSync(folder, { recursive: true, force: true });
    throw error;
  }
  return {
    program: [process.execPath, join(folder, 'skep.mjs')],
    cacheFolder: join(folder, 'cache'),
    remove: () => rmSync(folder, { recursive: true, force: true }),
  };
}
