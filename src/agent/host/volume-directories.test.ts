import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { until } from '../../../test/kit/wait.ts';
import type { Clock } from '../../base/clock.ts';
import { treeDeadlineMs } from './tree-program.ts';
import { volumeDirectories } from './volume-directories.ts';
import { volumeFiles } from './volume-files.ts';

const { signal } = new AbortController();

test.each<[string, (dataDir: string, clock: Clock) => Promise<unknown>]>([
  ['du', (dataDir, clock) => volumeDirectories({ dataDir, clock }).sizeAt(dataDir, { signal })],
  ['sync', (dataDir, clock) => volumeFiles(clock).flush(dataDir, signal)],
])('kills a hung %s before reporting the timeout', async (program, run) => {
  const dataDir = mkdtempSync(join(tmpdir(), 'volumes-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(dataDir, { recursive: true });
  });
  const pidFile = join(dataDir, 'pid');
  const hangs = `#!/bin/sh\necho $$ >${pidFile}.new; mv ${pidFile}.new ${pidFile}; exec sleep 600\n`;
  writeFileSync(join(dataDir, program), hangs, { mode: 0o755 });
  vi.stubEnv('PATH', `${dataDir}:${process.env['PATH']}`);
  const clock = virtualClock();

  const failure = run(dataDir, clock).catch((error: unknown) => error);
  await clock.advance(1_000);
  await until(() => existsSync(pidFile));
  await clock.advance(treeDeadlineMs);

  expect(await failure).toMatchObject({
    code: 'Unavailable',
    message: `${program} did not finish within 12 hours`,
  });
  expect(existsSync(`/proc/${readFileSync(pidFile, 'utf8').trim()}`)).toBe(false);
});
