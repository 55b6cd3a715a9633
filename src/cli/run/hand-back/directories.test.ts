import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { Readable } from 'node:stream';
import { expect, onTestFinished, test } from 'vitest';
import { because, noRoot } from '../../../../test/kit/skips.ts';
import { systemClock } from '../../../base/node/system-clock.ts';
import { discardStaged, requireReplaceable, requireSpace, stageCopy, swapIn } from './directories.ts';

const moveAside = 'mv app/data app/data.before-hand-back-x';
const moveIn = 'mv app/.data.skep-staging-x/ready app/data';
const call = { clock: systemClock, signal: new AbortController().signal };

function setUp(script = '') {
  const root = realpathSync(mkdtempSync(`${tmpdir()}/skep hand-back-`));
  onTestFinished(() => rmSync(root, { recursive: true }));
  const sh = (text: string) => execFileSync('sh', ['-ec', text], { cwd: root, maxBuffer: 2 ** 24 });
  sh(`mkdir -p app/data volume other; printf old >app/data/rows; printf new >volume/rows; ${script}`);

  const source = `${root}/app/data`;
  const archive = () => sh('tar -C volume -c --format=posix --sparse --numeric-owner .');
  return {
    source,
    archive,
    sh: (text: string) => sh(text).toString(),
    read: (path: string) => readFileSync(`${root}/app/${path}`, 'utf8'),
    stage: (subpath?: string, tar: Buffer = archive(), id = 'x') =>
      stageCopy({ source, subpath }, id, Readable.from([tar]), call),
    swap: () => swapIn({ source }, 'x', call),
  };
}

test.each([
  ['before', ''],
  ['between', moveAside],
  ['after', `${moveAside}; ${moveIn}`],
])('a swap that was interrupted %s its renames can be repeated', async (_when, done) => {
  const { stage, swap, read, sh } = setUp();
  await stage();
  expect(read('data/rows')).toBe('old');

  sh(done);
  await swap();
  await swap();
  expect([read('data/rows'), read('data.before-hand-back-x/rows')]).toEqual(['new', 'old']);
  expect(sh('ls -A app')).toBe('data\ndata.before-hand-back-x\n');
});

test('does not overwrite a directory that was recreated between the renames', async () => {
  const { stage, swap, read, sh } = setUp();
  await stage();
  sh(moveAside);

  sh('mkdir app/data; printf third >app/data/rows');
  await expect(swap()).rejects.toThrow('was recreated');
  expect([read('data/rows'), read('data.before-hand-back-x/rows')]).toEqual(['third', 'old']);
});

test('a truncated copy is never swapped in, and the next attempt deletes it', async () => {
  const { stage, swap, read, archive, sh } = setUp();
  await expect(stage(undefined, archive().subarray(0, 1_536))).rejects.toThrow('unexpected end');
  await expect(swap()).rejects.toThrow('staged copy');
  expect(read('data/rows')).toBe('old');

  await stage(undefined, archive(), 'y');
  expect(sh('echo app/.data*')).toBe('app/.data.skep-staging-y\n');
});

test.each([
  ['a missing source', 'rm -r app/data', undefined, 'data/rows'],
  ['a subdirectory of the volume', 'mkdir -p volume/a/b; mv volume/rows volume/a/b', 'a/b', 'data/rows'],
  ['a single file', 'rm -r app/data; printf old >app/data', 'rows', 'data'],
])('restores %s', async (name, script, subpath, path) => {
  const { stage, swap, read } = setUp(script);
  await stage(subpath);
  await swap();
  expect((await swap()) === undefined).toBe(name === 'a missing source');
  expect(read(path)).toBe('new');
});

test.each([
  ['the source', 'rm -r app/data; ln -s ../other app/data'],
  ['its parent', 'mv app other; ln -s other/app app'],
  ['the staging directory', 'mv app/.data.skep-staging-x other/s; ln -s ../other/s app/.data.skep-staging-x'],
])('refuses to swap if %s has become a symlink', async (_name, script) => {
  const { stage, swap, sh } = setUp();
  await stage();
  const before = sh(`${script}; find .`);
  await expect(swap()).rejects.toThrow('symlink');
  expect(sh('find .')).toBe(before);
});

test('refuses a subpath that leaves the volume through a symlink', async () => {
  const { stage, sh } = setUp('mkdir other/b; ln -s "$PWD/other" volume/a');
  await expect(stage('a/b')).rejects.toThrow('symlink');
  expect(sh('ls other')).toBe('b\n');
});

test.skipIf(because(noRoot))('preserves owners, modes, links and holes', async () => {
  const { stage, swap, sh } =
    setUp(`cd volume; truncate -s 16M sparse; ln rows hard; ln -s ../other soft; mkfifo pipe
    chown -hR 70:71 .; chmod 2750 .; chmod 4711 rows`);
  await stage();
  await swap();

  const list = (path: string) => sh(`find ${path} -printf '%P %y %U:%G %m %n %l %T@\\n' | sort`);
  expect(list('app/data')).toBe(list('volume'));
  expect(sh("stat -c '%s %b' app/data/sparse")).toBe(`${2 ** 24} 0\n`);
});

test.skipIf(because(noRoot))('a full disk or a mount point leaves the original data untouched', async () => {
  const { source, stage, swap, read, sh } = setUp('mount -t tmpfs -o size=256k none app');
  onTestFinished(() => void sh('umount app'));
  sh('mkdir app/data; printf old >app/data/rows; head -c 1M /dev/urandom >volume/large');

  await expect(requireReplaceable({ source: source.replace(/\/data$/, '') })).rejects.toThrow(
    'is a mount point',
  );
  await expect(requireSpace([{ source, bytes: 2 ** 20 }])).rejects.toThrow('is free');
  await expect(stage()).rejects.toMatchObject({ code: 'InsufficientResources' });
  await expect(swap()).rejects.toThrow('staged copy');

  await discardStaged(source, 'x', call);
  expect([read('data/rows'), sh('ls -A app')]).toEqual(['old', 'data\n']);
});
