/** How install.sh --uninstall removes the containers of a host. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';

const parts = fileURLToPath(new URL('../../../packaging/install', import.meta.url));
const script = `
. "$PARTS/uninstall.sh"
ENGINE=$DATA/engine ENGINE_DEADLINE=$DEADLINE PURGE= WORK=$DATA
cluster_id() { echo skep-1; }
step() { :; }; step_ok() { :; }; change() { :; }; quietly() { "$@"; }
fail() { echo "$1; $2"; exit 1; }
remove_containers`;

/** @param hangsAt the engine command that hangs */
function removeContainers(hangsAt?: string) {
  const data = mkdtempSync(join(tmpdir(), 'skep-uninstall-'));
  onTestFinished(() => rmSync(data, { recursive: true }));
  const engine = `#!/bin/sh
    [ "$1" != "$HANGS_AT" ] || exec sleep 600
    if [ "$1" = ps ]; then printf 'one\\ntwo\\n'; else echo "$*" >>"$DATA/calls"; fi`;
  writeFileSync(join(data, 'engine'), engine, { mode: 0o755 });
  writeFileSync(join(data, 'calls'), '');
  const DEADLINE = hangsAt === undefined ? '60' : '2';
  const env = { PATH: process.env['PATH'], PARTS: parts, DATA: data, HANGS_AT: hangsAt, DEADLINE };
  const { status, stdout } = spawnSync('sh', ['-euc', script], { env, encoding: 'utf8' });
  return { status, stdout, calls: readFileSync(join(data, 'calls'), 'utf8') };
}

test('removes containers one at a time to avoid a Docker 20.10 deadlock', () => {
  expect(removeContainers()).toMatchObject({ status: 0, calls: 'rm -f -v one\nrm -f -v two\n' });
});

test.each(['ps', 'rm'])('fails with a suggested fix if the engine hangs on %s', (command) => {
  const { status, stdout } = removeContainers(command);
  expect(status).toBe(1);
  expect(stdout).toMatch(/restart .*engine, then run this again/);
});
