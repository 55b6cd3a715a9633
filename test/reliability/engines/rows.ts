/** Rows that run the contract tests of the container engine against the other engines that the manual names. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import type { Played } from '../session.ts';

const withEngine = fileURLToPath(new URL('with-engine.sh', import.meta.url));

interface EngineRow {
  readonly id: number;
  readonly fault: string;
  /** As with-engine.sh names it. */
  readonly engine: string;
}

export const engineRows: readonly EngineRow[] = [
  { id: 61, fault: 'the engine is Podman 4', engine: 'podman-4' },
  { id: 62, fault: 'the engine is Podman 5', engine: 'podman-5' },
  { id: 63, fault: 'Docker has the containerd image store', engine: 'docker-containerd' },
];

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
/** With the first download of the packages. */
const deadlineMs = 45 * 60_000;
/** More than this would mean that tests are skipped without a cause. */
const skippedMax = 15;
const passedMin = 100;

export async function playEngine({ id, fault, engine }: EngineRow): Promise<Played> {
  process.stderr.write(`\nrow ${id}: ${fault}\n`);
  const began = Date.now();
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
    const figures = existsSync(file) ? figuresOf(JSON.parse(readFileSync(file, 'utf8')) as Report) : [];
    const isExplained = status === 0 || figures.some(({ isMet }) => !isMet);
    const failure = isExplained ? undefined : `the engine or its tests exited with status ${status}`;
    return {
      id,
      fault,
      seconds: Math.round((Date.now() - began) / 1_000),
      figures,
      verdict: undefined,
      failure,
    };
  } finally {
    rmSync(directory, { recursive: true });
  }
}

function figuresOf({
  numPassedTests: passed,
  numPendingTests: skipped,
  testResults,
}: Report): Played['figures'] {
  const failed = testResults.flatMap(({ name, status, assertionResults }) => {
    const tests = assertionResults.filter((one) => one.status === 'failed').map(({ fullName }) => fullName);
    return status === 'failed' && tests.length === 0 ? [name] : tests;
  });
  return [
    { what: 'tests passed', value: String(passed), limit: `≥ ${passedMin}`, isMet: passed >= passedMin },
    { what: 'skipped', value: String(skipped), limit: `≤ ${skippedMax}`, isMet: skipped <= skippedMax },
    { what: 'failed', value: failed.join('; ') || 'none', limit: 'none', isMet: failed.length === 0 },
  ];
}
