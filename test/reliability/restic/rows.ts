/** Scenario 51: the contract tests of backups, with the restic of each Debian suite. It needs no hosts. */

import { execFileSync, spawnSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Playable } from '../definition.ts';
import type { Notes } from '../notes.ts';

export const resticRow: Playable = {
  id: 51,
  name: 'restic-versions',
  fault: 'restic from Debian 12, 13 and unstable',
  outcome: 'The backup contract tests pass with each',
  play: playRestic,
};

const suites = ['bookworm', 'trixie', 'sid'];
const project = fileURLToPath(new URL('../../..', import.meta.url));
const deadlineMs = 20 * 60_000;

function playRestic(notes: Notes): void {
  const directory = mkdtempSync(join(tmpdir(), 'skep-restic-'));
  try {
    for (const suite of suites) testWith(notes, suite, join(directory, suite));
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function testWith(notes: Notes, suite: string, directory: string): void {
  const env = { ...process.env, PATH: `${directory}/usr/bin:${process.env['PATH']}` };
  const options = { cwd: project, env, timeout: deadlineMs };
  execFileSync(fileURLToPath(new URL('fetch.sh', import.meta.url)), [suite, directory], options);
  const [, version] = execFileSync('restic', ['version'], options).toString().split(' ');
  const report = join(directory, 'report.json');
  const vitest = [
    'node_modules/vitest/vitest.mjs',
    'run',
    'test/contract/volumes/volume-backups.test.ts',
    'test/contract/volumes/cluster-target.test.ts',
  ];
  const flags = ['--reporter=default', '--reporter=json', `--outputFile.json=${report}`];
  const { status } = spawnSync(process.execPath, [...vitest, ...flags], {
    ...options,
    stdio: ['ignore', 2, 2],
  });
  const counts = JSON.parse(readFileSync(report, 'utf8')) as {
    numPassedTests: number;
    numTotalTests: number;
  };
  const { numPassedTests: passed, numTotalTests: all } = counts;
  const isMet = status === 0 && passed === all;
  notes.holds(`all ${all} tests pass with restic ${version}`, isMet, `${passed} pass`);
}
