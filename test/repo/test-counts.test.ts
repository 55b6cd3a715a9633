/** Tests the final summary of `npm test` with a real Vitest run. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { root } from './sources.ts';

test('counts skipped tests and lists the reasons per file', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skep-counts-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  const head = `import { beforeAll, describe, test } from 'vitest';
    import { because } from '${join(root, 'test/kit/skips.ts')}';`;
  writeFileSync(
    join(folder, 'hosts.test.ts'),
    `${head} test.skipIf(because(undefined))('runs', () => {});
    describe.skipIf(because('no hosts'))('some', () => test.each([1, 2])('%i', () => {}));
    test.skipIf(because('no musl'))('one', () => {});`,
  );
  writeFileSync(
    join(folder, 'broken.test.ts'),
    `${head} beforeAll(() => { throw new Error('no'); }); test('one', () => {});`,
  );
  writeFileSync(
    join(folder, 'table.test.ts'),
    `${head} describe.skipIf(because('no data'))('rows', () => {});`,
  );
  const options = {
    cwd: folder,
    env: { ...process.env, SKEP_TEST_RUN: folder, SKEP_TEST_LACKS: '' },
    encoding: 'utf8',
  } as const;
  const vitest = ['node_modules/vitest/vitest.mjs', 'run', '--maxWorkers=1', '--no-isolate', '--no-cache'];
  const ran = spawnSync(
    process.execPath,
    [...vitest, '--reporter=json', '--outputFile=report.json'],
    options,
  );
  const words = [join(root, 'scripts/test/counts.ts'), 'report.json', String(ran.status)];
  const { stdout, stderr } = spawnSync(process.execPath, words, options);
  expect(stdout).toBe('1 1 5\n');
  expect(stderr.trim().split('\n').sort()).toEqual([
    '1 skipped in broken.test.ts: their set-up has failed',
    '1 skipped in table.test.ts: no data',
    '3 skipped in hosts.test.ts: no hosts; no musl',
  ]);
});
