/** Packs and unpacks real files, plus archives that a malicious container or a dropped connection could produce. */
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { type Headers, pack } from 'tar-stream';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SkepError } from '../../base/core/errors.ts';
import { packTar } from './pack.ts';
import { progressLine, Tally } from './progress.ts';
import { readTar, skip } from './read-tar.ts';
import { brokenArchive, type Unpacking, unpackTar } from './unpack.ts';

let root: string;
const at = (path: string): string => join(root, path);
const listed = (path: string): string[] =>
  fs.readdirSync(at(path), { recursive: true, encoding: 'utf8' }).sort();

beforeEach(() => {
  root = fs.mkdtempSync(join(tmpdir(), 'skep-cp-'));
  for (const name of ['from', 'to', 'outside']) fs.mkdirSync(at(name));
  fs.writeFileSync(at('outside/precious'), 'mine');
});
afterEach(() => fs.rmSync(root, { recursive: true }));

const packed = (path: string, tally = new Tally()) =>
  packTar(at(path), 'top', { owner: undefined, tally, admit: () => undefined });

async function* chunksOf(tar: Uint8Array, error?: Error): AsyncGenerator<Uint8Array> {
  for (let from = 0; from < tar.length; from += 700) yield tar.subarray(from, from + 700);
  if (error !== undefined) throw error;
}

const unpack = (tar: AsyncIterable<Uint8Array>, more: Partial<Unpacking> = {}) =>
  unpackTar(tar, {
    directory: at('to'),
    name: 'copy',
    isNameless: false,
    keepsOwners: false,
    tally: new Tally(),
    ...more,
  });

function tarOf(...entries: Headers[]): Promise<Buffer> {
  const tar = pack();
  for (const header of entries) tar.entry(header, header.type === undefined ? 'theirs' : '');
  tar.finalize();
  return buffer(tar);
}
const top: Headers = { name: 'top/', type: 'directory' };

test('a tree keeps its contents, modes, times and links', async () => {
  const long = `${'é'.repeat(120)} x`;
  fs.mkdirSync(at('from/sub/empty'), { recursive: true });
  fs.writeFileSync(at(`from/sub/${long}`), Buffer.alloc(700_000, 'ab'));
  fs.writeFileSync(at('from/run'), '');
  fs.chmodSync(at('from/run'), 0o4750);
  fs.utimesSync(at('from/run'), 1_000, 1_000);
  fs.linkSync(at('from/run'), at('from/twin'));
  fs.symlinkSync('/nowhere', at('from/link'));
  fs.chmodSync(at('from/sub'), 0o710);
  await unpack(packed('from'));
  expect(listed('to/copy')).toEqual(listed('from'));
  expect(fs.readdirSync(at('to'))).toEqual(['copy']);
  expect(fs.readFileSync(at(`to/copy/sub/${long}`)).equals(Buffer.alloc(700_000, 'ab'))).toBe(true);
  // The setuid bit is dropped.
  expect(fs.statSync(at('to/copy/run'))).toMatchObject({ mode: 0o100750, mtimeMs: 1_000_000, nlink: 2 });
  expect(fs.statSync(at('to/copy/sub')).mode).toBe(0o40710);
  expect(fs.readlinkSync(at('to/copy/link'))).toBe('/nowhere');
});

test('preserves an ID that is too large for a tar header', async () => {
  const owner = { uid: 1_500_000_000, gid: 20 };
  const seen: unknown[] = [];
  await readTar(packTar(at('outside/precious'), 'a', { owner, tally: new Tally(), admit: () => undefined }), {
    take: (header, content) => skip(content).then(() => void seen.push(header.pax)),
    broken: brokenArchive,
  });
  expect(seen).toMatchObject([{ uid: '1500000000', gid: '20' }]);
});

test('merges contents into an existing directory without changing its mode', async () => {
  fs.mkdirSync(at('to/sub'));
  for (const name of ['to/sub/old', 'to/sub/same']) fs.writeFileSync(at(name), 'old');
  fs.chmodSync(at('to'), 0o750);
  const tar = await tarOf(
    { name: './', type: 'directory', mode: 0o777 },
    { name: './sub', type: 'directory' },
    { name: './sub/same' },
  );
  await unpack(chunksOf(tar), { name: '', isNameless: true });
  expect(listed('to')).toEqual(['sub', 'sub/old', 'sub/same']);
  expect(fs.readFileSync(at('to/sub/same'), 'utf8')).toBe('theirs');
  expect(fs.statSync(at('to')).mode).toBe(0o40750);
});

const link = (name: string, linkname: string, type: 'symlink' | 'link' = 'symlink'): Headers => ({
  name,
  type,
  linkname,
});

test.each<[string, () => Headers[]]>([
  ['a .. component', () => [top, { name: 'top/../../../outside/precious' }]],
  ['a different top-level directory', () => [top, { name: 'other' }]],
  ['an absolute path', () => [top, { name: at('outside/precious') }]],
  ['a file under a symlink', () => [top, link('top/l', at('outside')), { name: 'top/l/precious' }]],
  ['a file under a top-level symlink', () => [link('top', at('outside')), { name: 'top/precious' }]],
  ['a file in place of a link', () => [top, link('top/l', at('outside/precious')), { name: 'top/l' }]],
  [
    'a directory in place of a link',
    () => [top, link('top/l', at('outside')), { name: 'top/l', type: 'directory' }],
  ],
  [
    'a link in place of a directory',
    () => [top, { name: 'top/l', type: 'directory' }, link('top/l', at('outside'))],
  ],
  ['a hard link that points outside', () => [top, link('top/l', 'top/../../../outside/precious', 'link')]],
  [
    'a hard link to a symlink',
    () => [top, link('top/l', at('outside/precious')), link('top/h', 'top/l', 'link')],
  ],
])('rejects an archive with %s and writes nothing', async (_, entries) => {
  await expect(unpack(chunksOf(await tarOf(...entries())))).rejects.toThrow(
    /outside the destination|EEXIST|hard link/,
  );
  expect([listed('to'), listed('outside')]).toEqual([[], ['precious']]);
  expect(fs.readFileSync(at('outside/precious'), 'utf8')).toBe('mine');
});

test('never follows a symlink left by an earlier copy', async () => {
  await unpack(
    chunksOf(await tarOf(top, link('top/dir', at('outside')), link('top/file', at('outside/precious')))),
  );
  const through = await tarOf(
    top,
    { name: 'top/a' },
    { name: 'top/dir', type: 'directory' },
    { name: 'top/dir/precious' },
  );
  await expect(unpack(chunksOf(through))).rejects.toThrow('cannot overwrite');
  expect(fs.readdirSync(at('to/copy'))).toEqual(['dir', 'file']);
  await unpack(chunksOf(await tarOf(top, { name: 'top/file' })));
  expect(fs.readFileSync(at('outside/precious'), 'utf8')).toBe('mine');
  expect(fs.readFileSync(at('to/copy/file'), 'utf8')).toBe('theirs');
});

test.each([0, 512, 1_000, 1_027, 1_536, 2_560, 3_072])(
  'an archive truncated after %i bytes changes nothing',
  async (bytes) => {
    fs.mkdirSync(at('to/copy'));
    fs.writeFileSync(at('to/copy/a'), 'old');
    const cut = (await tarOf(top, { name: 'top/a' }, { name: 'top/b' })).subarray(0, bytes);
    await expect(unpack(chunksOf(cut))).rejects.toThrow('is incomplete: unexpected end of archive');
    await expect(unpack(chunksOf(cut, new SkepError('Unavailable', 'lost')))).rejects.toThrow('lost');
    expect(listed('to')).toEqual(['copy', 'copy/a']);
    expect(fs.readFileSync(at('to/copy/a'), 'utf8')).toBe('old');
  },
);

test.each([
  [1_027, false],
  [1_536, true],
])('truncation after %i bytes falls between files: %s', async (bytes, isBetween) => {
  let marks = 0;
  const cut = chunksOf((await tarOf(top, { name: 'top/a' }, { name: 'top/b' })).subarray(0, bytes));
  const reader = {
    take: (_: unknown, content: AsyncIterable<Uint8Array>) => skip(content),
    broken: brokenArchive,
  };
  await expect(readTar(cut, { ...reader, onCutBetweenFiles: () => void marks++ })).rejects.toThrow(
    'unexpected end of archive',
  );
  expect(marks).toBe(Number(isBetween));
});

async function* changing(tar: AsyncIterable<Uint8Array>, change: () => void): AsyncGenerator<Uint8Array> {
  let isFirst = true;
  for await (const chunk of tar) {
    if (isFirst) change();
    isFirst = false;
    yield chunk;
  }
}

test('copies a growing file at its original size, and marks the copy as partial', async () => {
  fs.writeFileSync(at('from/log'), Buffer.alloc(8 << 20));
  const tally = new Tally();
  await unpack(changing(packed('from/log', tally), () => fs.appendFileSync(at('from/log'), 'more')));
  expect(fs.statSync(at('to/copy')).size).toBe(8 << 20);
  expect(tally).toMatchObject({
    isPartial: true,
    warnings: [`${at('from/log')} changed during the copy`],
  });
});

test('a file that shrinks fails the copy', async () => {
  fs.writeFileSync(at('from/log'), Buffer.alloc(8 << 20));
  const tar = changing(packed('from/log'), () => fs.truncateSync(at('from/log')));
  await expect(unpack(tar)).rejects.toThrow('was truncated during the copy');
  expect(listed('to')).toEqual([]);
});

test('progress shows a percentage only for a single file', () => {
  const tally = Object.assign(new Tally(), { bytes: 3 << 20, files: 2 });
  expect(progressLine(tally, 1_500)).toBe('3M in 2 files, 2M/s');
  expect(progressLine(Object.assign(tally, { total: 4 << 20 }), 1_500)).toContain('(75%)');
});

test("an unwritable destination is reported by its own path, not the staging directory's", async () => {
  const directory = at('outside/precious');
  await expect(unpack(chunksOf(await tarOf(top)), { directory })).rejects.toMatchObject({
    message: `cannot write to ${directory}: not a directory`,
  });
});
