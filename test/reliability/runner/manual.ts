/** Reads and writes the results in docs/internals/test-results.md, and knows which commit they belong to. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { checkout } from '../../kit/install/install.ts';
import { rows } from '../list.ts';
import { type Results, readResults, withTable } from './table.ts';

export const manualPage = 'docs/internals/test-results.md';
const file = join(checkout, manualPage);

export const recordedResults = (): Results => readResults(readFileSync(file, 'utf8'));

/** Rereads the page first, because a run on another rig may have changed it. */
export function record(results: Results): void {
  const page = readFileSync(file, 'utf8');
  writeFileSync(file, withTable(page, rows, new Map([...readResults(page), ...results])));
}

/** Returns undefined if there are uncommitted changes, other than to the results page. */
export function currentCommit(): string | undefined {
  const git = (...words: string[]) =>
    spawnSync('git', words, { cwd: checkout, encoding: 'utf8', timeout: 60_000 });
  const changes = git('status', '--porcelain', '--', '.', `:!${manualPage}`);
  return changes.status === 0 && changes.stdout === ''
    ? git('rev-parse', 'HEAD').stdout.slice(0, 8)
    : undefined;
}
