import { existsSync, mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { systemClock } from '../../base/node/system-clock.ts';
import { volumeDirectories } from './volume-directories.ts';

const names = { id: 's1', volumeId: 'v1', domain: 'shop', name: 'data', epoch: 1 };

async function adopted() {
  const dataDir = mkdtempSync(join(tmpdir(), 'adopted-'));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const volume = join(dataDir, 'shop_data');
  const path = join(volume, '_data');
  mkdirSync(path, { recursive: true });
  writeFileSync(join(path, 'rows'), 'all');
  const open = () => volumeDirectories({ dataDir, clock: { ...systemClock, now: () => 0 } });
  await open().adopt(names, { name: 'shop_data', path });
  return { volume, path, folders: open() };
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
