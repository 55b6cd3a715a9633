/** The VolumeDirectories contract, tested in memory and on XFS. */
import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmdirSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import type { VolumeDirectories } from '../../../src/agent/volumes/directories.ts';
import { systemClock } from '../../../src/base/node/system-clock.ts';
import { refusal } from '../../kit/refusal.ts';
import { because } from '../../kit/skips.ts';
import { fakeVolumeDirectories } from '../../kit/volumes/fake-volume-directories.ts';
import { type SmallDisk, smallDisk } from '../../kit/volumes/small-disk.ts';

const call = { signal: new AbortController().signal };
const names = (id: string, volumeId = 'v1') => ({ id, volumeId, domain: 'shop', name: 'data', epoch: 1 });
let disk: SmallDisk;
beforeAll(() => {
  disk = smallDisk(320, 'xfs');
});
afterAll(() => disk?.close());

interface Fixture {
  readonly folders: VolumeDirectories;
  write(id: string, text: string): void;
  read(id: string): string | undefined;
  unmount(): void;
}

function onDisk(): Fixture {
  const folders = volumeDirectories({ dataDir: mkdtempSync(join(disk.path, 'data-')), clock: systemClock });
  const file = (id: string) => join(folders.pathOf(id), 'file');
  return {
    folders,
    write: (id, text) => writeFileSync(file(id), text),
    read: (id) => (existsSync(file(id)) ? readFileSync(file(id), 'utf8') : undefined),
    unmount() {
      renameSync(folders.root, `${folders.root}.away`);
      mkdirSync(folders.root);
    },
  };
}

function inMemory(): Fixture {
  const folders = fakeVolumeDirectories(systemClock);
  return {
    folders,
    write: (id, text) => void folders.sets.get(id)?.files.set('file', text),
    read: (id) => folders.sets.get(id)?.files.get('file'),
    unmount: () => void Object.assign(folders.state, { isMounted: false }),
  };
}

describe.each([
  ['on XFS', onDisk],
  ['in memory', inMemory],
])('%s', (_name, open) => {
  test('a snapshot is unaffected by later writes and can be removed completely', async () => {
    const { folders, write, read } = open();
    for (const id of ['a', 'b']) await folders.begin(names(id));
    write('a', 'old');
    await folders.copy('a', 'b', { ...call, isSnapshot: true });
    expect(await folders.read('b')).toMatchObject({ ...names('b'), isComplete: false });
    await folders.complete('b', call);
    write('a', 'new');
    expect([read('b'), (await folders.read('b'))?.isComplete]).toEqual(['old', true]);
    expect(await folders.size('b', call)).toBeGreaterThan(0);
    expect(await folders.disk()).toMatchObject({ canSnapshot: true });
    for (const id of ['b', 'b']) await folders.remove(id, call);
    expect((await folders.list()).map(({ id }) => id)).toEqual(['a']);
  });

  test('a copy can be restarted and renamed, unless it has been the active data set', async () => {
    const { folders, write, read } = open();
    await folders.begin(names('a'));
    write('a', 'kept');
    await folders.complete('a', call);
    await folders.rename('a', 'b');
    expect([read('b'), await folders.read('a')]).toEqual(['kept', undefined]);
    expect(await folders.list()).toMatchObject([{ id: 'b', isComplete: false }]);
    expect((await refusal(folders.begin(names('b', 'v2')))).code).toBe('InvalidStateTransition');
    await folders.stamp('b', { hasCounted: true });
    for (const change of [() => folders.begin(names('b')), () => folders.rename('b', 'c')])
      expect((await refusal(change())).code).toBe('InvalidStateTransition');
  });

  test("renaming the volume does not update a set's timestamp", async () => {
    const { folders } = open();
    await folders.begin(names('a'));
    const at = (await folders.read('a'))?.at ?? 0;
    await expect.poll(() => systemClock.now()).toBeGreaterThan(at);
    await folders.stamp('a', { domain: 'blog', name: 'pg' });
    expect(await folders.read('a')).toMatchObject({ name: 'pg', at });
    await folders.stamp('a', { hasCounted: true });
    expect((await folders.read('a'))?.at).toBeGreaterThan(at);
  });

  test('creates nothing if the disk is not mounted', async () => {
    const { folders, unmount } = open();
    await folders.begin(names('a'));
    await folders.notePause('c1', true);
    expect(await folders.notedPauses()).toEqual(['c1']);
    unmount();
    expect((await refusal(folders.begin(names('b')))).code).toBe('Unavailable');
    expect(await folders.list()).toEqual([]);
  });
});

test("size includes files on overlayfs, whose device differs from their directory's", async () => {
  const top = mkdtempSync(join(disk.path, 'overlay-'));
  const [dataDir, lower] = [join(top, 'merged'), mkdtempSync(join(tmpdir(), 'skep-lower-'))];
  execFileSync('mkdir', ['merged', 'upper', 'work'], { cwd: top });
  const layers = `lowerdir=${lower},upperdir=${top}/upper,workdir=${top}/work,xino=off`;
  execFileSync('mount', ['-t', 'overlay', '-o', layers, 'overlay', dataDir]);
  onTestFinished(() => {
    execFileSync('umount', [dataDir]);
    rmdirSync(lower);
  });
  const folders = volumeDirectories({ dataDir, clock: systemClock });
  await folders.begin(names('a'));
  writeFileSync(join(folders.pathOf('a'), 'file'), 'x'.repeat(2 ** 20));
  expect(await folders.size('a', call)).toBeGreaterThanOrEqual(2 ** 20);
});

test('moveAside empties a directory without deleting files or following symlinks', async () => {
  const fixture = onDisk();
  const { folders } = fixture;
  for (const id of ['a', 'b']) await folders.begin(names(id));
  for (const id of ['a', 'b']) fixture.write(id, id);
  symlinkSync(folders.pathOf('b'), join(folders.pathOf('a'), 'link'));
  await folders.moveAside('a', 'link', call);
  const aside = await folders.moveAside('a', '', call);
  expect([readdirSync(folders.pathOf('a')), fixture.read('b')]).toEqual([[], 'b']);
  expect(readFileSync(join(aside, 'file'), 'utf8')).toBe('a');
});

// Node can neither set nor read extended attributes.
const noPython = existsSync('/usr/bin/python3') ? undefined : 'python3 is not installed';

test.skipIf(because(noPython))(
  "with the service's capabilities, a snapshot keeps owners, set-id bits, special files and attributes",
  async () => {
    const { folders } = onDisk();
    for (const id of ['a', 'b']) await folders.begin(names(id));
    const sh = (id: string, script: string) =>
      execFileSync('sh', ['-ec', script], { cwd: folders.pathOf(id) }).toString();
    const python =
      'import os; os.setxattr("f", "user.a", b"1"); os.setxattr("f", "system.posix_acl_access", bytes.fromhex("02000000" "01000700ffffffff" "0200040046000000" "04000500ffffffff" "10000500ffffffff" "20000000ffffffff"))';
    sh('a', `touch f; mknod n c 1 3; chown 70:71 . f; python3 -c '${python}'; chmod 6750 f; chmod 2700 .`);
    const unit = readFileSync(new URL('../../../packaging/skep.service', import.meta.url), 'utf8');
    const rights = (/^CapabilityBoundingSet=(.*)$/m.exec(unit)?.[1] ?? '')
      .toLowerCase()
      .replaceAll('cap_', ',+')
      .replaceAll(' ', '');
    sh(
      'b',
      `umask 027; setpriv --no-new-privs --bounding-set=-all${rights} cp -a --reflink=always -T ../../a/data/ .`,
    );
    const describe = `stat -c '%n %u:%g %a %F' . f n; python3 -c 'import os; print(sorted((n, os.getxattr("f", n)) for n in os.listxattr("f")))'`;
    expect(sh('b', describe)).toBe(sh('a', describe));
    expect(sh('b', describe)).toMatch(/f 70:71 6750[^]*posix_acl_access.*user\.a/);
    expect(unit).not.toMatch(/^RestrictSUIDSGID=yes/m);
  },
);
