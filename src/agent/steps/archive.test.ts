import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import { extract } from 'tar-stream';
import { afterAll, describe, expect, test } from 'vitest';
import { type Entry, tarOf, tgzOf, zipOf } from '../../../test/kit/steps/archives.ts';
import { checkArchive, plainTar } from './archive.ts';

const directory = mkdtempSync(join(tmpdir(), 'skep-archive-'));
afterAll(() => rmSync(directory, { recursive: true }));

async function unpacked(archive: Buffer | Promise<Buffer>, maxBytes = 2 ** 20): Promise<string[]> {
  const unpacking = {
    file: join(directory, 'a'),
    maxBytes,
    signal: new AbortController().signal,
  };
  writeFileSync(unpacking.file, await archive);
  await checkArchive(unpacking);
  const found: string[] = [];
  for await (const entry of Readable.from(plainTar(unpacking)).pipe(extract())) {
    const { name, mode, linkname, uid } = entry.header;
    found.push(`${name} ${mode?.toString(8)} ${uid} ${linkname ?? (await text(entry))}`.trim());
    entry.resume();
  }
  return found;
}

const link = (name: string, linkname: string): Entry => ({ name, type: 'symlink', linkname, mode: 0o777 });

describe.each([
  ['tar', tarOf],
  ['tgz', tgzOf],
  ['zip', zipOf],
])('%s', (_format, archiveOf) => {
  test('keeps names, modes and links, and drops owners and the setuid bit', async () => {
    const entries: Entry[] = [
      { name: '.', type: 'directory' },
      { name: './bin', type: 'directory', mode: 0o555 },
      { name: 'bin/grüß dich', mode: 0o4755, uid: 7, content: 'x' },
      { name: 'empty', mode: 0o600 },
      link('lib/up', '../bin'),
      link('whole', '/app/bin'),
      link('bin/python', '/usr/bin/python3'),
    ];
    expect(await unpacked(archiveOf(entries))).toEqual([
      'bin 755 0',
      'bin/grüß dich 755 0 x',
      'empty 600 0',
      'lib/up 777 0 ../bin',
      'whole 777 0 /app/bin',
      'bin/python 777 0 /usr/bin/python3',
    ]);
  });

  test.each<[string, Entry[], string]>([
    ['a path that escapes through ..', [{ name: 'a/../../x' }], 'points outside'],
    ['an absolute path', [{ name: '/etc/x' }], 'points outside'],
    ['a file under an absolute symlink', [link('a', '/etc'), { name: 'a/x' }], 'nested under a symlink'],
    [
      'a symlink under one that points outside',
      [link('a/b', '../..'), link('a/b/c/d', 'x')],
      'nested under a symlink',
    ],
    ['a file that replaces a symlink', [link('a', '/etc/passwd'), { name: './a' }], 'appears twice'],
    [
      'a directory that replaces a symlink',
      [link('a', '/etc'), { name: 'a', type: 'directory' }],
      'appears twice',
    ],
    ['a symlink that replaces the destination directory', [link('.', '/etc')], 'points outside'],
    ['a file under a symlink', [link('a', 'b'), { name: 'a/x' }], 'nested under a symlink'],
    ['a symlink that replaces a directory', [{ name: 'a/x' }, link('a', 'b')], 'appears twice'],
    [
      'an archive over the limit',
      ['a', 'b'].map((name) => ({ name, content: Buffer.alloc(600_000) })),
      'limit of 1 MiB',
    ],
  ])('rejects %s', (_what, entries, words) => expect(unpacked(archiveOf(entries))).rejects.toThrow(words));

  test('rejects a truncated archive', async () => {
    const whole = await archiveOf([{ name: 'a', content: Buffer.alloc(5_000, 'skep') }]);
    await expect(unpacked(whole.subarray(0, whole.length / 2))).rejects.toThrow('the archive is damaged');
  });
});

test('rejects devices, and hard links that do not point to a file in the archive', async () => {
  const hard = (linkname: string): Entry[] => [{ name: 'a' }, { name: 'b', type: 'link', linkname }];
  expect(await unpacked(tarOf(hard('./a')))).toEqual(['a 644 0', 'b 644 0 a']);
  expect(await unpacked(tarOf([{ name: 'b' }, ...hard('./b')]))).toEqual(['b 644 0', 'a 644 0']);
  await expect(unpacked(tarOf(hard('../a')))).rejects.toThrow('points outside');
  await expect(unpacked(tarOf(hard('c')))).rejects.toThrow('hard link to a file that is not in the archive');
  await expect(unpacked(tarOf([link('c', '/etc/passwd'), ...hard('c')]))).rejects.toThrow(
    'hard link to a file that is not in the archive',
  );
  await expect(unpacked(tarOf([{ name: 'a', type: 'block-device' }]))).rejects.toThrow(
    'is not a file, directory',
  );
});

test('rejects archives that understate their size', async () => {
  const content = Buffer.alloc(5 * 2 ** 20);
  await expect(unpacked(zipOf([{ name: 'a', content, size: 10 }]))).rejects.toThrow('too many bytes');
  await expect(unpacked(gzipSync(Buffer.concat([await tarOf([{ name: 'a' }]), content])))).rejects.toThrow(
    'exceeds the size limit',
  );
});

test('rejects an HTML page and gzipped plain text', async () => {
  await expect(unpacked(Buffer.from('<html>'))).rejects.toThrow('not a tar, tgz or zip');
  for (const times of [1, 200])
    await expect(unpacked(gzipSync('text'.repeat(times)))).rejects.toThrow('does not contain a tar');
});

test.each([
  ['xz', 'fd377a585a00'],
  ['bzip2', '425a6839'],
  ['zstd', '28b52ffd'],
])('reports %s as an unsupported compression format', (name, head) =>
  expect(unpacked(Buffer.from(head, 'hex'))).rejects.toThrow(`compressed with ${name}`),
);

test.each([0xff, 0x39])('rejects a directory entry with a corrupt size: %d', async (byte) => {
  const tar = await tarOf([{ name: 'a', type: 'directory' }, { name: 'a/b' }]);
  tar.fill(' ', 148, 156)[124] = byte;
  const sum = tar.subarray(0, 512).reduce((all, one) => all + one);
  tar.write(`${sum.toString(8).padStart(6, '0')}\0`, 148);
  await expect(unpacked(tar)).rejects.toThrow('the archive is damaged');
});

test.each(['gnu', 'pax'])('reports a sparse file in a %s tar as unsupported', async (format) => {
  const make = `truncate -s 1M holes && echo x >>holes && tar cS --format=${format} holes`;
  await expect(unpacked(execFileSync('sh', ['-c', make], { cwd: directory }))).rejects.toThrow(
    'without --sparse',
  );
});

test.each([
  [8, 1, 'is password-protected'],
  [10, 12, 'other than deflate'],
])(
  'reports a valid zip with an unsupported feature as such, not as damaged: byte %d',
  async (at, value, words) => {
    const zip = await zipOf([{ name: 'a', content: 'x' }]);
    zip[zip.indexOf('PK\x01\x02') + at] = value;
    await expect(unpacked(zip)).rejects.toThrow(new RegExp(`^"a" in the archive .*${words}`));
  },
);
