/** A private copy of an installed program and one of its libraries, which a test can replace as dpkg would. */
import { execFileSync } from 'node:child_process';
import { chmodSync, copyFileSync, mkdirSync, mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, vi } from 'vitest';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import type { Limits } from '../../../src/router/kernel/network-probe.ts';

export const doctorLimits: Limits = { clock: systemClock, signal: new AbortController().signal };

/** Call it at the top level of a test file. Processes that the file starts then use the copy. */
export function copyPackage(program: string, library: string) {
  const folder = mkdtempSync(join(tmpdir(), 'skep-package-'));
  chmodSync(folder, 0o755);
  afterAll(() => {
    vi.unstubAllEnvs();
    rmSync(folder, { recursive: true });
  });

  const sh = (script: string): string => execFileSync('sh', ['-c', script], { encoding: 'utf8' }).trim();
  const programPath = sh(`PATH=$PATH:/usr/sbin; command -v ${program}`);
  const libraryPath = sh(`ldd ${programPath} | awk '/${library}.so/ { print $3 }'`);
  const install = (source: string, name = basename(source)): void => {
    copyFileSync(source, join(folder, 'new'));
    renameSync(join(folder, 'new'), join(folder, name));
  };

  install(programPath);
  install(libraryPath);

  // A wrapper sets the library path, because Skep starts HAProxy with a clean environment.
  const bin = join(folder, 'bin');
  const wrapper = `#!/bin/sh\nLD_LIBRARY_PATH=${folder} exec ${folder}/${program} "$@"\n`;
  mkdirSync(bin);
  writeFileSync(join(bin, program), wrapper, { mode: 0o755 });
  vi.stubEnv('PATH', `${bin}:${process.env['PATH']}`);

  return {
    replaceProgram: () => install(programPath),
    replaceLibrary: () => install(libraryPath),
    breakProgram: () => install('/bin/false', program),
  };
}
