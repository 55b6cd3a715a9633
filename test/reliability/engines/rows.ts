/** Scenarios that run the engine contract tests against the other engines listed in the manual. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Playable } from '../definition.ts';
import type { Notes } from '../notes.ts';

const withEngine = fileURLToPath(new URL('with-engine.sh', import.meta.url));

export const podman4: Playable = {
  id: 61,
  name: 'podman-4',
  fault: 'Podman 4',
  outcome: 'The engine contract tests pass',
  headline: /skipped/,
  play: (notes) => playEngine(notes, 'podman-4'),
};

export const podman5: Playable = {
  id: 62,
  name: 'podman-5',
  fault: 'Podman 5',
  outcome: 'The engine contract tests pass',
  headline: /skipped/,
  play: (notes) => playEngine(notes, 'podman-5'),
};

export const containerdStore: Playable = {
  id: 63,
  name: 'containerd-store',
  fault: 'Docker with the containerd image store',
  outcome: 'The engine contract tests pass',
  headline: /skipped/,
  play: (notes) => playEngine(notes, 'docker-containerd'),
};

/** What vitest reports. */
interface Report {
  readonly numPassedTests: number;
  readonly numPendingTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly assertionResults: readonly { readonly fullName: string; readonly status: string }[];
  }[];
}

const project = fileURLToPath(new URL('../../..', import.meta.url));
/** Includes the initial package download. */
const deadlineMs = 45 * 60_000;
/** More than this suggests that tests are being skipped by mistake. */
const skippedMax = 15;
const passedMin = 100;

/** @param engine an engine name that with-engine.sh accepts */
async function playEngine(notes: Notes, engine: string): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), 'skep-reliability-'));
  const file = join(directory, 'report.json');
  try {
    const vitest = [
      process.execPath,
      'node_modules/vitest/vitest.mjs',
      'run',
      'test/contract/runtime-docker',
    ];
    const flags = ['--reporter=default', '--reporter=json', `--outputFile.json=${file}`];
    const child = spawn(withEngine, [engine, ...vitest, ...flags], {
      cwd: project,
      stdio: ['ignore', process.stderr, process.stderr],
      timeout: deadlineMs,
    });
    const [status] = (await once(child, 'exit')) as [number | null];
    if (existsSync(file)) judge(notes, JSON.parse(readFileSync(file, 'utf8')) as Report);
    if (status !== 0) throw new Error(`the engine or its tests exited with status ${status}`);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function judge(
  notes: Notes,
  { numPassedTests: passed, numPendingTests: skipped, testResults }: Report,
): void {
  const failed = testResults.flatMap(({ name, status, assertionResults }) => {
    const tests = assertionResults.filter((one) => one.status === 'failed').map(({ fullName }) => fullName);
    return status === 'failed' && tests.length === 0 ? [name] : tests;
  });
  notes.holds('no test fails', failed.length === 0, failed.join('; '));
  notes.count('tests that pass', passed, passedMin, true);
  notes.count(`${passed} tests pass; skipped`, skipped, skippedMax);
}
