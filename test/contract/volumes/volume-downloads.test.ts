/** Downloads from real restic and tar, as `skep volume get` sends them to a container. */

import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { beforeEach, expect, test } from 'vitest';
import type { FileSource } from '../../../src/api/volumes/backup-asks.ts';
import { Tally } from '../../../src/cli/copy/progress.ts';
import { repack } from '../../../src/cli/volumes/download.ts';
import { backUpData, beginCell, cell, serveFrames, shell, volume } from '../../kit/volumes/backup-cell.ts';
import { damageBlob } from '../../kit/volumes/restic.ts';

beforeEach(beginCell);

const sources: [string, () => Promise<FileSource>][] = [
  ['a backup', () => backUpData()],
  ['a copy', async () => ({ volumeId: volume.id, setId: volume.data })],
];

/** Extracts the download to `out` in the test's directory, and returns the warnings. */
async function download(
  source: FileSource,
  path: string,
  program?: string,
  only?: string[],
): Promise<string[]> {
  fs.rmSync(join(cell.root, 'cache'), { recursive: true, force: true });
  const data = serveFrames({ action: 'download', source, path, only }, { program });
  const header = JSON.parse(new TextDecoder().decode((await data.next()).value));

  const tally = new Tally();
  const input = await buffer(repack({ ...header, path, data, tally }, 'out'));
  execFileSync('tar', ['-xp', '--numeric-owner', '--warning=no-timestamp'], { cwd: cell.root, input });
  return tally.warnings;
}

const threeYears = 'for year in 2024 2025 2026; do mkdir -p up/$year; echo $year >up/$year/file; done';

test('a download fails if a subdirectory is damaged', async () => {
  shell(threeYears);
  const source = await backUpData();
  damageBlob(source.repository.target, 'data/up/2025');

  await expect(download(source, '/up')).rejects.toThrow('cannot read all of /up');
});

test.each([
  ['/up', 'tar -c data/up/2024'],
  ['/ledger', 'printf fir'],
])('a download of %s fails if restic exits successfully after sending only a part', async (path, dump) => {
  shell(threeYears);
  const program = join(cell.root, 'restic');
  const script = `case "$*" in *' dump '*) cd ${cell.data}/..; ${dump};; *) exec restic "$@";; esac`;
  fs.writeFileSync(program, `#!/bin/sh\n${script}`, { mode: 0o755 });

  await expect(download(await backUpData(), path, program)).rejects.toThrow('the download is incomplete');
});

test("a damaged file fails with restic's reason", async () => {
  const source = await backUpData();
  damageBlob(source.repository.target, 'data/ledger');

  for (const path of ['/ledger', '/'])
    await expect(download(source, path)).rejects.toThrow('ciphertext verification failed');
});

test.each(sources)('a download from %s preserves modes, large IDs and timestamps', async (_name, open) => {
  shell(`mkdir -p up/tmp; cd up; echo x >tool; touch locked; ln -s tool link; chown -hR 1234500513:1234567890 .
    chmod 2775 .; chmod 1777 tmp; chmod 4755 tool; chmod 0 locked
    touch -hd 2020-01-01 . *; touch -d 1960-01-01 locked; touch -d 2040-01-01 tool`);
  const metadata = (directory: string) => shell('stat -c "%n %a %u:%g %Y" . *', directory);

  expect(await download(await open(), '/up')).toEqual([]);
  expect(metadata(join(cell.root, 'out'))).toBe(metadata(join(cell.data, 'up')));
});

test('special files in a backup are reported, and do not become regular files', async () => {
  shell('mkdir run; mkfifo pipe run/pipe');

  expect((await download(await backUpData(), '/')).join()).toMatch(/skipped \/pipe:.*skipped \/run\/pipe:/);
  expect(shell('find out -type f', cell.root)).toBe('out/ledger\n');
});

test('sockets in a copy are reported', async () => {
  shell(`${process.execPath} -e "net.createServer().listen('socket', process.exit)"`);

  expect(await download({ volumeId: volume.id, setId: volume.data }, '/')).toEqual([
    expect.stringContaining('skipped /socket:'),
  ]);
});

test('a download fails rather than corrupt a link target that is not UTF-8', async () => {
  shell('ln -s "$(printf \'caf\\351\')" odd');

  await expect(download(await backUpData(), '/')).rejects.toThrow('not valid UTF-8');
});

test('a download of changes has only those files, with their hard links, and follows no symbolic link', async () => {
  shell(`${threeYears}; ln up/2026/file ./-é; ln -s up/2024 link`);
  await download({ volumeId: volume.id, setId: volume.data }, '/', undefined, [
    'up/2026/file',
    '-é',
    'link/file',
  ]);

  const out = join(cell.root, 'out');
  expect(fs.readdirSync(out, { recursive: true, encoding: 'utf8' }).sort()).toEqual([
    '-é',
    'link',
    'up',
    'up/2026',
    'up/2026/file',
  ]);
  expect(fs.statSync(join(out, '-é')).nlink).toBe(2);
});
