/** Health checks for a separate file system that holds the volumes. */

import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, statfsSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { DiskScanner } from '../../../src/agent/host/disk-scanner.ts';
import { watchHost } from '../../../src/agent/host/host-watch.ts';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { fileSystemText } from '../../../src/api/cells/host-inspection.ts';
import { silentLog as log } from '../../../src/base/log.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import { eventually } from '../../kit/wait.ts';

test('a volume disk is reported when it is out of inodes or read-only', async () => {
  const dataDir = mkdtempSync(join(tmpdir(), 'skep-volume-disk-'));
  const path = join(dataDir, 'volumes');
  mkdirSync(path);
  execFileSync('mount', ['-t', 'tmpfs', '-o', 'size=1g,nr_inodes=300', 'tmpfs', path]);
  for (let free = statfsSync(path).ffree; free > 0; free--) writeFileSync(join(path, `.${free}`), '');

  const stop = new AbortController();
  const { signal } = stop;
  const watch = watchHost({
    dataDir,
    volumeDir: undefined,
    logProblem: () => undefined,
    addressProblems: async () => [],
    clock,
    log,
  });
  const watching = watch.run(signal);
  onTestFinished(async () => {
    stop.abort();
    await watching;
    execFileSync('umount', ['--lazy', path]);
    rmSync(dataDir, { recursive: true });
  });
  await eventually(() => expect(watch.troubles).toContainEqual({ code: 'disk.files', path }));

  const fail = () => Promise.reject(new Error('no engine'));
  const engine = { containers: fail, directories: fail, consumers: fail };
  const scanner = new DiskScanner({
    dataDir,
    volumes: volumeDirectories({ dataDir, clock }),
    engine,
    clock,
    signal,
  });
  const { fileSystems } = await scanner.read(0);
  expect(fileSystems.map(fileSystemText)).toContain(
    `${path} is 0% full (1G free of 1G, 100% of inodes used)`,
  );

  rmSync(join(path, '.1'));
  execFileSync('mount', ['-o', 'remount,ro', path]);
  await eventually(() => expect(watch.troubles).toContainEqual({ code: 'disk.readonly', path }));
});
