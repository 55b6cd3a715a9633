/** Runs each search in a separate process, so its memory is released on exit. */
import { Readable } from 'node:stream';
import type { Clock } from '../../../base/clock.ts';
import { SkepError } from '../../../base/core/errors.ts';
import { runProgram } from '../../../base/run-program.ts';
import type { SearchJob } from './search-files.ts';

/** Pauses while `onOutput` is pending. Throws the search error or the signal's abort reason. */
export type RunSearch = (
  job: SearchJob,
  options: { clock: Clock; signal: AbortSignal; onOutput(chunk: Buffer): Promise<void> },
) => Promise<void>;

/** Frequent, small garbage collections free the files already searched. */
const nodeFlags = [
  '--max-old-space-size=512',
  '--max-semi-space-size=1',
  '--single-threaded-gc',
  '--no-warnings',
];

export const searchInProcess: RunSearch = async (job, options) => {
  const { searchProgram } = await import('./search-program.ts');
  const input = Readable.from([Buffer.from(JSON.stringify(job))]);
  const { status, stderr } = await runProgram(process.execPath, [...nodeFlags, searchProgram], {
    ...options,
    input,
  });
  if (status === 0) return;
  const why =
    status < 0 ? 'the search process was killed or ran out of memory' : /^\w*Error\b.*/m.exec(stderr)?.[0];
  throw new SkepError('Internal', `the search failed on the host: ${why ?? `status ${status}`}`);
};
