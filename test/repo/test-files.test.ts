/** Checks that CI's two test commands and the nightly job together run every test file. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import {
  allTestFiles,
  chooseFiles,
  fileNeeds,
  fits,
  isNightly,
  nightlyFiles,
  slowFiles,
  smokeTest,
} from '../kit/test-files.ts';
import { root } from './sources.ts';

const all = allTestFiles();

function filesOf(part: string): string[] {
  const { elsewhere, skipped } = chooseFiles(all, part, []);
  return all.filter((path) => !elsewhere.includes(path) && !skipped.some((one) => one.path === path));
}

test('every test file is in the quick, the slow or the nightly suite, and CI runs the first two', () => {
  expect([...filesOf('quick'), ...filesOf('slow'), ...all.filter(isNightly)].sort()).toEqual(all);
  expect(filesOf('')).toEqual(all);
  expect(readFileSync(join(root, '.ci/run'), 'utf8')).toContain('\nnpm test\nnpm run test:slow\n');
});

test('the lists name only files that exist', () => {
  const names = [...slowFiles, ...nightlyFiles, ...Object.keys(fileNeeds)];
  expect(names.filter((name) => !all.some((path) => fits(name, path)))).toEqual([]);
});

test('npm test runs one end-to-end file', () => {
  expect(filesOf('quick').filter((path) => path.startsWith('test/e2e/'))).toEqual([smokeTest]);
});

test.each([
  ['test/e2e/new', ['root', 'etcd'], 'root'],
  ['test/contract/new', ['haproxy'], 'haproxy'],
  ['test/contract/store/new', ['root', 'etcd'], 'etcd'],
  ['test/contract/store/new', ['root'], undefined],
  ['src/model/task', ['root', 'etcd'], undefined],
])('%s on a machine without %j is skipped for %s', (name, lacks, lacking) => {
  expect(chooseFiles([`${name}.test.ts`], '', lacks).skipped[0]?.lacking).toBe(lacking);
});
