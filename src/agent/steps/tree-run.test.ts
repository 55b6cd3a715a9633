/** Tests the one-line summary of a failed step. */
import { expect, test } from 'vitest';
import { buildTask } from '../../../test/kit/builders.ts';
import { serial, sh, timeout } from '../../../test/kit/steps/steps.ts';
import type { Step } from '../../model/step-tree.ts';
import type { Container } from '../core/container.ts';
import { nextSteps, type Progress, stepEnded } from './core/tree.ts';
import type { StepTools } from './ports.ts';
import { failureOf } from './tree-run.ts';

const brief = 'a responded with status 404';
const failed = `Downloading failed: ${brief}`;

/** Returns the summary after failing all running steps at the 5-second mark. */
async function lineOf(setup: Step): Promise<string | undefined> {
  const work = buildTask({ setup });
  const late = nextSteps(work, nextSteps(work, {}, 0, 0).progress, 5_000, 0);
  const ended = late.open.reduce<Progress>(
    (progress, open) => stepEnded(progress, open, { isFailed: true, error: failed, brief }),
    late.progress,
  );
  const { progress } = nextSteps(work, ended, 5_000, 0);
  const tools = { progress: { read: async () => JSON.stringify({ progress }) } } as unknown as StepTools;
  return (await failureOf(tools, { id: 'c' } as Container, work, { code: 'exited' }))?.cause.line;
}

const download: Step = { kind: 'download', from: 'http://a/b', to: '/app' };

test.each<[string, Step, string]>([
  [
    "reports a download's failure reason first",
    download,
    'a responded with status 404; in set-up step (download to /app)',
  ],
  [
    'attributes each of two failures to its step',
    { kind: 'parallel', actions: [download, download] },
    `set-up step 1 (download to /app): ${failed}; set-up step 2 (download to /app): ${failed}`,
  ],
  [
    'names the step that timed out',
    timeout(3_000, serial(sh('a'), sh('b'))),
    'exceeded 3s timeout: set-up step 1 (run a)',
  ],
])('%s', async (_what, setup, line) => expect(await lineOf(setup)).toBe(line));
