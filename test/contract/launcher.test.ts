/** Node looks for `--env-file` in all arguments, even after the script name, and applies that file's NODE_OPTIONS. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';

test("does not let Node load an application's --env-file", { timeout: 120_000 }, () => {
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
