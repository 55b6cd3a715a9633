/** Node looks for `--env-file` among all words, also behind the program, and obeys the NODE_OPTIONS of that file. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test('the env file of an application is none of Node', { timeout: 120_000 }, () => {
  const directory = mkdtempSync(join(tmpdir(), 'skep-launcher-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'prod.env');
  writeFileSync(file, 'NODE_OPTIONS=--require=./missing.js\n');
  const skep = join(import.meta.dirname, '../../bin/skep');
  expect(spawnSync(skep, ['--env-file', file, '--version'], { encoding: 'utf8' })).toMatchObject({
    status: 0,
    stderr: '',
  });
});
