/**
 * `npm run conformance` lists the behaviours that Diego's tests verify, with Skep's status and tests for each. Exits
 * with 1 if the table contradicts itself or the tests. docs/internals/diego.md summarises the differences, and
 * `--write` updates its counts.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { sources, withoutComments } from '../test/repo/sources.ts';
import { findMarkers, type Markers } from './conformance/markers.ts';
import { problemsOf, renderReport, withCounts } from './conformance/report.ts';
import { sections } from './conformance/sections.ts';

export const diegoPage = new URL('../docs/internals/diego.md', import.meta.url);

/** Returns the markers in all tests except test/repo, which tests the table itself. */
export function repositoryMarkers(): Markers {
  const files = sources('src', 'test').filter(
    ({ path }) => /\.(?:test|contract)\.ts$/.test(path) && !path.startsWith('test/repo/'),
  );
  return findMarkers(files.map(({ path, text }) => ({ path, text: withoutComments(text) })));
}

if (import.meta.main) {
  const markers = repositoryMarkers();
  process.stdout.write(renderReport(sections, markers));
  const page = withCounts(readFileSync(diegoPage, 'utf8'), sections, markers);
  if (page !== undefined && process.argv.includes('--write')) writeFileSync(diegoPage, page);
  const problems = problemsOf(sections, markers);
  for (const problem of problems) process.stderr.write(`conformance: ${problem}\n`);
  if (problems.length > 0) process.exitCode = 1;
}
