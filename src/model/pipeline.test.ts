import { spawnSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { hasPipeline, hidesFailures, noPipefailMark, strictShellArgs } from './pipeline.ts';

test.each([
  ['pg_dumpall | gzip >f', true, false],
  ['dump || exit 1', false, false],
  ['psql -c "SELECT 1 | 2; SELECT 3"', false, false],
  ['dump | gzip >f; echo done', true, true],
  ['set -e; dump >f; echo done', false, false],
  ["su postgres -c 'dump | gzip >f'", false, true],
])('%s', (command, isPipeline, isHidden) => {
  expect([hasPipeline(command), hidesFailures(command)]).toEqual([isPipeline, isHidden]);
});

test('a failure inside a pipeline fails the command, or missing pipefail support is reported', () => {
  expect(spawnSync('/bin/sh', strictShellArgs('false | true')).status).toBe(1);
  const { status, stdout } = spawnSync('/bin/sh', strictShellArgs('false | true'), {
    env: { PATH: '/none' },
  });
  expect(status === 1 || stdout.includes(noPipefailMark)).toBe(true);
});
