/** Exports and imports on a cell, with the real tar and rsync. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { join } from 'node:path';
import { buffer } from 'node:stream/consumers';
import { gzipSync } from 'node:zlib';
import tar from 'tar-stream';
import { beforeEach, expect, onTestFinished, test, vi } from 'vitest';
import { DiskCopy } from '../../../src/agent/host/disk-copy.ts';
import { packFrame } from '../../../src/api/cells/stream-frames.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { because, noRoot } from '../../kit/skips.ts';
import {
  adoptData,
  beginCell,
  cell,
  directories,
  files,
  inNext,
  nextRelease,
  serve,
  set,
  sets,
  shell,
  signal,
  twoReleases,
  volume,
  write,
} from '../../kit/volumes/backup-cell.ts';

beforeEach(beginCell);

test('rereads a file written since the last flush, even with the same size and mtime', async () => {
  const [ledger, copy] = [join(cell.data, 'ledger'), join(cell.root, 'copy')];
  const since = await files.flush(cell.data, signal);
  write('ledger', 'first');
  const mirror = new DiskCopy(systemClock, cell.data, copy, false);
  await mirror.catchUp(signal);
  const before = fs.statSync(ledger, { bigint: true });
  await files.flush(cell.data, signal);
  await files.markWritten(cell.data, since, signal);
  const after = fs.statSync(ledger, { bigint: true });
  expect([after.ctimeNs > before.ctimeNs, after.mtimeNs, after.mode]).toEqual([
    true,
    before.mtimeNs,
    before.mode,
  ]);
  // Simulate a write through a shared mapping.
  write('ledger', 'other');
  execFileSync('touch', ['-r', join(copy, 'ledger'), ledger]);
  await mirror.finish([], signal);
  expect(fs.readFileSync(join(copy, 'ledger'), 'utf8')).toBe('other');
});

const end = packFrame('control', Buffer.from('{"kind":"endInput"}'));
const importing = (archive: Uint8Array, more = [end]) =>
  serve({ action: 'import', set }, {}, [packFrame('stdin', archive), ...more]);

function archiveOf(...entries: tar.Headers[]): Promise<Buffer> {
  const pack = tar.pack();
  for (const entry of entries) pack.entry(entry, entry.type === undefined ? Buffer.alloc(2_048) : '');
  pack.finalize();
  return buffer(pack);
}

test.skipIf(because(noRoot)).each([
  [
    'from a host without remapping are shifted',
    1_000,
    ['201000:400000', '200070:400071', '200070:400071', '200005:400000'],
  ],
  ['from a host with the same range are kept', 200_000, ['200000:0', '70:71', '70:71', '5:0']],
  ['from a host with another range are kept', 100_000, ['100000:0', '70:71', '70:71', '5:0']],
])('with userns-remap the owners in an archive %s', async (_what, uid, owners) => {
  cell.remappedTo = { uid: 200_000, gid: 400_000 };
  const outside = join(cell.data, 'ledger');
  await importing(
    await archiveOf(
      { name: '.', type: 'directory', uid },
      { name: 'dir/file', mode: 0o4750, uid: 70, gid: 71 },
      { name: 'hard', type: 'link', linkname: 'dir/file' },
      { name: 'soft', type: 'symlink', linkname: cell.data, uid: 5 },
    ),
  );
  const found = ['.', 'dir/file', 'hard', 'soft'].map((name) => fs.lstatSync(inNext(name)));
  expect(found.map((one) => `${one.uid}:${one.gid}`)).toEqual(owners);
  expect([found[1]?.mode, fs.statSync(outside).uid, fs.statSync(cell.data).uid]).toEqual([0o104750, 0, 0]);
});

test('an export includes the last write, and an import keeps owners, modes, links and attributes', async () => {
  const xattr = { 'SCHILY.xattr.user.colour': 'green' };
  const owner = process.getuid?.() === 0 ? 70 : process.getuid?.();
  const first = await archiveOf(
    { name: 'dir', type: 'directory', mode: 0o2750, uid: owner },
    { name: 'dir/file', mode: 0o600, uid: owner, pax: xattr } as tar.Headers,
    { name: 'hard', type: 'link', linkname: 'dir/file' },
    { name: 'soft', type: 'symlink', linkname: '/etc/nowhere' },
  );
  await files.unpack(
    cell.data,
    (async function* () {
      yield first;
    })(),
    signal,
  );
  cell.lastWrite = () => write('ledger', 'later');
  const exported = await serve({ action: 'export', volume, pauseLimitMs: 170_000 });
  expect([exported.includes('SCHILY.xattr.user.colour=green'), await sets()]).toEqual([true, ['now']]);
  await importing(gzipSync(exported));
  expect(fs.readFileSync(inNext('ledger'), 'utf8')).toBe('later');
  expect(fs.statSync(inNext('dir'))).toMatchObject({ uid: owner, mode: 0o42750 });
  expect(fs.statSync(inNext('hard'))).toMatchObject({ uid: owner, mode: 0o100600, nlink: 2 });
  expect(fs.readlinkSync(inNext('soft'))).toBe('/etc/nowhere');
});

const listing = `find . -printf '%p %y %m %U:%G %l\\n' -type f -printf '%p %n %T@\\n' -exec cksum {} ';' | sort`;
const exporting = () => serve({ action: 'export', volume, pauseLimitMs: 170_000 });

test('an export of a Docker volume on another disk includes files replaced just before the pause', async () => {
  cell.canSnapshot = true;
  await adoptData();
  shell(`${twoReleases}; ln ledger hard; mkfifo pipe; mknod null c 1 3; touch none; truncate -s 3M sparse; echo x >>sparse
    truncate -s 4M sparse; for name in 'a" link to "b' 'c\\d' grün "$(printf 'n\\nl\\377')"; do echo 8 >"$name"; done; sleep 1.1`);
  cell.lastWrite = () => shell(`${nextRelease}; rm hard; echo other >hard`);
  await importing(await exporting());
  expect(shell(listing, inNext('.'))).toBe(shell(listing));
});

test('a volume that is empty can be exported and imported', async () => {
  shell('rm ledger');
  await importing(await exporting());
  expect(fs.readdirSync(inNext('.'))).toEqual([]);
});

test('an import reads concatenated archives, and the last duplicate entry wins', async () => {
  const later = await archiveOf({ name: 'b' }, { name: './a', type: 'symlink', linkname: 'b' });
  await importing(Buffer.concat([await archiveOf({ name: '/a' }), later]));
  expect([fs.readlinkSync(inNext('a')), fs.statSync(inNext('b')).size]).toEqual(['b', 2_048]);
});

test.each([
  ['a', 'printf x | dd of=a conv=notrunc status=none'],
  ['d', 'rmdir d'],
])('an import fails if %s on disk differs from the archive', async (name, script) => {
  const spoil = `case "$*" in *--same-owner*) ${script};; esac`;
  fs.writeFileSync(join(cell.root, 'tar'), `#!/bin/sh -e\nPATH=\${PATH#*:}\ntar "$@"\n${spoil}\n`, {
    mode: 0o755,
  });
  vi.stubEnv('PATH', `${cell.root}:${process.env['PATH']}`);
  onTestFinished(() => void vi.unstubAllEnvs());
  const archive = await archiveOf({ name: 'a' }, { name: 'd', type: 'directory' });
  await expect(importing(archive)).rejects.toThrow(`${name} on the host's disk differs from the archive`);
  expect(await sets()).toEqual(['now']);
});

test('an import reports an entry that escapes the volume', async () => {
  await expect(importing(await archiveOf({ name: '../up' }))).rejects.toThrow(
    /^the archive contains a path outside the volume: \.\.\/up$/,
  );
});

test.each<[string, (whole: Buffer) => Uint8Array]>([
  ['nothing', () => Buffer.alloc(0)],
  ['text', () => Buffer.alloc(2_000, 'no tar ')],
  ['a tar truncated in the middle of a file', (whole) => whole.subarray(0, 1_024)],
  ['a tar truncated after a file of zeros', (whole) => whole.subarray(0, 2_560)],
  ['a tar.gz without its checksum', (whole) => gzipSync(whole).subarray(0, -4)],
])('rejects an import of %s and leaves no data set', async (_, spoil) => {
  await expect(importing(spoil(await archiveOf({ name: 'a' }, { name: 'b' })))).rejects.toThrow(
    'not a complete tar',
  );
  expect(await sets()).toEqual(['now']);
});

test('an import reads to the end of the stream, even if tar exits earlier', async () => {
  const padding = Array.from({ length: 16 }, () => packFrame('stdin', Buffer.alloc(2 ** 18)));
  await importing(await archiveOf({ name: 'a' }), [...padding, end]);
  expect(fs.statSync(inNext('a')).size).toBe(2_048);
});

test('neither an import nor an export fills the disk', async () => {
  cell.freeBytes = 1_000;
  const part = packFrame('stdin', Buffer.alloc(1));
  await expect(importing(Buffer.alloc(1), [part])).rejects.toThrow('not enough disk space');
  await expect(serve({ action: 'export', volume, pauseLimitMs: 170_000 })).rejects.toThrow('MiB is free');
  expect(await sets()).toEqual(['now']);
});

test('an import leaves no data set if the client disconnects before the end of input', async () => {
  await expect(importing(await archiveOf({ name: 'a' }), [])).rejects.toThrow('was lost');
  expect(await sets()).toEqual(['now']);
});

test.each<[string, () => tar.Headers[]]>([
  ['".."', () => [{ name: '../../now/data/ledger' }]],
  ['an absolute link', () => [{ name: 'out', type: 'symlink', linkname: cell.data }, { name: 'out/ledger' }]],
  [
    'a relative link',
    () => [{ name: 'out', type: 'symlink', linkname: '../../now/data' }, { name: 'out/ledger' }],
  ],
  ['a hard link', () => [{ name: 'out', type: 'link', linkname: join(cell.data, 'ledger') }]],
])('an entry cannot escape the data set through %s', async (_, entries) => {
  await expect(importing(await archiveOf(...entries()))).rejects.toThrow('the archive');
  expect([fs.readFileSync(join(cell.data, 'ledger'), 'utf8'), await sets()]).toEqual(['first', ['now']]);
});

test('reports the merged directories that are missing from new data', async () => {
  const [old, next] = [
    { ...set, id: 'old', volumeId: 'idle' },
    { ...set, volumeId: 'idle' },
  ];
  for (const one of [old, next]) await directories().begin(one);
  await directories().stamp(old.id, { hasCounted: true });
  const marks = (...names: string[]) =>
    JSON.stringify(Object.fromEntries(names.map((name) => [name, { owner: 'db/0' }])));
  fs.writeFileSync(
    join(directories().pathOf(old.id), '.skep-joined'),
    marks('empty', 'gone', 'full', 'marked'),
  );
  fs.writeFileSync(inNext('.skep-joined'), marks('marked'));
  shell('mkdir empty full; touch full/rows', inNext(''));
  const strict = { set: next, joined: ['full', 'other'], mustBeWhole: true };
  expect(JSON.parse(String(await serve({ action: 'completeSet', ...strict })))).toEqual({
    lacks: ['empty', 'gone', 'other'],
  });
  expect((await directories().read(next.id))?.isComplete).toBe(false);
  expect(JSON.parse(String(await serve({ action: 'completeSet', set: next })))).toEqual({
    lacks: ['empty', 'gone'],
  });
});
