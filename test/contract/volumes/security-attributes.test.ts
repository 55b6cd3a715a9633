/** The agent cannot set or remove `security.*` attributes. `security.NTACL` stands in for SELinux's label. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { DiskCopy } from '../../../src/agent/host/disk-copy.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import {
  backUpData,
  beginCellOn,
  cell,
  inNext,
  serve,
  set,
  shell,
  signal,
} from '../../kit/volumes/backup-cell.ts';
import { pathAsInService } from '../../kit/volumes/service-capabilities.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';
import { twoCells } from '../../kit/volumes/two-cells.ts';

let disk: SmallDisk;
const wrappers = fs.mkdtempSync(join(tmpdir(), 'skep-wrappers-'));
beforeAll(() => {
  disk = smallDisk(320, 'xfs');
  vi.stubEnv('PATH', pathAsInService(wrappers, 'rsync', 'restic', 'cp', 'tar'));
});
afterAll(async () => {
  vi.unstubAllEnvs();
  fs.rmSync(wrappers, { recursive: true });
  await disk?.close();
});

const python = (script: string, cwd: string): string =>
  execFileSync('python3', ['-c', `import os, struct\n${script}`], { cwd, encoding: 'utf8' }).trim();

const label = (directory: string) =>
  python("for path in ['.', 'dir', 'dir/file']: os.setxattr(path, 'security.NTACL', b'label')", directory);

function writeFiles(directory: string): void {
  shell('mkdir dir; echo first >dir/file', directory);
  python(
    `os.setxattr('dir/file', 'user.note', b'kept')
os.setxattr('dir/file', 'security.capability', struct.pack('<5I', 0x2000001, 1 << 10, 0, 0, 0))
entries = [(1, 6, 0), (2, 4, 70), (4, 4, 0), (16, 4, 0), (32, 4, 0)]
acl = struct.pack('<I', 2) + b''.join(struct.pack('<HHI', *entry) for entry in entries)
os.setxattr('dir/file', 'system.posix_acl_access', acl)`,
    directory,
  );
}

/** XFS also shows ACLs to root as `trusted.*`. */
const attributesIn = (directory: string) =>
  python(
    "print(*sorted(name for name in os.listxattr('dir/file') if not name.startswith('trusted')))",
    directory,
  );
const kept = 'security.capability system.posix_acl_access user.note';

test("a transfer leaves out the source's labels", async () => {
  const { copy, home, copied } = await twoCells(disk.path);
  writeFiles(home());
  label(home());

  await copy();
  expect(attributesIn(copied())).toBe(kept);
});

test('a transfer leaves the labels of the receiving host alone', async () => {
  const { copy, home } = await twoCells(disk.path);
  writeFiles(home());

  await copy({
    isMove: true,
    between(target) {
      label(target);
      shell('echo second >>dir/file', home());
    },
  });
});

test.each([true, false])('a local copy succeeds (snapshot: %s)', async (isSnapshot) => {
  const [from, to] = [fs.mkdtempSync(join(disk.path, 'from-')), fs.mkdtempSync(join(disk.path, 'to-'))];
  writeFiles(from);
  label(from);

  const copy = new DiskCopy(clock, from, to, isSnapshot);
  await copy.catchUp(signal);
  shell('touch dir/new new', from);
  await copy.finish([], signal);
  expect(attributesIn(to)).toBe(kept);
});

test('a backup can be restored', async () => {
  onTestFinished(await beginCellOn(disk.path));
  writeFiles(cell.data);
  label(cell.data);

  await serve({ action: 'fetchBackup', set, ...(await backUpData()) });
  expect(fs.readFileSync(inNext('dir/file'), 'utf8')).toBe('first\n');
  // Older releases stop at the first attribute that they cannot set.
  if (shell('restic restore --help').includes('--include-xattr'))
    expect(attributesIn(inNext('.'))).toBe(kept);
});
