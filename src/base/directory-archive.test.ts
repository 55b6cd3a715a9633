import { randomBytes } from 'node:crypto';
import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, utimesSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { type Headers, pack } from 'tar-stream';
import { expect, onTestFinished, test } from 'vitest';
import { packDirectory, unpackDirectory } from './directory-archive.ts';

function folder(): string {
  const path = mkdtempSync(join(tmpdir(), 'skep-folder-'));
  onTestFinished(() => rmSync(path, { recursive: true }));
  return path;
}

test('preserves names, modes, empty directories and symlinks, and ignores timestamps', async () => {
  const top = folder();
  const name = `grüße ${'x'.repeat(150)}`;
  mkdirSync(join(top, 'empty'), { mode: 0o700 });
  writeFileSync(join(top, name), 'echo');
  chmodSync(join(top, name), 0o4755);
  symlinkSync('../elsewhere', join(top, 'link'));
  const packed = await packDirectory(top);
  expect(
    (await unpackDirectory(packed)).map(({ path, kind, mode, content }) => [path, kind, mode, `${content}`]),
  ).toEqual([
    ['', 'directory', 0o700, ''],
    ['empty', 'directory', 0o700, ''],
    [name, 'file', 0o755, 'echo'],
    ['link', 'symlink', 0o777, '../elsewhere'],
  ]);
  utimesSync(join(top, name), 5, 5);
  expect(await packDirectory(top)).toEqual(packed);
});

test.each([
  ['8 MiB', Buffer.alloc(9 * 2 ** 20)],
  ['500 KiB', randomBytes(600_000)],
])('rejects a directory larger than %s', async (limit, content) => {
  const top = folder();
  writeFileSync(join(top, 'big'), content);
  await expect(packDirectory(top)).rejects.toThrow(limit);
});

test.each<[string, Headers[]]>([
  ['is outside', [{ name: 'a/../../b' }]],
  ['nested under a symlink', [{ name: 'a/b' }, { name: 'a', type: 'symlink', linkname: '..' }]],
  ['appears twice', [{ name: 'a', type: 'symlink', linkname: '../b' }, { name: './a' }]],
  ['is not a file', [{ name: 'a', type: 'fifo' }]],
])('an archive is refused when an entry %s', async (why, headers) => {
  const tar = pack();
  for (const header of headers) tar.entry(header, '');
  tar.finalize();
  await expect(unpackDirectory(gzipSync(await buffer(tar)))).rejects.toThrow(why);
});

test('ignores owners and the root entry in a third-party archive', async () => {
  const tar = pack();
  tar.entry({ name: './', type: 'directory', mode: 0o700, uid: 1_000 });
  tar.entry({ name: './a', mode: 0o644, uid: 1_000 }, '');
  tar.finalize();
  expect(await unpackDirectory(gzipSync(await buffer(tar)))).toEqual([
    { path: 'a', kind: 'file', mode: 0o644, content: Buffer.alloc(0) },
  ]);
});

test('rejects input that is not an archive', async () => {
  await expect(unpackDirectory(Buffer.from('text'))).rejects.toThrow('header');
  await expect(unpackDirectory(gzipSync('text'))).rejects.toThrow('end of data');
});
