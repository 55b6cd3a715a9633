import { mkdirSync, mkdtempSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../base/node/system-clock.ts';
import { hostPaths } from '../host/host-paths.ts';
import { beginImport } from './host-directories.ts';

async function startImport() {
  const root = realpathSync(mkdtempSync(join(tmpdir(), 'skep-import-')));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const file = join(root, 'uploads/a');
  mkdirSync(join(root, 'uploads'));
  writeFileSync(file, 'one');

  const stamp = vi.fn();
  const settings = {
    allowFolders: ['/srv'],
    allowReadOnlyFolders: [],
    allowDockerSocket: false,
    dockerHost: '',
    own: [],
  };
  // Skep does not import from /tmp, so the directory poses as one in /srv.
  const real = hostPaths(() => settings);
  const paths: typeof real = {
    ...real,
    resolve: async (path) => ({ ...(await real.resolve(root)), path }),
    isEmptyFolder: () => real.isEmptyFolder(root),
    fingerprint: (_path, options) => real.fingerprint(root, options),
  };
  const host = { hostPaths: paths, clock: systemClock, volumes: { folders: { stamp } } };
  return { file, stamp, ...(await beginImport(host as never, '/srv/shop', new AbortController().signal)) };
}

test('an import of an unchanged directory is confirmed', async () => {
  const { confirm, stamp, path } = await startImport();

  await confirm('set');
  expect(stamp).toHaveBeenCalledWith('set', { importedFrom: expect.objectContaining({ path }) });
});

test.each([
  ['rewritten', (file: string) => writeFileSync(file, 'three')],
  ['added', (file: string) => writeFileSync(`${file}2`, '')],
  ['renamed', (file: string) => renameSync(file, `${file}2`)],
  ['deleted', (file: string) => rmSync(file)],
])('an import fails if a file is %s while it runs', async (_what, change) => {
  const { confirm, stamp, file } = await startImport();

  change(file);
  await expect(confirm('set')).rejects.toThrow('changed during the import');
  expect(stamp).not.toHaveBeenCalled();
});
