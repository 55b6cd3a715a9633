import { mkdtempSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { virtualClock } from '../../../test/kit/virtual-clock.ts';
import { seededRng } from '../../base/core/rng.ts';
import { resticRepositories } from './restic.ts';
import { secretDirectory } from './secret-directory.ts';

test('strips Windows line endings from the SSH key', async () => {
  const dataDir = mkdtempSync('/dev/shm/skep-test-');
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const keyDirectory = secretDirectory({ socket: join(dataDir, 'skep.sock'), dataDir });
  const options = {
    backupFolders: [],
    cacheFolder: dataDir,
    keyDirectory,
    clock: virtualClock(),
    rng: seededRng(1),
  };
  const keys = { password: 'p', ssh: { key: 'BEGIN\r\nkey\r\nEND\r\n', hostKeys: [] } };
  const written = await resticRepositories(options).open(
    { target: 'sftp:u@127.0.0.1:/b', keys },
    new AbortController().signal,
    async () => keyDirectory.owners().map((owner) => String(keyDirectory.read(owner, 'key'))),
  );
  expect(written).toEqual(['BEGIN\nkey\nEND\n']);
});
