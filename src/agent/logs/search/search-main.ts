/** Reads a search job from stdin and writes each response message as a line of JSON. */
import { once } from 'node:events';
import { readdir, writeFile } from 'node:fs/promises';
import { getPriority, setPriority } from 'node:os';
import { json } from 'node:stream/consumers';
import { costOf } from '../../../base/core/expression.ts';
import { loadLinear } from '../../../base/linear-expression.ts';
import { lineFilter } from './line-filter.ts';
import { type SearchJob, searchFiles } from './search-files.ts';

export async function searchMain(): Promise<void> {
  // Drop the high priority and OOM protection inherited from the agent, so containers take precedence.
  for (const thread of await readdir('/proc/self/task'))
    setPriority(Number(thread), Math.max(10, getPriority()));
  await writeFile('/proc/self/oom_score_adj', '1000').catch(() => undefined);
  const job = (await json(process.stdin)) as SearchJob;
  for await (const line of answerLines(job))
    if (!process.stdout.write(line)) await once(process.stdout, 'drain');
}

export async function* answerLines(job: SearchJob): AsyncGenerator<string> {
  const linear = costOf(job.query.grep ?? '') === 'linear' ? undefined : await loadLinear();
  for await (const message of searchFiles(job, lineFilter(job.query, linear)))
    yield `${JSON.stringify(message)}\n`;
}
