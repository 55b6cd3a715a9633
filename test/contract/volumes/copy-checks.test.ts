/** Checks and comparisons give the same results on real directories as on the simulation's fake ones. */
import { execFileSync } from 'node:child_process';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, onTestFinished, test } from 'vitest';
import { volumeDirectories } from '../../../src/agent/host/volume-directories.ts';
import { checkCopy } from '../../../src/agent/volumes/check-copy.ts';
import { compareWithIndex, sendIndex } from '../../../src/agent/volumes/compare-copy.ts';
import { tickMs } from '../../../src/agent/volumes/core/listing.ts';
import type { VolumeDirectories } from '../../../src/agent/volumes/directories.ts';
import { systemClock as clock } from '../../../src/base/node/system-clock.ts';
import type { Fingerprint } from '../../../src/model/volume-fingerprint.ts';
import { socketPair } from '../../kit/socket-pair.ts';
import { fakeVolumeDirectories } from '../../kit/volumes/fake-volume-directories.ts';
import { allTamperings, type Tampering, tamperings } from '../../kit/volumes/tampering.ts';

const { signal } = new AbortController();
const volumeId = 'v1';
const nextTick = () => clock.sleep(2 * tickMs, signal);

interface Disk {
  readonly folders: VolumeDirectories;
  write(id: string, name: string, text: string): void;
  /** A rollback restores the files of the copy `from`. */
  tamper(id: string, kind: Tampering, from: string): void;
  removeDirectory(id: string): void;
  /** Returns the function that mounts it again. */
  unmount(): () => void;
}

const runIn = (cwd: string, script: string) => void execFileSync('sh', ['-ec', script], { cwd });

function realDisk(): Disk {
  const dataDir = fs.mkdtempSync(join(tmpdir(), 'skep-copies-'));
  onTestFinished(() => fs.rmSync(dataDir, { recursive: true }));
  const folders = volumeDirectories({ dataDir, clock });

  return {
    folders,
    write: (id, name, text) => fs.writeFileSync(join(folders.pathOf(id), name), text),
    tamper(id, kind, from) {
      const scripts = {
        empties: 'rm data/*',
        replaces: 'mv data away; mkdir data; echo other >data/foreign',
        'rolls back': `rm -r data; cp -a ../${from}/data data`,
      };
      runIn(join(folders.root, id), scripts[kind]);
    },
    removeDirectory: (id) => fs.rmSync(folders.pathOf(id), { recursive: true }),
    unmount() {
      runIn(dataDir, 'mv volumes away; mkdir volumes');
      return () => runIn(dataDir, 'rmdir volumes; mv away volumes');
    },
  };
}

function fakeDisk(): Disk {
  const folders = fakeVolumeDirectories(clock);
  const set = (id: string) => folders.sets.get(id) ?? expect.unreachable();

  return {
    folders,
    write: (id, name, text) => void set(id).files.set(name, text),
    tamper: (id, kind, from) => void Object.assign(set(id), { files: tamperings[kind](set(from).files) }),
    removeDirectory: (id) => void Object.assign(set(id), { lacksDirectory: true }),
    unmount() {
      folders.state.isMounted = false;
      return () => void Object.assign(folders.state, { isMounted: true });
    },
  };
}

/** `copy` equals `home`. `earlier` has the same names and sizes, but another version of `a`. */
async function createCopies(disk: Disk) {
  const { folders, write } = disk;
  const scanning = { folders, clock, signal };
  for (const id of ['home', 'earlier', 'copy'])
    await folders.begin({ id, volumeId, domain: 'shop', name: 'data', epoch: 1 });

  for (const name of ['a', 'b']) write('home', name, '1');
  await folders.copy('home', 'earlier', { isSnapshot: false, signal });
  await nextTick();
  write('home', 'a', '2');
  await folders.copy('home', 'copy', { isSnapshot: false, signal });
  for (const id of ['home', 'copy']) await folders.complete(id, { signal });
  await nextTick();

  const check = (expected?: Fingerprint) => checkCopy(scanning, { volumeId, setId: 'copy', expected });
  const compare = async (path = '/'): Promise<string[]> => {
    const { left, right } = socketPair();
    const [{ rows }] = await Promise.all([
      compareWithIndex(scanning, right, { action: 'compare', volumeId, setId: 'copy', path }),
      sendIndex(scanning, left, { action: 'index', volumeId, setId: 'home' }),
    ]);
    return rows.map(({ name, inActiveData }) => `${name} ${inActiveData}`);
  };
  return { ...disk, check, compare, fingerprint: (await check()).fingerprint ?? expect.unreachable() };
}

describe.each([
  ['real directories', realDisk],
  ['fake directories', fakeDisk],
])('%s', (_name, open) => {
  test.each(allTamperings)('a copy that root %s fails its check until it is repaired', async (kind) => {
    const { tamper, check, fingerprint } = await createCopies(open());
    tamper('copy', kind, 'earlier');
    for (const expected of [fingerprint, undefined])
      expect(await check(expected)).toEqual({ damage: expect.any(String) });

    tamper('copy', 'rolls back', 'home');
    expect(await check(fingerprint)).toEqual({ fingerprint });
  });

  test.each(allTamperings)(
    'when root %s the home, a comparison finds what only the copy has',
    async (kind) => {
      const { tamper, compare } = await createCopies(open());
      expect(await compare()).toEqual([]);

      tamper('home', kind, 'earlier');
      expect(await compare()).toEqual(kind === 'rolls back' ? ['a different'] : ['a missing', 'b missing']);
    },
  );

  test('a copy is unavailable until its disk is mounted, and intact afterwards', async () => {
    const { folders, unmount, check, compare, fingerprint } = await createCopies(open());
    const mount = unmount();
    await expect(folders.disk()).rejects.toMatchObject({ code: 'Unavailable' });
    await expect(check(fingerprint)).rejects.toThrow('is missing');
    await expect(compare()).rejects.toThrow('is missing');

    mount();
    expect(await check(fingerprint)).toEqual({ fingerprint });
  });

  test('a label outlives its data directory, but the copy counts as missing', async () => {
    const { folders, removeDirectory, check } = await createCopies(open());
    removeDirectory('copy');
    expect((await folders.list()).map(({ id }) => id)).toContain('copy');
    await expect(check()).rejects.toThrow('is missing');
  });
});

test.each([
  ['mv a c', true],
  ['chmod 400 a', true],
  ['mkdir d', true],
  ['cat a', false],
  ['printf 3 >a; touch -r ../../home/data/a a', false],
])('a check detects `%s`: %s', async (script, isDetected) => {
  const { folders, check, fingerprint } = await createCopies(realDisk());
  runIn(folders.pathOf('copy'), script);
  expect('damage' in (await check(fingerprint))).toBe(isDetected);
});

test('a comparison handles several batches, and can be limited to a subdirectory', async () => {
  const { folders, compare } = await createCopies(realDisk());
  runIn(folders.pathOf('home'), 'seq 2500 | xargs touch; cp -a . ../../copy/data');
  runIn(folders.pathOf('copy'), 'mkdir -p é/sub é2; touch é/sub/ü é2/x');

  expect(await compare()).toEqual(['é/sub/ü missing', 'é2/x missing']);
  expect(await compare('/é')).toEqual(['sub/ü missing']);
  await expect(compare('/none')).rejects.toThrow('is not a directory');
});
