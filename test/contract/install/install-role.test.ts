/** install.sh queries a server's status but only reads a cell's log, so it must detect the host's role. */
import { spawnSync } from 'node:child_process';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { expect, onTestFinished, test } from 'vitest';
import { writeServing } from '../../../src/daemon/serving-file.ts';

const parts = fileURLToPath(new URL('../../../packaging/install', import.meta.url));
const script = 'CONFIG=agent.yaml DATA=. RUN= STATE=; . "$0/agent.sh"; . "$0/choices.sh"; set_as_cell';

test.each([
  ['the first server', '', undefined, false],
  ['a server that has joined', '', true, false],
  ['a server that the cluster has removed', '', false, true],
  ['a cell', 'server: auto', undefined, true],
])('detects whether %s is a cell', (_, settings, serves, isCell) => {
  const cwd = mkdtempSync(join(tmpdir(), 'skep-role-'));
  onTestFinished(() => rmSync(cwd, { recursive: true }));
  writeFileSync(join(cwd, 'agent.yaml'), settings);
  if (serves !== undefined) writeServing(cwd, { v: 1, serves, reason: '', at: 1 });
  const { status, stderr } = spawnSync('sh', ['-uc', script, parts], { cwd, encoding: 'utf8' });
  expect([status === 0, stderr]).toEqual([isCell, '']);
});
