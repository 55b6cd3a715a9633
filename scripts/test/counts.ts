/**
 * Reads Vitest's JSON report and prints "PASSED FAILED SKIPPED". A file that fails to load counts as one failure, as
 * does a run that fails outside any test. Each file with skipped tests gets a line on stderr, with the reasons recorded
 * by test/kit/skips.ts. A file excluded for missing prerequisites counts as one skip.
 * node scripts/test/counts.ts REPORT EXIT_STATUS
 */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join, relative } from 'node:path';
import { filesOfThisRun } from '../../test/kit/test-files.ts';

type Report = {
  readonly numPassedTests: number;
  readonly numFailedTests: number;
  readonly testResults: readonly {
    readonly name: string;
    readonly status: string;
    readonly assertionResults: readonly { readonly status: string }[];
  }[];
};

const [path = '', status = '1'] = process.argv.slice(2);
const report = JSON.parse(readFileSync(path, 'utf8')) as Report;
const skipsFile = join(dirname(path), 'skips.jsonl');
const skips = (existsSync(skipsFile) ? readFileSync(skipsFile, 'utf8').trim().split('\n') : []).map(
  (line) => JSON.parse(line) as { readonly file: string; readonly reason: string },
);

let failed = report.numFailedTests;
let skipped = 0;
for (const file of report.testResults) {
  const statuses = file.assertionResults.map((test) => test.status);
  if (file.status === 'failed' && !statuses.includes('failed')) failed++;
  const given = new Set(skips.filter((skip) => skip.file === file.name).map(({ reason }) => reason));
  // A skipped `test.each` may have no cases, because its data is the missing prerequisite.
  const isEmpty = statuses.length === 0 && given.size > 0;
  const count = isEmpty ? 1 : statuses.filter((one) => one !== 'passed' && one !== 'failed').length;
  if (count === 0) continue;
  skipped += count;
  const otherwise = file.status === 'failed' ? 'their set-up has failed' : 'the arguments leave them out';
  console.error(`${count} skipped in ${relative('.', file.name)}: ${[...given].join('; ') || otherwise}`);
}
for (const [lacking, files] of Map.groupBy(filesOfThisRun().skipped, (file) => file.lacking)) {
  skipped += files.length;
  const names = files.map(({ path }) => path.replace(/^test\/|\.test\.ts$/g, ''));
  console.error(`${files.length} skipped as whole files, for lack of ${lacking}: ${names.join(' ')}`);
}
console.log(`${report.numPassedTests} ${failed === 0 && status !== '0' ? 1 : failed} ${skipped}`);
