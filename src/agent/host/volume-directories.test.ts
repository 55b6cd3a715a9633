import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { until } from '../../../test/kit/wait.ts';
import { treeDeadlineMs, volumeDirectories } from './volume-directories.ts';

test('a program that hangs on a volume has ended when its deadline is reported', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'volumes-'));
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(dataDir, { recursive: true });
  });
  const pidFile = join(dataDir, 'pid');
  const hangs = `#!/bin/sh\necho $$ >${pidFile}.new; mv ${pidFile}.new ${pidFile}; exec sleep 600\n`;
  writeFileSync(join(dataDir, 'du'), hangs, { mode: 0o755 });
  vi.stubEnv('PATH', `${dataDir}:${process.env['PATH']}`);
  const clock = virtualClock();

  const size = volumeDirectories({ dataDir, clock }).sizeAt(dataDir, new AbortController());
  const failure = size.catch((error: unknown) => error);
  await until(() => existsSync(pidFile));
  await clock.advance(treeDeadlineMs);

  expect(await failure).toMatchObject({ code: 'Unavailable', message: 'du did not finish within 12 hours' });
  expect(existsSync(`/proc/${readFileSync(pidFile, 'utf8').trim()}`)).toBe(false);
});
