import { execFileSync } from 'node:child_process';
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  realpathSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../base/node/system-clock.ts';
import { volumeDirectories } from './volume-directories.ts';

const names = { id: 's1', volumeId: 'v1', domain: 'shop', name: 'data', epoch: 1 };

async function adopted() {
  const dataDir = realpathSync(mkdtempSync(join(tmpdir(), 'adopted-')));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const volume = join(dataDir, 'docker/volumes/shop_data');
  const path = join(volume, '_data');
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, 'rows'), 'all');
  const open = () => volumeDirectories({ dataDir, clock: { ...systemClock, now: () => 0 } });
  await open().adopt(names, { name: 'shop_data', path });
  const sh = (script: string) => execFileSync('sh', ['-ec', script], { cwd: dataDir });
  /** Reads the data as a restarted agent would. */
  const rows = async () => {
    const folders = open();
    return (await folders.read('s1')) && readFileSync(join(folders.pathOf('s1'), 'rows'), 'utf8');
  };
  return { dataDir, volume, path, sh, rows, folders: open() };
}

test('an adopted set uses the Docker volume in place, and never overwrites or deletes it', async () => {
  const { volume, path, folders } = await adopted();
  expect(await folders.read('s1')).toMatchObject({ isComplete: true, docker: { name: 'shop_data' } });
  expect(folders.pathOf('s1')).toBe(path);
  await expect(folders.begin(names)).rejects.toThrow('must not be overwritten');
  await folders.remove('s1', new AbortController());
  expect([await folders.list(), readdirSync(volume)]).toEqual([[], ['_data']]);
  expect(existsSync(join(path, 'rows'))).toBe(true);
});

test('a recreated Docker volume is not mistaken for the adopted set', async () => {
  const { volume, path, folders } = await adopted();
  rmSync(volume, { recursive: true });
  mkdirSync(path, { recursive: true });
  expect(await folders.read('s1')).toBeUndefined();
});

test('detached data survives the removal of its Docker volume, which cannot be opened until then', async () => {
  const { volume, path, rows, folders } = await adopted();
  const { ino } = statSync(path);
  await folders.detach('s1');
  expect(statSync(folders.pathOf('s1')).ino).toBe(ino);
  expect(() => statSync(path)).toThrow('ELOOP');
  await expect(folders.adopt({ ...names, id: 's2' }, { name: 'shop_data', path })).rejects.toThrow(
    'has been moved',
  );

  rmSync(volume, { recursive: true });
  mkdirSync(path, { recursive: true });
  expect([await rows(), await folders.attach('s1')]).toEqual(['all', false]);
  await folders.remove('s1', new AbortController());
  expect(existsSync(join(volume, '../../skep-volumes/s1/rows'))).toBe(true);
});

test('an outdated copy does not return to its Docker volume, where Compose would start on it', async () => {
  const { dataDir, volume, path, sh, folders } = await adopted();
  await folders.detach('s1');
  await folders.stamp('s1', { replacedIn: 2 });
  await folders.remove('s1', new AbortController());

  const files = join(dataDir, 'docker/skep-volumes/s1');
  expect([await folders.list(), readdirSync(files)]).toEqual([[], ['rows']]);
  expect(() => statSync(path)).toThrow('ELOOP');

  sh(`docker() { echo "$@" >called; }; eval "$(tail -n 1 ${volume}/skep-set-s1)"`);
  expect([existsSync(files), readdirSync(volume)]).toEqual([false, ['skep-set-s1']]);
  expect(readFileSync(join(dataDir, 'called'), 'utf8')).toBe('volume rm shop_data\n');
});

test('an outdated copy that a hand-back has returned stays with Compose', async () => {
  const { volume, path, folders } = await adopted();
  await folders.detach('s1');
  await folders.stamp('s1', { replacedIn: 2 });
  await folders.attach('s1');
  await folders.remove('s1', new AbortController());
  expect([readdirSync(volume), readdirSync(path)]).toEqual([['_data'], ['rows']]);
});

const blocker = 'docker/volumes/shop_data/_data';
test.each([
  ['before the rename', `rm ${blocker}; mv docker/skep-volumes/s1 ${blocker}`],
  ['between the rename and the link', `rm ${blocker}`],
  ['after the link', 'true'],
])('a crash %s loses nothing, in either direction', async (_when, script) => {
  for (const finish of ['detach', 'remove']) {
    const { volume, path, sh, rows, folders } = await adopted();
    await folders.detach('s1');
    sh(script);
    expect(await rows()).toBe('all');

    if (finish === 'detach') {
      await folders.detach('s1');
      expect(await rows()).toBe('all');
      expect(() => statSync(path)).toThrow('ELOOP');
    }
    await folders.remove('s1', new AbortController());
    expect([readdirSync(volume), readFileSync(join(path, 'rows'), 'utf8')]).toEqual([['_data'], 'all']);
  }
});

test('the note in a blocked volume returns its data without Skep', async () => {
  const { volume, path, sh, folders } = await adopted();
  await folders.detach('s1');
  sh(`tail -n 1 ${volume}/skep-set-s1 | sh`);
  expect(readFileSync(join(path, 'rows'), 'utf8')).toBe('all');
});

test('a relative link to another disk keeps working while it is detached', async () => {
  const { sh, rows, folders } = await adopted();
  sh(`mv ${blocker} big; ln -s ../../../big ${blocker}`);
  await folders.detach('s1');
  expect(await rows()).toBe('all');
});

test.each([
  ['in its Docker volume', false, false, 'new'],
  ['detached', true, false, 'new'],
  ['detached and still mounted', true, true, 'all'],
])(
  'after a move of the data-root, data that is %s is read where containers write',
  async (_what, isDetached, isInUse, expected) => {
    const { dataDir, sh, rows, folders } = await adopted();
    if (isDetached) await folders.detach('s1');
    sh('cp -a docker big; printf new >$(find big -name rows); mkdir -p empty/volumes/shop_data/_data');

    expect(await folders.follow('s1', `${dataDir}/empty/volumes/shop_data/_data`, false)).toBe(false);
    expect(await folders.follow('s1', `${dataDir}/big/volumes/shop_data/_data`, isInUse)).toBe(true);
    expect(await rows()).toBe(expected);
  },
);
