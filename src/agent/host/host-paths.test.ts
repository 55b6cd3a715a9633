import { mkdirSync, mkdtempSync, readFileSync, realpathSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { hostPaths } from './host-paths.ts';

test('resolves symlinks, but grants no access through one that a container could plant', async () => {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skep-paths-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const at = (path: string) => join(root, path);
  for (const folder of ['disk', 'private']) mkdirSync(at(folder));
  symlinkSync(at('disk'), at('media'));
  symlinkSync(at('private'), at('disk/planted'));
  const paths = hostPaths(() => ({
    allowFolders: [`${at('media')}/`, at('media/planted')],
    allowReadOnlyFolders: [at('disk/planted')],
    allowDockerSocket: false,
    dockerHost: `unix://${at('media/engine.sock')}`,
    own: [],
  }));
  const { writable, readOnly, sockets } = await paths.allowed();
  expect(writable).toEqual([at('media'), at('disk')]);
  expect(readOnly).not.toContain(at('private'));
  expect(sockets).toContain(at('disk/engine.sock'));
  expect(await paths.resolve(at('media/planted/a/b'))).toEqual({ path: at('private/a/b'), inode: undefined });
  await paths.makeFolder(at('disk/a/b'));
  expect([await paths.isEmptyFolder(at('disk/a/b')), await paths.isEmptyFolder(at('disk/a'))]).toEqual([
    true,
    false,
  ]);
});

test('under systemd the agent sees the same /tmp and /var/tmp as the engine and the admin', () => {
  const unit = readFileSync(new URL('../../../packaging/skep.service', import.meta.url), 'utf8');
  expect(unit).not.toMatch(/^(PrivateTmp|DynamicUser|TemporaryFileSystem)=/m);
});
